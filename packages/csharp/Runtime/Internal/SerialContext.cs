#nullable enable
using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;

namespace Gamemesh.Internal
{
    /// <summary>
    /// Runs callbacks on the thread pool, in order and one at a time. Each client changes its state
    /// only on its own context, so it needs no locks, and it stays connected while the game's main
    /// thread loads a scene.
    /// </summary>
    internal sealed class SerialContext : SynchronizationContext
    {
        /// <summary>
        /// The first callback is running or about to run. A task scheduler could replace this
        /// queue, but it turns Mono's thread aborts at shutdown into fatal exceptions.
        /// </summary>
        private readonly Queue<Action> _queue;

        public SerialContext(Queue<Action>? queue = null)
        {
            _queue = queue ?? new Queue<Action>();
        }

        public override void Post(SendOrPostCallback callback, object? state)
        {
            lock (_queue)
            {
                _queue.Enqueue(() => callback(state));
                if (_queue.Count == 1)
                {
                    ScheduleFirst();
                }
            }
        }

        public override SynchronizationContext CreateCopy() => new SerialContext(_queue);

        private void ScheduleFirst() =>
            ThreadPool.UnsafeQueueUserWorkItem(first => Run((Action)first!), _queue.Peek());

        private void Run(Action callback)
        {
            // With a new instance for each callback, completing a task does not run another
            // callback's continuations inline.
            SetSynchronizationContext(CreateCopy());
            try
            {
                callback();
            }
            finally
            {
                SetSynchronizationContext(null);
                lock (_queue)
                {
                    _queue.Dequeue();
                    if (_queue.Count > 0)
                    {
                        ScheduleFirst();
                    }
                }
            }
        }
    }

    internal static class ContextExtensions
    {
        public static void Post(this SynchronizationContext context, Action work) =>
            context.Post(_ => work(), null);

        public static Task<T> RunAsync<T>(this SynchronizationContext context, Func<Task<T>> work)
        {
            var started = new TaskCompletionSource<Task<T>>();
            async Task<T> CatchIntoTask() => await work().ConfigureAwait(false);
            context.Post(() => started.SetResult(CatchIntoTask()));
            return started.Task.Unwrap();
        }
    }
}

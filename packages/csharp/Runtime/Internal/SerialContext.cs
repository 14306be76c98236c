#nullable enable
using System;
using System.Runtime.ExceptionServices;
using System.Threading;
using System.Threading.Tasks;

namespace Gamemesh.Internal
{
    /// <summary>
    /// Runs callbacks on the thread pool, in order and one at a time. Each client changes its state only on its own
    /// context, so it needs no locks, and it stays connected while the game's main thread loads a scene.
    /// </summary>
    internal sealed class SerialContext : SynchronizationContext
    {
        private readonly TaskScheduler _scheduler;

        public SerialContext(TaskScheduler? scheduler = null) =>
            _scheduler = scheduler ?? new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler;

        public override void Post(SendOrPostCallback callback, object? state) =>
            Task.Factory.StartNew(() => Invoke(callback, state), default, TaskCreationOptions.HideScheduler, _scheduler);

        public override SynchronizationContext CreateCopy() => new SerialContext(_scheduler);

        private void Invoke(SendOrPostCallback callback, object? state)
        {
            // With a new instance for each callback, completing a task does not run another callback's continuations inline.
            SetSynchronizationContext(CreateCopy());
            try { callback(state); }
            // The task would swallow the exception. Report it as unhandled, as a timer does.
            catch (Exception error) { ThreadPool.QueueUserWorkItem(_ => ExceptionDispatchInfo.Capture(error).Throw()); }
            finally { SetSynchronizationContext(null); }
        }
    }

    internal static class ContextExtensions
    {
        public static void Post(this SynchronizationContext context, Action work) => context.Post(_ => work(), null);

        public static Task<T> RunAsync<T>(this SynchronizationContext context, Func<Task<T>> work)
        {
            var started = new TaskCompletionSource<Task<T>>();
            async Task<T> CatchIntoTask() => await work().ConfigureAwait(false);
            context.Post(() => started.SetResult(CatchIntoTask()));
            return started.Task.Unwrap();
        }
    }
}

#nullable enable
using System;
using System.Threading;
using System.Threading.Tasks;

namespace Gamemesh.Internal
{
    /// <summary>
    /// Runs writes one at a time in call order, so that they cannot overtake or conflict with each
    /// other.
    /// </summary>
    internal sealed class WriteQueue
    {
        private const int MaxQueuedWrites = 100;

        private readonly SynchronizationContext _context;
        private Task _lastWrite = Task.CompletedTask;
        private int _count;

        public WriteQueue(SynchronizationContext context)
        {
            _context = context;
        }

        public Task RunAsync(Func<Task> write, CancellationToken cancellation) =>
            _context.RunAsync(() => Enqueue(write).OrCanceled(cancellation));

        private Task<bool> Enqueue(Func<Task> write)
        {
            if (_count >= MaxQueuedWrites)
            {
                throw new GamemeshException(
                    "rate_limited",
                    $"{MaxQueuedWrites} writes are already pending. Wait for them to finish.");
            }

            _count++;
            var result = RunAfterAsync(_lastWrite, write);
            _lastWrite = result;
            return result;
        }

        private async Task<bool> RunAfterAsync(Task previous, Func<Task> write)
        {
            await Task.WhenAny(previous);
            try
            {
                await write();
                return true;
            }
            finally
            {
                _count--;
            }
        }
    }
}

#nullable enable
using System.Threading;
using System.Threading.Tasks;

namespace Gamemesh.Internal
{
    /// <summary>Wakes the methods that wait for a change of state.</summary>
    internal sealed class Signal
    {
        private TaskCompletionSource<bool> _next = new();

        public Task WaitAsync(CancellationToken cancellation, double limitMs = Time.Forever) =>
            Time.WaitAsync(_next.Task, limitMs, cancellation);

        public void Notify()
        {
            var waiting = _next;
            _next = new TaskCompletionSource<bool>();
            waiting.SetResult(true);
        }
    }
}

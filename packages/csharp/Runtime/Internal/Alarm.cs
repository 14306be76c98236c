#nullable enable
using System;
using System.Threading;
using System.Threading.Tasks;

namespace Gamemesh.Internal
{
    /// <summary>A timer with at most one pending action.</summary>
    internal sealed class Alarm
    {
        private CancellationTokenSource? _pending;

        public bool IsSet => _pending != null;

        public async void Set(double ms, Action fire)
        {
            Clear();
            using var pending = new CancellationTokenSource();
            _pending = pending;
            await Time.SleepAsync(ms, pending.Token);

            // A short sleep can complete synchronously, but the caller does not expect to be
            // reentered.
            await Task.Yield();
            if (_pending != pending)
            {
                return;
            }

            _pending = null;
            fire();
        }

        public void Clear()
        {
            _pending?.Cancel();
            _pending = null;
        }
    }
}

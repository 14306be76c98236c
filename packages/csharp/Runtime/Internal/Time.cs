#nullable enable
using System;
using System.Diagnostics;
using System.Threading;
using System.Threading.Tasks;

namespace Gamemesh.Internal
{
    internal static class Time
    {
        public const double Forever = double.PositiveInfinity;
        private static readonly Stopwatch Uptime = Stopwatch.StartNew();
        // Mono's default seed is the time, which would give simultaneous players the same jitter.
        private static readonly Random Randomness = new(Guid.NewGuid().GetHashCode());

        public static double NowMs => Uptime.Elapsed.TotalMilliseconds;
        public static double WallMs => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

        public static double Random() { lock (Randomness) return Randomness.NextDouble(); }

        /// <summary>Uses jitter, so that players do not all reconnect at once when a server fails.</summary>
        public static double BackoffMs(int attempt, double baseMs = 100, double maxMs = 5_000) =>
            Math.Min(maxMs, baseMs * Math.Pow(2, attempt)) * (0.5 + Random() / 2);

        /// <summary>Returns early on cancellation instead of throwing.</summary>
        public static Task SleepAsync(double ms, CancellationToken cancellation = default) =>
            Task.WhenAny(Task.Delay(double.IsPositiveInfinity(ms) ? -1 : (int)Math.Max(0, Math.Ceiling(ms)), cancellation));

        /// <summary>Returns whether the task finished in time. Never throws.</summary>
        public static async Task<bool> WaitAsync(Task task, double ms, CancellationToken cancellation = default)
        {
            // Observe a failure, so that crash reporters do not log a task that nobody awaits.
            _ = task.ContinueWith(finished => finished.Exception, TaskScheduler.Default);
            using var done = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            await Task.WhenAny(task, SleepAsync(ms, done.Token));
            done.Cancel();
            return task.IsCompleted;
        }

        /// <summary>Waits for the task, and ignores its failure.</summary>
        public static Task SettleAsync(Task task, CancellationToken cancellation = default) =>
            WaitAsync(task, Forever, cancellation);

        /// <summary>Stops waiting on cancellation, even if the task ignores the token.</summary>
        public static async Task<T> OrCanceled<T>(this Task<T> task, CancellationToken cancellation) =>
            await WaitAsync(task, Forever, cancellation) ? await task : throw new OperationCanceledException(cancellation);
    }

    /// <summary>A timer with at most one pending action.</summary>
    internal sealed class Alarm
    {
        private CancellationTokenSource? _pending;

        public bool IsSet => _pending != null;

        public async void Set(double ms, Action fire)
        {
            Clear();
            using var pending = _pending = new CancellationTokenSource();
            await Time.SleepAsync(ms, pending.Token);
            await Task.Yield(); // A short sleep can complete synchronously, but the caller does not expect to be reentered.
            if (_pending != pending) return;
            _pending = null;
            fire();
        }

        public void Clear()
        {
            _pending?.Cancel();
            _pending = null;
        }
    }

    /// <summary>Wakes the methods that wait for a change of state.</summary>
    internal sealed class Signal
    {
        private TaskCompletionSource<bool> _next = new();

        public Task WaitAsync(CancellationToken cancellation) => Time.SettleAsync(_next.Task, cancellation);

        public void Notify() => Interlocked.Exchange(ref _next, new()).SetResult(true);
    }
}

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

        public static double Random()
        {
            lock (Randomness)
            {
                return Randomness.NextDouble();
            }
        }

        /// <summary>
        /// Uses jitter, so that players do not all reconnect at once when a server fails.
        /// </summary>
        public static double BackoffMs(int attempt, double baseMs = 100, double maxMs = 5_000) =>
            Math.Min(maxMs, baseMs * Math.Pow(2, attempt)) * (0.5 + Random() / 2);

        /// <summary>Returns early on cancellation instead of throwing.</summary>
        public static Task SleepAsync(double ms, CancellationToken cancellation = default)
        {
            var delayMs = ms == Forever ? Timeout.Infinite : (int)Math.Max(0, Math.Ceiling(ms));
            return Task.WhenAny(Task.Delay(delayMs, cancellation));
        }

        /// <summary>Returns whether the task finished in time. Never throws.</summary>
        public static async Task<bool> WaitAsync(
            Task task,
            double ms,
            CancellationToken cancellation = default)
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
        public static async Task<T> OrCanceled<T>(this Task<T> task, CancellationToken cancellation)
        {
            var isFinished = await WaitAsync(task, Forever, cancellation);
            if (!isFinished)
            {
                throw new OperationCanceledException(cancellation);
            }

            return await task;
        }
    }
}

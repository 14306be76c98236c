#nullable enable
using System;
using System.Threading;
using System.Threading.Tasks;

namespace Gamemesh.Internal
{
    /// <summary>
    /// A token bucket for all the work that a client creates on its own: connection attempts,
    /// retries, hedged requests and polls. A slow store therefore cannot make the client multiply
    /// its load. The first attempt of a game's call is free.
    /// </summary>
    internal sealed class RetryBudget
    {
        public const int RetryTimeoutMs = 30_000;
        private const int MaxTokens = 10;
        private const int MsPerToken = 5_000;
        private const int OptionalCost = 2;
        private const int ReservedTokens = 4;

        /// <summary>
        /// The client sends no pings for this long after <c>busy</c>, so a longer time would keep a
        /// player on a server that froze while it was busy.
        /// </summary>
        private const int BusyMs = 4_000;

        private double _tokens = MaxTokens;
        private double _refilledAtMs = Time.NowMs;
        private double _busyUntilMs;

        /// <summary>
        /// True if the server has recently reported that it or the store is overloaded.
        /// </summary>
        public bool IsBusy => Time.NowMs < _busyUntilMs;

        public void MarkBusy() => _busyUntilMs = Time.NowMs + BusyMs;

        public void Add(double tokens) => _tokens = Math.Min(MaxTokens, _tokens + tokens);

        public bool TrySpend(int cost = 1, int reserved = 0)
        {
            Add((Time.NowMs - _refilledAtMs) / MsPerToken);
            _refilledAtMs = Time.NowMs;
            if (_tokens < reserved + cost)
            {
                return false;
            }

            _tokens -= cost;
            return true;
        }

        /// <summary>
        /// Pays for work that would only make the client faster, and leaves tokens for retries.
        /// </summary>
        public bool TrySpendOnOptional() => !IsBusy && TrySpend(OptionalCost, ReservedTokens);

        /// <summary>A busy server can reach its store, so its feed needs no fallback.</summary>
        public bool TrySpendOnPoll() => !IsBusy && TrySpend();

        /// <summary>
        /// Retries transient failures. Each retry waits for its backoff, for Retry-After and for a
        /// token. <c>work</c> receives the time at which the retries end.
        /// </summary>
        public async Task<T> RetryAsync<T>(
            Func<double, Task<T>> work,
            CancellationToken cancellation,
            Func<int>? timeoutMs = null)
        {
            var startMs = Time.NowMs;
            double DeadlineMs() => startMs + (timeoutMs?.Invoke() ?? RetryTimeoutMs);

            var attempt = 0;
            while (true)
            {
                cancellation.ThrowIfCancellationRequested();
                try
                {
                    return await work(DeadlineMs()).OrCanceled(cancellation);
                }
                catch (GamemeshException error) when (error.IsTemporary)
                {
                    var jitter = 1 + Time.Random() / 2;
                    var earliestMs = Time.NowMs + error.RetryAfter.TotalMilliseconds * jitter;
                    do
                    {
                        if (Math.Max(Time.NowMs, earliestMs) > DeadlineMs())
                        {
                            throw;
                        }

                        var delayMs = Math.Max(earliestMs - Time.NowMs, Time.BackoffMs(attempt));
                        await Time.SleepAsync(delayMs, cancellation);
                        attempt++;
                    } while (!cancellation.IsCancellationRequested && !TrySpend());
                }
            }
        }
    }
}

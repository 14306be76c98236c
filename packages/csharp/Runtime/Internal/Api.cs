#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;

namespace Gamemesh.Internal
{
    /// <summary>One call of the HTTP API. Every call is idempotent, so it can be sent to several servers.</summary>
    internal sealed record Call(string Method, string Path, string? Body = null, string? IdempotencyKey = null)
    {
        /// <summary>The server of each copy that has been sent.</summary>
        public List<Server> SentTo { get; } = new();
    }

    /// <summary>Sends calls to the first server in <c>Order</c>, and fails over to the others.</summary>
    internal sealed record Api(Servers Servers, RetryBudget Budget, Func<List<Server>> Order)
    {
        /// <summary>A slow server that responds to pings gets this long, because a second copy causes contention.</summary>
        private const int SlowServerMs = 2_500;
        private const double TokensPerSuccess = 0.2;

        public Task<Json> SendAsync(Call call, CancellationToken cancellation) =>
            Budget.RetryAsync(() => SendRoundAsync(call, cancellation), cancellation);

        /// <summary>
        /// Tries each server at most once, and returns the first result. A stalled request stays in flight while the next
        /// server is tried, so that a client on a slow network still gets its response.
        /// </summary>
        private async Task<Json> SendRoundAsync(Call call, CancellationToken cancellation)
        {
            var headers = new Dictionary<string, string>();
            if (call.IdempotencyKey != null) headers["Idempotency-Key"] = call.IdempotencyKey;
            if (await Servers.Platform.GetTokenAsync() is { } token) headers["Authorization"] = $"Bearer {token}";
            cancellation.ThrowIfCancellationRequested();
            using var round = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            var done = round.Token;
            var result = new TaskCompletionSource<Json>();
            var tried = new HashSet<Server>();
            var inFlight = new HashSet<Server>();
            GamemeshException? failure = null;
            TryNext(() => true);
            try { return await result.Task.OrCanceled(cancellation); }
            finally { round.Cancel(); }

            void TryNext(Func<bool> maySend)
            {
                if (result.Task.IsCompleted || done.IsCancellationRequested) return;
                // If the budget cut a round short, the next round begins with the servers that were left out.
                var server = Order().Except(tried).OrderBy(s => call.SentTo.Count(copy => copy == s)).FirstOrDefault();
                if (server != null && maySend()) Send(server);
                else if (inFlight.Count == 0 && failure != null) result.TrySetException(failure);
            }

            async void Send(Server server)
            {
                tried.Add(server);
                inFlight.Add(server);
                call.SentTo.Add(server);
                HedgeIfStalled(server);
                try
                {
                    var request = new TransportRequest(call.Method, server.Url + call.Path, headers, call.Body);
                    result.TrySetResult(await Servers.Platform.FetchAsync(request, Platform.AttemptTimeoutMs, done));
                    server.FailedAtMs = Server.Never;
                    Budget.Add(TokensPerSuccess);
                }
                catch (GamemeshException error)
                {
                    inFlight.Remove(server);
                    if (!done.IsCancellationRequested) HandleFailure(server, error);
                }
            }

            void HandleFailure(Server server, GamemeshException error)
            {
                var isWrongAddress = !error.IsTemporary && error.Code == "unexpected_response";
                if (!error.IsTemporary && !isWrongAddress) result.TrySetException(error);
                if (result.Task.IsCompleted) return;
                // Another server is no remedy for the player's rate limit or for a slow store.
                var mustWait = error.Code == "rate_limited" || (Budget.IsBusy && error.RetryAfter > TimeSpan.Zero);
                // A 429 means that the region is full or draining, not that its server has failed.
                if (error.Status != 429 && !mustWait) server.MarkFailed();
                failure = error.PreferTemporary(failure);
                TryNext(() => isWrongAddress || (!mustWait && Budget.TrySpend()));
            }

            async void HedgeIfStalled(Server server)
            {
                bool MayHedge() => inFlight.Contains(server) && !done.IsCancellationRequested && !Budget.IsBusy;
                await Time.SleepAsync(Servers.CheckAfterMs + server.LatencyMs, done);
                if (!MayHedge()) return;
                if (await Servers.RespondsToPingAsync(server, done)) await Time.SleepAsync(SlowServerMs, done);
                if (!MayHedge()) return;
                server.MarkFailed();
                TryNext(Budget.TrySpendOnOptional);
            }
        }
    }
}

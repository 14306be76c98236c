#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;

namespace Gamemesh.Internal
{
    /// <summary>
    /// One pass of a call over the servers. A stalled request stays in flight while the next server
    /// is tried, so that a client on a slow network still gets its response.
    /// </summary>
    internal sealed class CallRound
    {
        /// <summary>
        /// A slow server that passes a probe gets this long, because a second copy causes
        /// contention.
        /// </summary>
        private const int SlowServerMs = 2_500;

        private const double TokensPerSuccess = 0.2;

        private readonly Api _api;
        private readonly Call _call;
        private readonly Dictionary<string, string> _headers;
        private readonly CancellationToken _done;
        private readonly TaskCompletionSource<Json> _result = new();
        private readonly HashSet<Server> _tried = new();
        private readonly HashSet<Server> _inFlight = new();
        private GamemeshException? _failure;

        public CallRound(
            Api api,
            Call call,
            Dictionary<string, string> headers,
            CancellationToken done)
        {
            _api = api;
            _call = call;
            _headers = headers;
            _done = done;
        }

        public Task<Json> RunAsync()
        {
            TryNext(trySpend: () => true);
            return _result.Task;
        }

        /// <summary>Calls <c>trySpend</c> only if a server is left to try.</summary>
        private void TryNext(Func<bool> trySpend)
        {
            if (_result.Task.IsCompleted || _done.IsCancellationRequested)
            {
                return;
            }

            // If the budget cut a round short, the next round begins with the servers that were
            // left out. During an overload, they would be no faster, and would have to read the
            // match first.
            var recipients = _api.Budget.IsBusy
                ? Enumerable.Empty<Server>()
                : _call.SentTo.Skip(_call.CopiesBeforeReconnect);
            var next = _api.Order()
                .Except(_tried)
                .OrderBy(server => recipients.Count(recipient => recipient == server))
                .FirstOrDefault();
            if (next != null && trySpend())
            {
                Send(next);
            }
            else if (_inFlight.Count == 0 && _failure != null)
            {
                _result.TrySetException(_failure);
            }
        }

        private async void Send(Server server)
        {
            _tried.Add(server);
            _inFlight.Add(server);
            _call.SentTo.Add(server);

            try
            {
                var response = await (TrySendOnSocket(server) ?? FetchAsync(server));
                _result.TrySetResult(response);
                server.MarkHealthy();
                _api.Budget.Add(TokensPerSuccess);
            }
            catch (GamemeshException error)
            {
                _inFlight.Remove(server);
                HandleFailure(server, error);
            }
        }

        /// <summary>
        /// After a reconnect, both the resend and a retry may want to send the move, although the
        /// new server is only slow. While a copy is waiting on the socket, every other attempt
        /// therefore sends nothing, and shares that copy's outcome.
        /// </summary>
        private Task<Json>? TrySendOnSocket(Server server)
        {
            if (_call.Move != null && _call.SocketResponse?.IsCompleted != false)
            {
                _call.SocketResponse = _api.Connection?.TrySendMove(server, _call.Move, _done);
            }

            return _call.SocketResponse;
        }

        private Task<Json> FetchAsync(Server server)
        {
            // A move on the socket needs no probe and no hedge, because the socket has pings.
            HedgeIfStalled(server);

            var url = server.Url + _call.Path;
            var request = new TransportRequest(_call.Method, url, _headers, _call.Body);
            return _api.Servers.Platform.FetchAsync(request, _done);
        }

        private void HandleFailure(Server server, GamemeshException error)
        {
            if (_result.Task.IsCompleted || _done.IsCancellationRequested)
            {
                return;
            }

            _call.OnFailure?.Invoke(error);

            var isWrongAddress = !error.IsTemporary && error.Code == "unexpected_response";
            if (!error.IsTemporary && !isWrongAddress)
            {
                _result.TrySetException(error);
                return;
            }

            // Another server is no remedy for the player's rate limit. If all players of a busy
            // server tried the next one, they would overload that one too.
            var isOverloaded = _api.Budget.IsBusy && error.Code == "overloaded";
            var mustWait = error.Code == "rate_limited" || isOverloaded;

            // A 429 means that the region is full or draining, not that its server has failed.
            if (error.Status != 429 && !mustWait)
            {
                server.MarkFailed();
            }

            _failure = error.PreferTemporary(_failure);
            TryNext(trySpend: () => isWrongAddress || (!mustWait && _api.Budget.TrySpend()));
        }

        private async void HedgeIfStalled(Server server)
        {
            await Time.SleepAsync(Servers.CheckAfterMs + server.LatencyMs, _done);
            if (!MayHedge(server))
            {
                return;
            }

            var probe = server.ProbeAsync();
            var isUp = await Time.WaitAsync(probe, server.SilenceMs, _done) && await probe;
            if (isUp)
            {
                await Time.SleepAsync(SlowServerMs, _done);
            }

            if (MayHedge(server))
            {
                server.MarkFailed();
                TryNext(_api.Budget.TrySpendOnOptional);
            }
        }

        private bool MayHedge(Server server) =>
            _inFlight.Contains(server)
            && !_done.IsCancellationRequested
            && !_api.Budget.IsBusy
            && _api.Order().Count > 1;
    }
}

#nullable enable
using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;

namespace Gamemesh.Internal
{
    /// <summary>
    /// One call of the HTTP API. Every call except a chat message is idempotent, so it can be sent
    /// to several servers.
    /// </summary>
    internal sealed class Call
    {
        public Call(string method, string path, IJsonWritable? body = null)
        {
            Method = method;
            Path = path;
            Body = body == null ? null : JsonWriter.Serialize(body);
        }

        public string Method { get; }
        public string Path { get; }
        public string? Body { get; }
        public string? IdempotencyKey { get; set; }

        /// <summary>Overrides the game's token provider.</summary>
        public string? Token { get; set; }

        /// <summary>The same move as a socket message, if this call sends a move.</summary>
        public MoveMessage? Move { get; set; }

        /// <summary>The response to the last copy that was sent on a socket.</summary>
        public Task<Json>? SocketResponse { get; set; }

        /// <summary>The server of each copy that has been sent.</summary>
        public List<Server> SentTo { get; } = new();

        /// <summary>Called each time one of those copies fails.</summary>
        public Action<GamemeshException>? OnFailure { get; set; }

        /// <summary>
        /// These copies do not affect the order of the servers, so that a call that has waited for
        /// a reconnect begins with the new socket's server.
        /// </summary>
        public int CopiesBeforeReconnect { get; set; }

        public bool IsWaitingForSocket { get; set; }
    }

    /// <summary>
    /// Sends calls to the first server in <c>Order</c>, and fails over to the others.
    /// </summary>
    internal sealed record Api(Servers Servers, RetryBudget Budget, Func<List<Server>> Order)
    {
        /// <summary>Raised for each sign that a server works again.</summary>
        public event Action<Server, int>? Recovered;

        /// <summary>True once the session has ended because the cluster was restored.</summary>
        public bool WasRestored { get; set; }

        /// <summary>The session's socket. Null before a session has started.</summary>
        public Connection? Connection { get; set; }

        /// <summary>
        /// One queue serves all matches, so messages keep their order into a rematch.
        /// </summary>
        public WriteQueue ChatQueue { get; } = new(Servers.Platform.ClientContext);

        public bool DelaysRequests => Connection?.DelaysRequests == true;

        public void ReportRecovery(Server server, int jitterMs)
        {
            server.MarkHealthy();
            Recovered?.Invoke(server, jitterMs);
        }

        public Task<Json> SendAsync(Call call, CancellationToken cancellation) =>
            Budget.RetryAsync(
                deadlineMs => SendRoundAsync(call, cancellation, deadlineMs),
                cancellation);

        /// <summary>
        /// Sends a call, and tracks whether an attempt may have taken effect. Suppose that Ann's
        /// ticket is stored, but the response is lost, and every retry gets
        /// <c>store_unavailable</c>. With that code, her game would assume that she is not in the
        /// queue, and she could lose a match without seeing it. The call therefore fails with
        /// <c>outcome_unknown</c>.
        /// </summary>
        public async Task<Json> SendTrackedAsync(Call call, CancellationToken cancellation)
        {
            var mayHaveTakenEffect = false;
            if (call.Method != "GET")
            {
                call.OnFailure += error => mayHaveTakenEffect |= error.MayHaveTakenEffect;
            }

            try
            {
                return await SendAsync(call, cancellation);
            }
            catch (GamemeshException error) when (mayHaveTakenEffect && error.ReportsNoChange)
            {
                throw error.ToOutcomeUnknown();
            }
        }

        /// <summary>
        /// Tries each server at most once, and returns the first result. While the round would
        /// compete with a reconnect, it waits, but not beyond <c>deadlineMs</c>.
        /// </summary>
        public async Task<Json> SendRoundAsync(
            Call call,
            CancellationToken cancellation,
            double deadlineMs = 0)
        {
            if (DelaysRequests && Time.NowMs < deadlineMs)
            {
                call.IsWaitingForSocket = true;
                await Connection!.WaitForSocketAsync(deadlineMs - Time.NowMs, cancellation);
                call.IsWaitingForSocket = false;
                call.CopiesBeforeReconnect = call.SentTo.Count;
                cancellation.ThrowIfCancellationRequested();
            }

            var headers = await GetHeadersAsync(call);
            cancellation.ThrowIfCancellationRequested();
            using var done = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            var round = new CallRound(this, call, headers, done.Token);
            try
            {
                return await round.RunAsync().OrCanceled(cancellation);
            }
            finally
            {
                done.Cancel();
            }
        }

        /// <summary>
        /// Sends one request that says nothing about its server's health. While Eve floods the list
        /// of lobbies, Ann's request for it can take seconds or fail, although her server works.
        /// <see cref="SendAsync"/> would mark that server as failed, repeat the request at other
        /// servers, and spend the retry budget that her moves and reconnects need.
        /// <para>
        /// A POST is a chat message, which a retry could deliver twice. Its response has no body.
        /// </para>
        /// </summary>
        public async Task<Json> SendOnceAsync(Call call, CancellationToken cancellation)
        {
            var headers = await GetHeadersAsync(call).OrCanceled(cancellation);
            cancellation.ThrowIfCancellationRequested();

            var isWrite = call.Method == "POST";
            var url = Order()[0].Url + call.Path;
            var request = new TransportRequest(call.Method, url, headers, call.Body);
            try
            {
                return await Servers.Platform.FetchAsync(
                    request,
                    cancellation,
                    expectsNoContent: isWrite);
            }
            catch (GamemeshException) when (cancellation.IsCancellationRequested)
            {
                throw new OperationCanceledException(cancellation);
            }
            // If `beforeChat` fails, nobody has received the message.
            catch (GamemeshException error)
                when (isWrite && error.MayHaveTakenEffect && error.Code != "hook_failed")
            {
                throw error.ToOutcomeUnknown();
            }
        }

        private async Task<Dictionary<string, string>> GetHeadersAsync(Call call)
        {
            var headers = new Dictionary<string, string>();
            if (call.IdempotencyKey != null)
            {
                headers["Idempotency-Key"] = call.IdempotencyKey;
            }

            var token = call.Token ?? await Servers.Platform.GetTokenAsync();
            if (token != null)
            {
                headers["Authorization"] = $"Bearer {token}";
            }

            return headers;
        }
    }
}

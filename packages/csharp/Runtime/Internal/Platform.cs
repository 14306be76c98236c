#nullable enable
using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;

namespace Gamemesh.Internal
{
    /// <summary>A client's threads, its network access and the game's login service.</summary>
    internal sealed record Platform(
        ITransport Transport,
        Func<CancellationToken, Task<string>>? TokenProvider)
    {
        public const int AttemptTimeoutMs = 5_000;

        /// <summary>Runs the client's code.</summary>
        public SynchronizationContext ClientContext { get; } = new SerialContext();

        /// <summary>Runs the game's code.</summary>
        public SynchronizationContext GameContext { get; } = CaptureContext();

        public async Task<string?> GetTokenAsync()
        {
            if (TokenProvider == null)
            {
                return null;
            }

            using var deadline = new CancellationTokenSource(AttemptTimeoutMs);
            var timedOut = deadline.Token;
            string token;
            try
            {
                var request = GameContext.RunAsync(() => TokenProvider(timedOut));
                token = await request.OrCanceled(timedOut);
            }
            catch (Exception error)
            {
                throw new GamemeshException("unreachable", "The token provider failed.", error);
            }

            if (!Check.IsToken(token))
            {
                throw new GamemeshException(
                    "invalid_argument",
                    "The token provider must return a JWT of at most 8192 characters, "
                        + "without \"Bearer\".");
            }

            return token;
        }

        /// <summary>
        /// Sends one request. Every failure is a <see cref="GamemeshException"/>, even a
        /// cancellation.
        /// </summary>
        public async Task<Json> FetchAsync(
            TransportRequest request,
            CancellationToken cancellation,
            int timeoutMs = AttemptTimeoutMs,
            bool expectsNoContent = false)
        {
            // Callers count the requests in flight, so even a failure must be asynchronous.
            await Task.Yield();

            using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            deadline.CancelAfter(timeoutMs);
            TransportResponse response;
            Json body;
            try
            {
                var sending = Transport.SendAsync(request, deadline.Token);
                response = await sending.OrCanceled(deadline.Token);
                body = JsonParser.Parse(response.Body ?? "") ?? Json.Null;
            }
            catch (Exception error)
            {
                throw new GamemeshException(
                    "unreachable",
                    $"{request.Url} did not respond.",
                    error);
            }

            // On a route that has a body, an empty response can only come from a proxy.
            var isSuccess = expectsNoContent
                ? response.Status == 204
                : response.Status is >= 200 and < 300 && body.IsObject;
            if (isSuccess)
            {
                return body;
            }

            throw new GamemeshException(request.Url, response, new Problem(body));
        }

        public Task<Json> GetAsync(string url, int timeoutMs = AttemptTimeoutMs)
        {
            var request = new TransportRequest("GET", url, new Dictionary<string, string>(), null);
            return FetchAsync(request, CancellationToken.None, timeoutMs);
        }

        private static SynchronizationContext CaptureContext()
        {
            // The base class posts to the thread pool, which would reorder the events.
            var current = SynchronizationContext.Current;
            if (current == null || current.GetType() == typeof(SynchronizationContext))
            {
                return new SerialContext();
            }

            return current;
        }
    }
}

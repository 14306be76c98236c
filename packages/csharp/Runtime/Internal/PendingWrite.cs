#nullable enable
using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;

namespace Gamemesh.Internal
{
    /// <summary>
    /// Sends the copies of one move or update. An outage empties the retry budget, so in addition
    /// to the usual retries, each sign of recovery triggers one resend.
    /// </summary>
    internal sealed class PendingWrite
    {
        private readonly Api _api;
        private readonly Call _call;

        /// <summary>The first resend that succeeds or fails permanently.</summary>
        private readonly TaskCompletionSource<Task<Json>> _finalResend = new();

        private CancellationToken _done;
        private int _rejectedCopies;

        /// <summary>When the last Retry-After ends.</summary>
        private double _notBeforeMs;

        public PendingWrite(Api api, Call call)
        {
            _api = api;
            _call = call;
            call.OnFailure = RecordFailure;
        }

        public async Task<Json> RunAsync(Func<int>? timeoutMs, CancellationToken cancellation)
        {
            using var done = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            _done = done.Token;
            _api.Recovered += Resend;
            try
            {
                var retries = _api.Budget.RetryAsync(
                    deadlineMs => SendRoundAsync(_api, deadlineMs),
                    _done,
                    timeoutMs);
                var first = await Task.WhenAny(retries, _finalResend.Task.Unwrap());
                return await first;
            }
            catch (OperationCanceledException)
            {
                // The game expects its own token in the exception.
                throw new OperationCanceledException(cancellation);
            }
            finally
            {
                _api.Recovered -= Resend;
                done.Cancel();
            }
        }

        public bool MayHaveBeenApplied(GamemeshException error)
        {
            // The server responds with these codes only after it has found that no earlier copy
            // was applied.
            var isConclusive = error.Code is "version_conflict" or "match_ended" or "forbidden"
                or "illegal_move" or "rules_failed";
            return _call.SentTo.Count > _rejectedCopies && !isConclusive;
        }

        private async void Resend(Server server, int jitterMs)
        {
            // The copy that has waited for the reconnect is about to be sent.
            if (_call.IsWaitingForSocket)
            {
                return;
            }

            // A copy from before the recovery can still fail, and must not use up the resend.
            if (_call.SocketResponse is { IsCompleted: false } earlierCopy)
            {
                await Time.SettleAsync(earlierCopy);
                if (!HasFailedTemporarily(earlierCopy))
                {
                    return;
                }
            }

            await Time.SleepAsync(Time.Random() * jitterMs, _done);

            var resend = SendRoundAsync(_api with { Order = () => new List<Server> { server } });
            await Time.SettleAsync(resend);

            if (!HasFailedTemporarily(resend) && !_done.IsCancellationRequested)
            {
                _finalResend.TrySetResult(resend);
            }
        }

        private static bool HasFailedTemporarily(Task copy) =>
            copy.Exception?.InnerException is GamemeshException { IsTemporary: true };

        /// <summary>Makes the retries and the resends honor each other's Retry-After.</summary>
        private async Task<Json> SendRoundAsync(Api api, double deadlineMs = 0)
        {
            var waitMs = Math.Min(_notBeforeMs - Time.NowMs, RetryBudget.RetryTimeoutMs);
            await Time.SleepAsync(waitMs, _done);
            _done.ThrowIfCancellationRequested();
            return await api.SendRoundAsync(_call, _done, deadlineMs);
        }

        private void RecordFailure(GamemeshException error)
        {
            // A proxy can respond with 408 after it has forwarded the request.
            if (error.Status is >= 400 and < 500 and not 408)
            {
                _rejectedCopies++;
            }

            if (error.RetryAfter > TimeSpan.Zero)
            {
                _notBeforeMs = Time.NowMs + error.RetryAfter.TotalMilliseconds;
            }
        }
    }
}

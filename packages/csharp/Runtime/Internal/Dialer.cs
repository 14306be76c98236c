#nullable enable
using System.Collections.Generic;
using System.Linq;

namespace Gamemesh.Internal
{
    /// <summary>
    /// Decides which server to connect to next, and when. In each round of a search, every
    /// candidate gets one turn. The rules are under "Reconnect" and "Retry budget" in
    /// docs/reference/protocol.md.
    /// <para>
    /// If eu is frozen, Alice's attempt there would take 5 s to time out. So after 1.5 s plus two
    /// round trips she also tries us, and the first server to admit her wins.
    /// </para>
    /// <para>
    /// If eu restarts and 5,000 players return at once, it admits them in order, and starting over
    /// would send Alice to the end of the queue. So there is at most one attempt per server, and it
    /// stays open while its server shows signs of life. No other starts until it is 6 s old.
    /// </para>
    /// <para>
    /// Each attempt costs a token, so a long outage empties the retry budget. But the clock of
    /// Alice's match can resume 5 s after the server returns. So in a running match, the search is
    /// urgent: the backoff is at most 1.2 s, and an attempt that begins with a probe is free.
    /// </para>
    /// <para>
    /// If eu responds to pings but does not save her score, the store may have stalled for all
    /// servers. So she keeps her socket, and sends the score to each other server once, on a trial
    /// socket. If no trial succeeds, the next round starts after a backoff of up to 30 s.
    /// </para>
    /// </summary>
    internal sealed class Dialer
    {
        private const int NextServerAfterMs = 1_500;
        private const int FirstTrialPauseMs = 8_000;
        private const int MaxTrialPauseMs = 30_000;

        /// <summary>
        /// In a running match, the backoff stays this short for about five minutes.
        /// </summary>
        private const int MaxUrgentBackoffMs = 1_200;

        private const int MaxUrgentFailures = 330;

        private readonly Connection _connection;
        private readonly RetryBudget _budget;
        private readonly List<Link> _attempts = new();

        /// <summary>The servers that have had their turn in this round.</summary>
        private readonly HashSet<Server> _tried = new();

        /// <summary>The servers whose attempt is waiting for a probe.</summary>
        private readonly HashSet<Server> _probing = new();

        private readonly Alarm _next = new();
        private int _trialRounds;

        /// <summary>The number of failures since the search began.</summary>
        private int _failures;

        public Dialer(Connection connection, RetryBudget budget)
        {
            _connection = connection;
            _budget = budget;
        }

        /// <summary>The links that have not yet succeeded or failed, oldest first.</summary>
        public IReadOnlyList<Link> Attempts => _attempts;

        /// <summary>
        /// True if an attempt is waiting to be admitted or all servers are down, so that a request
        /// would only add load.
        /// </summary>
        public bool IsWaiting =>
            _attempts.Any(link => link.IsQueued)
            || _connection.Candidates().All(server => server.IsDown);

        /// <summary>
        /// Another attempt would repeat the reads of a queued one. After a while, though, another
        /// server may be faster.
        /// </summary>
        private bool HasFreshQueuedAttempt => _attempts.Any(
            link => link.IsQueued && Time.NowMs - link.StartedAtMs < Link.AdmissionTimeoutMs);

        private bool IsUrgent =>
            _connection.IsInRunningMatch && !_connection.IsStalled && _failures < MaxUrgentFailures;

        /// <summary>Begins a new search, with the best candidate and without backoff.</summary>
        public void Search(double delayMs = 0)
        {
            _failures = 0;
            _trialRounds = 0;
            _tried.Clear();
            _next.Set(delayMs, TryNext);
        }

        public void Retry(double extraDelayMs)
        {
            var backoffMs = IsUrgent
                ? Time.BackoffMs(_failures, maxMs: MaxUrgentBackoffMs)
                : Time.BackoffMs(_failures);
            _next.Set(backoffMs + extraDelayMs, TryNext);
            _failures++;
        }

        /// <summary>Starts an attempt now. The caller pays for it.</summary>
        public Link Open(Server server)
        {
            var link = _connection.CreateLink(server);
            _attempts.Add(link);
            return link;
        }

        /// <summary>Forgets a link that has closed. Returns true if it was an attempt.</summary>
        public bool Remove(Link link) => _attempts.Remove(link);

        /// <summary>
        /// Takes a link that has succeeded out of the search, and marks the servers of older
        /// attempts as failed.
        /// </summary>
        public void Accept(Link winner)
        {
            foreach (var link in _attempts.TakeWhile(link => link != winner))
            {
                link.Server.MarkFailed();
            }

            _attempts.Remove(winner);
        }

        public void Stop()
        {
            _next.Clear();
            _probing.Clear();
            foreach (var link in _attempts)
            {
                link.Close();
            }

            _attempts.Clear();
        }

        private void TryNext()
        {
            var connecting = _attempts.Select(link => link.Server).Concat(_probing);
            var servers = _connection.Candidates().Except(connecting).ToList();
            if (servers.All(_tried.Contains))
            {
                if (_connection.IsStalled)
                {
                    PauseTrials();
                    return;
                }

                _tried.Clear();
            }

            var server = servers.Find(candidate => !_tried.Contains(candidate));
            if (server == null)
            {
                return;
            }

            var needsProbe = server.NeedsProbe;
            var isFree = needsProbe && IsUrgent;
            if (HasFreshQueuedAttempt || !(isFree || _budget.TrySpend()))
            {
                _next.Set(Time.BackoffMs(0, NextServerAfterMs), TryNext);
                return;
            }

            _tried.Add(server);
            _next.Set(NextServerAfterMs + 2 * server.LatencyMs, TryNext);
            if (needsProbe)
            {
                OpenAfterProbe(server, isFree);
            }
            else
            {
                ProbeIfSlow(Open(server));
            }
        }

        private async void OpenAfterProbe(Server server, bool isProbeFree)
        {
            // After a free probe, the socket is free only if the server was down, and so has just
            // come back. A server that passes every probe but rejects every socket would otherwise
            // get sockets without limit.
            var mustPay = isProbeFree && !server.IsDown;
            _probing.Add(server);
            var isUp = await server.ProbeAsync();
            if (!_probing.Remove(server))
            {
                return;
            }

            if (isUp && !HasFreshQueuedAttempt && (!mustPay || _budget.TrySpend()))
            {
                Open(server).KeepWaiting();
            }
            else
            {
                Retry(0);
            }
        }

        /// <summary>
        /// A pending handshake reveals nothing, so a probe decides whether to wait or to try
        /// another server.
        /// </summary>
        private async void ProbeIfSlow(Link link)
        {
            if (_connection.Candidates().Count() == 1 && !_connection.IsStalled)
            {
                return;
            }

            await Time.SleepAsync(Servers.CheckAfterMs + 2 * link.Server.LatencyMs);
            var isSlow = _attempts.Contains(link) && !link.IsServerUp;
            if (isSlow && await link.Server.ProbeAsync())
            {
                link.KeepWaiting();
            }
        }

        /// <summary>
        /// Backs off after a trial on every server has failed, because the store has probably
        /// stalled for all.
        /// </summary>
        private void PauseTrials()
        {
            if (_attempts.Count + _probing.Count > 0)
            {
                return;
            }

            _tried.Clear();
            _next.Set(Time.BackoffMs(_trialRounds, FirstTrialPauseMs, MaxTrialPauseMs), TryNext);
            _trialRounds++;
        }
    }
}

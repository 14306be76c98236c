#nullable enable
using System.Collections.Generic;
using System.Linq;

namespace Gamemesh.Internal
{
    /// <summary>
    /// The policy for reconnecting. The dialer tries the candidates in turn, with at most one
    /// attempt per server. An attempt keeps its place while its server shows signs of life.
    /// </summary>
    internal sealed class Dialer
    {
        private const int NextServerAfterMs = 1_500;
        private const int FirstTrialPauseMs = 8_000;
        private const int MaxTrialPauseMs = 30_000;

        /// <summary>
        /// In a running match, the backoff stays short for about five minutes, because the match
        /// clock resumes soon after a restart.
        /// </summary>
        private const int MaxUrgentBackoffMs = 1_200;

        private const int MaxUrgentFailures = 330;

        /// <summary>
        /// For this long after a failed socket, its server must pass a probe before it gets
        /// another. The rule expires in case a proxy blocks only the probes.
        /// </summary>
        private const int ProbeFirstMs = 90_000;

        private readonly Connection _connection;
        private readonly Servers _servers;
        private readonly RetryBudget _budget;

        /// <summary>The servers that have had their turn in this round.</summary>
        private readonly HashSet<Server> _tried = new();

        /// <summary>The servers whose attempt is waiting for a probe.</summary>
        private readonly HashSet<Server> _probing = new();

        private readonly Alarm _next = new();
        private int _trialRounds;

        /// <summary>The number of failures since the search began.</summary>
        private int _failures;

        public Dialer(Connection connection, Servers servers, RetryBudget budget)
        {
            _connection = connection;
            _servers = servers;
            _budget = budget;
        }

        /// <summary>The links that have not yet succeeded or failed, oldest first.</summary>
        public List<Link> Attempts { get; } = new();

        /// <summary>
        /// True if an attempt is waiting to be admitted or all servers are down, so that a request
        /// would only add load.
        /// </summary>
        public bool IsWaiting =>
            Attempts.Any(link => link.IsQueued)
            || _connection.Candidates().All(server => server.IsDown);

        /// <summary>
        /// Another attempt would repeat the reads of a queued one. After a while, though, another
        /// server may be faster.
        /// </summary>
        private bool HasFreshQueuedAttempt => Attempts.Any(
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

        /// <summary>
        /// Takes a link that has succeeded out of the search, and marks the servers that it
        /// overtook as failed.
        /// </summary>
        public void Accept(Link winner)
        {
            foreach (var link in Attempts.TakeWhile(link => link != winner))
            {
                link.Server.MarkFailed();
            }

            Attempts.Remove(winner);
        }

        public void Stop()
        {
            _next.Clear();
            _probing.Clear();
            foreach (var link in Attempts)
            {
                link.Close();
            }

            Attempts.Clear();
        }

        private void TryNext()
        {
            var connecting = Attempts.Select(link => link.Server).Concat(_probing);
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

            var needsProbe = Time.NowMs - server.SocketFailedAtMs < ProbeFirstMs;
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
            // Only a server that comes back gets a free socket. One that is up but rejects sockets
            // would get them without limit.
            var mustPay = isProbeFree && !server.IsDown;
            _probing.Add(server);
            var isUp = await _servers.ProbeAsync(server);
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
            var isSlow = Attempts.Contains(link) && !link.IsServerUp;
            if (isSlow && await _servers.ProbeAsync(link.Server))
            {
                link.KeepWaiting();
            }
        }

        private Link Open(Server server)
        {
            var link = _connection.Open(server);
            Attempts.Add(link);
            return link;
        }

        /// <summary>
        /// Backs off after a trial on every server has failed, because the store has probably
        /// stalled for all.
        /// </summary>
        private void PauseTrials()
        {
            if (Attempts.Count + _probing.Count > 0)
            {
                return;
            }

            _tried.Clear();
            _next.Set(Time.BackoffMs(_trialRounds, FirstTrialPauseMs, MaxTrialPauseMs), TryNext);
            _trialRounds++;
        }
    }
}

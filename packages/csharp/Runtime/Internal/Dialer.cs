#nullable enable
using System.Collections.Generic;
using System.Linq;

namespace Gamemesh.Internal
{
    /// <summary>
    /// Searches for a server by trying the candidates in turn. Attempts can overlap.
    /// </summary>
    internal sealed class Dialer
    {
        private const int NextServerAfterMs = 1_500;
        private const int FirstTrialPauseMs = 8_000;
        private const int MaxTrialPauseMs = 30_000;

        private readonly Connection _connection;
        private readonly Servers _servers;
        private readonly RetryBudget _budget;

        /// <summary>The servers that have had their turn in this round.</summary>
        private readonly HashSet<Server> _tried = new();

        private readonly Alarm _next = new();
        private int _trialRounds;
        private RestartWatch? _restartWatch;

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
            _next.Set(Time.BackoffMs(_failures) + extraDelayMs, TryNext);
            _failures++;
        }

        /// <summary>
        /// If the server is down, connects to it as soon as it is back. The watch ends with the
        /// search.
        /// </summary>
        public void WatchForRestart(Server server)
        {
            _restartWatch ??= new RestartWatch(_servers, TryRestarted);
            _restartWatch.Add(server);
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
            _restartWatch?.Stop();
            _restartWatch = null;
            foreach (var link in Attempts)
            {
                link.Close();
            }

            Attempts.Clear();
        }

        private void TryNext()
        {
            var connecting = Attempts.Select(link => link.Server);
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

            // While an attempt waits for the store, another attempt would only repeat its reads.
            if (Attempts.Any(link => link.IsQueued) || !_budget.TrySpend())
            {
                _next.Set(Time.BackoffMs(0, NextServerAfterMs), TryNext);
                return;
            }

            Open(server);
        }

        /// <summary>
        /// This attempt is free, because the budget was spent on attempts that reached no server.
        /// </summary>
        private void TryRestarted(Server server)
        {
            if (Attempts.Any(link => link.IsQueued))
            {
                return;
            }

            // An attempt that began while the server was down can hang until it times out.
            var stale = Attempts.Find(link => link.Server == server);
            if (stale != null)
            {
                stale.Close();
                Attempts.Remove(stale);
            }

            Open(server);
        }

        private void Open(Server server)
        {
            _next.Set(NextServerAfterMs + 2 * server.LatencyMs, TryNext);
            _tried.Add(server);
            Attempts.Add(_connection.Open(server));
        }

        /// <summary>
        /// Backs off after a trial on every server has failed, because the store has probably
        /// stalled for all.
        /// </summary>
        private void PauseTrials()
        {
            if (Attempts.Count > 0)
            {
                return;
            }

            _tried.Clear();
            _next.Set(Time.BackoffMs(_trialRounds, FirstTrialPauseMs, MaxTrialPauseMs), TryNext);
            _trialRounds++;
        }
    }
}

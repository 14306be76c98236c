#nullable enable
using System;
using System.Collections.Generic;
using System.Threading;

namespace Gamemesh.Internal
{
    /// <summary>
    /// Detects that a server is back, sooner than connection attempts can with an empty retry
    /// budget. A probe does not use the store, and a server that responds is not probed again until
    /// another socket to it fails.
    /// </summary>
    internal sealed class RestartWatch
    {
        private const int ProbeIntervalMs = 1_200;

        /// <summary>
        /// The probes rotate through the servers, so each additional server delays the probes of the others.
        /// </summary>
        private const int MaxServers = 3;

        /// <summary>The watch ends after about five minutes.</summary>
        private const int MaxProbes = 330;

        private readonly Servers _servers;
        private readonly Action<Server> _onRestart;
        private readonly CancellationTokenSource _stop = new();
        private readonly HashSet<Server> _watched = new();

        /// <summary>The watched servers that have no probe in flight.</summary>
        private readonly Queue<(Server Server, bool WasDown)> _queue = new();

        public RestartWatch(Servers servers, Action<Server> onRestart)
        {
            _servers = servers;
            _onRestart = onRestart;
            Run();
        }

        public void Add(Server server)
        {
            if (_watched.Count < MaxServers && _watched.Add(server))
            {
                _queue.Enqueue((server, WasDown: false));
            }
        }

        public void Stop() => _stop.Cancel();

        private async void Run()
        {
            for (var count = 0; count < MaxProbes; count++)
            {
                await Time.SleepAsync(Time.BackoffMs(0, ProbeIntervalMs), _stop.Token);
                if (_stop.IsCancellationRequested)
                {
                    return;
                }

                if (_queue.Count > 0)
                {
                    var (server, wasDown) = _queue.Dequeue();
                    Probe(server, wasDown);
                }
            }
        }

        private async void Probe(Server server, bool wasDown)
        {
            // With the usual short timeout, an overloaded server would count as down and receive
            // more probes.
            var isUp =
                await _servers.RespondsToPingAsync(server, _stop.Token, Platform.AttemptTimeoutMs);
            if (_stop.IsCancellationRequested)
            {
                return;
            }

            if (!isUp)
            {
                _queue.Enqueue((server, WasDown: true));
                return;
            }

            _watched.Remove(server);
            if (wasDown)
            {
                _onRestart(server);
            }
        }
    }
}

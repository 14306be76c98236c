#nullable enable
using System.Collections.Generic;
using System.Linq;
using System.Threading.Tasks;

namespace Gamemesh.Internal
{
    /// <summary>One run of <see cref="Servers.MeasureAsync"/>.</summary>
    internal sealed class Measurement
    {
        private readonly Servers _servers;
        private readonly bool _isRepeat;

        /// <summary>
        /// The URLs by region. The lists are merged, because a server that is starting or
        /// partitioned knows only some of the regions.
        /// </summary>
        private readonly Dictionary<string, string?> _listed = new();

        private readonly HashSet<Server> _measured = new();
        private readonly TaskCompletionSource<bool> _done = new();
        private int _inFlight;
        private double? _firstListAtMs;
        private GamemeshException? _failure;

        public Measurement(Servers servers, bool isRepeat)
        {
            _servers = servers;
            _isRepeat = isRepeat;
        }

        public Task<bool> RunAsync()
        {
            MeasureNewServers();
            return _done.Task;
        }

        private void MeasureNewServers()
        {
            foreach (var server in _servers.All)
            {
                if (_measured.Add(server))
                {
                    _servers.TrackMeasurement(server, MeasureAsync(server));
                }
            }
        }

        private async Task MeasureAsync(Server server)
        {
            _inFlight++;
            try
            {
                var response = await _servers.Platform.GetAsync(server.RegionsUrl);
                HandleList(server, new RegionList(response));

                if (server.Region != null || _measured.Count > 1)
                {
                    await server.MeasureLatencyAsync();
                }

                HandleMeasured(server);
            }
            catch (GamemeshException error)
            {
                server.MarkFailed();
                _failure = error.PreferTemporary(_failure);
            }

            _inFlight--;
            if (_inFlight == 0)
            {
                Finish();
            }
        }

        private void HandleList(Server server, RegionList list)
        {
            if (!list.IsFromGamemesh)
            {
                var response = new TransportResponse(200, "", null);
                throw new GamemeshException(server.Url, response, Problem.None);
            }

            _servers.Learn(server, list, _listed);
            MeasureNewServers();
            _firstListAtMs ??= Time.NowMs;

            // The previous latencies are good enough, unless a server is new or may have recovered.
            var isSettled = _isRepeat && !_servers.All.Any(IsNewOrFailed);
            FinishAfter(isSettled ? 0 : Servers.MaxMeasurementWaitMs);
        }

        private void HandleMeasured(Server server)
        {
            _servers.PublishRegions();

            var isListed = server.Region != null && _listed.ContainsKey(server.Region);
            if (isListed || _listed.Values.All(url => url == null))
            {
                // A nearer region would finish within four of these round trips: TCP, TLS and two
                // requests.
                FinishAfter(4 * server.LatencyMs + 50);
            }
        }

        private async void FinishAfter(double msSinceFirstList)
        {
            await Time.SleepAsync(_firstListAtMs!.Value + msSinceFirstList - Time.NowMs);
            Finish();
        }

        private void Finish()
        {
            if (_firstListAtMs != null)
            {
                _done.TrySetResult(true);
            }
            else
            {
                _done.TrySetException(_failure!);
            }
        }

        private static bool IsNewOrFailed(Server server) =>
            server.HasFailed || (server.Region != null && server.LatencyMs == 0);
    }
}

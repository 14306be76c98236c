#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading.Tasks;

namespace Gamemesh.Internal
{
    /// <summary>
    /// The servers that this client knows about. Any of them can handle any request.
    /// </summary>
    internal sealed class Servers
    {
        /// <summary>The order in which the client tries healthy servers.</summary>
        private enum Tier
        {
            PreferredRegion,
            RequiredMain,
            AvailableRegion,
            Main,
            UnavailableRegion,
        }

        /// <summary>
        /// After this long without a response, a probe finds out whether a server is slow or down.
        /// </summary>
        public const int CheckAfterMs = 500;

        public const int MaxMeasurementWaitMs = 1_500;
        private const int MaxServers = 64;
        private const int MaxMeasuredRegions = 32;

        /// <summary>How long a latency measurement or a recorded failure stays valid.</summary>
        public const int MemoryMs = 15_000;

        /// <summary>
        /// The socket leaves a broken server within this time. If it is still there, the failure
        /// was only overload.
        /// </summary>
        private const int SocketFailureMs = 5_000;

        private readonly List<Server> _servers;

        /// <summary>
        /// Each task completes when the last measurement of its server has finished, or is overdue.
        /// </summary>
        private readonly Dictionary<Server, Task> _measurements = new();

        /// <summary>
        /// The URLs of the regions that at least one server listed during the last measurement.
        /// </summary>
        private Dictionary<string, string?> _listed = new();

        private bool _isPlacementCentral;
        private double _measuredAtMs = Server.Never;
        private Task _refresh = Task.CompletedTask;

        public Servers(Platform platform, IEnumerable<string> urls)
        {
            Platform = platform;
            _servers = urls.Distinct().Select(url => new Server(platform, url)).ToList();
        }

        public Platform Platform { get; }
        public IReadOnlyList<Server> All => _servers;

        /// <summary>A snapshot that any thread can read.</summary>
        public IReadOnlyList<Region> Regions { get; private set; } = Array.Empty<Region>();

        /// <summary>The nearest server of each measured region, nearest first.</summary>
        public IEnumerable<Server> Measured => _servers
            .Where(server => server.IsMeasuredRegion)
            .OrderBy(server => server.LatencyMs)
            .GroupBy(server => server.Region)
            .Select(region => region.First())
            .Take(MaxMeasuredRegions);

        public Dictionary<string, double> LatenciesMs =>
            Measured.ToDictionary(server => server.Region!, server => server.LatencyMs);

        public void Discover(string? address, string region)
        {
            var url = Check.NormalizeUrl(address);
            if (url == null)
            {
                return;
            }

            var known = _servers.Find(server => server.Url == url);
            if (known != null)
            {
                known.MarkRegion(region);
            }
            else if (_servers.Count < MaxServers)
            {
                _servers.Add(new Server(Platform, url, region));
            }
        }

        /// <summary>
        /// Puts the socket's server first, because it follows the match and needs no read for a
        /// move.
        /// </summary>
        public List<Server> RankedForMatches(Server? connected, string region)
        {
            var ranked = Ranked(connected?.Region ?? region);
            if (connected != null && !connected.HasFailedWithin(SocketFailureMs))
            {
                ranked.Remove(connected);
                ranked.Insert(0, connected);
            }

            return ranked;
        }

        /// <summary>
        /// Returns the preferred region's servers, the other available regions by latency, and then
        /// the main server. Failed servers come last. A start request goes to the main server first
        /// if only that server can place the session.
        /// </summary>
        public List<Server> Ranked(string? preferred = null, bool isStart = false)
        {
            var mainTier = MainTier(preferred, isStart);
            Tier TierOf(Server server) =>
                server.Region == null ? mainTier : RegionTier(server.Region, preferred);

            return _servers
                .OrderBy(server => server.HasFailed)
                .ThenBy(TierOf)
                .ThenBy(server => server.LatencyMs > 0 ? server.LatencyMs : Time.Forever)
                .ToList();
        }

        /// <summary>
        /// Measures the latencies again if they are outdated. Concurrent calls share one
        /// measurement.
        /// </summary>
        public Task RefreshAsync()
        {
            if (Time.NowMs - _measuredAtMs >= MemoryMs)
            {
                _refresh = Time.WaitAsync(MeasureAsync(), MaxMeasurementWaitMs);
            }

            return _refresh;
        }

        /// <summary>
        /// Keeps the lower of two new samples, because one delayed response could keep a player out
        /// of every match. Right after connecting, this first waits for the distant regions, which
        /// are still being measured. A ticket without them could not match a distant player until
        /// it widens.
        /// </summary>
        public Task ConfirmLatenciesAsync()
        {
            var healthy = _servers.Where(server => server.Region != null && !server.HasFailed);
            var confirmations = Task.WhenAll(healthy.Select(ConfirmLatencyAsync));
            return Time.WaitAsync(confirmations, MaxMeasurementWaitMs);
        }

        /// <summary>
        /// Fetches the regions from all servers concurrently, and measures the latency to each
        /// server. Completes as soon as the nearest region is known, while the other measurements
        /// continue. Fails if no server responds.
        /// </summary>
        public Task<bool> MeasureAsync()
        {
            var isRepeat = _measuredAtMs > Server.Never;
            _measuredAtMs = Time.NowMs;
            return new Measurement(this, isRepeat).RunAsync();
        }

        public void TrackMeasurement(Server server, Task measurement) =>
            _measurements[server] = Time.WaitAsync(measurement, MaxMeasurementWaitMs);

        /// <summary>
        /// Merges a server's response into a measurement's list, which becomes the current list.
        /// </summary>
        public void Learn(Server server, RegionList response, Dictionary<string, string?> listed)
        {
            foreach (var region in response.Regions.Where(IsValid))
            {
                if (!listed.TryGetValue(region.Name, out var knownUrl) || knownUrl == null)
                {
                    listed[region.Name] = region.Url;
                }

                Discover(region.Url, region.Name);
            }

            _listed = listed;
            if (Check.IsRegion(response.ServerRegion))
            {
                server.MarkRegion(response.ServerRegion);
            }

            if (server.Region == null)
            {
                _isPlacementCentral = response.IsPlacementCentral;
            }

            // A recent failure stays, because a server responds to this request even when it cannot
            // reach its store.
            if (!server.HasFailedWithin(MemoryMs))
            {
                server.MarkHealthy();
            }

            PublishRegions();
        }

        public void PublishRegions()
        {
            var latenciesMs = LatenciesMs;
            var regions = new List<Region>();
            foreach (var entry in _listed)
            {
                TimeSpan? latency = null;
                if (latenciesMs.TryGetValue(entry.Key, out var ms))
                {
                    latency = TimeSpan.FromTicks((long)(ms * TimeSpan.TicksPerMillisecond));
                }

                regions.Add(new Region(entry.Key, entry.Value, latency));
            }

            Regions = regions.OrderBy(region => region.Latency ?? TimeSpan.MaxValue).ToArray();
        }

        private async Task ConfirmLatencyAsync(Server server)
        {
            if (_measurements.TryGetValue(server, out var measurement))
            {
                await measurement;
            }

            if (await server.ConfirmLatencyAsync())
            {
                PublishRegions();
            }
        }

        private Tier MainTier(string? preferred, bool isStart)
        {
            var onlyMainCanPlace = preferred == null
                ? _isPlacementCentral
                : !_servers.Any(server => server.Region == preferred && !server.HasFailed);
            if (isStart && onlyMainCanPlace)
            {
                return Tier.RequiredMain;
            }

            var hasIndirectRegion =
                Regions.Any(region => region.Url == null && region.Latency == null);
            return hasIndirectRegion ? Tier.AvailableRegion : Tier.Main;
        }

        private Tier RegionTier(string region, string? preferred)
        {
            if (region == preferred)
            {
                return Tier.PreferredRegion;
            }

            return _listed.ContainsKey(region) ? Tier.AvailableRegion : Tier.UnavailableRegion;
        }

        private static bool IsValid(ListedRegion region)
        {
            var isUrlValid = region.Url == null || Check.NormalizeUrl(region.Url) != null;
            return Check.IsRegion(region.Name) && isUrlValid;
        }
    }
}

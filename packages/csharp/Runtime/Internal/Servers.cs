#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;

namespace Gamemesh.Internal
{
    internal sealed class Server
    {
        public const double Never = double.NegativeInfinity;

        public Server(string url) => Url = url;

        public string Url { get; }
        /// <summary>Null for a main server, and until the client learns which region the address belongs to.</summary>
        public string? Region { get; set; }
        /// <summary>Zero until it has been measured.</summary>
        public double LatencyMs { get; set; }
        public double ConfirmedAtMs { get; set; } = Never;
        public double FailedAtMs { get; set; } = Never;
        public bool HasFailed => FailedAtMs > Never;
        /// <summary>How long a healthy server can take to respond to a ping.</summary>
        public double SilenceMs => 1_000 + 2 * LatencyMs;

        public void MarkFailed() => FailedAtMs = Time.NowMs;
    }

    /// <summary>The servers that this client knows about. Any of them can handle any request.</summary>
    internal sealed class Servers
    {
        /// <summary>After this long without a response, a ping finds out whether a server is slow or down.</summary>
        public const int CheckAfterMs = 500;
        private const string RegionsPath = "/game/regions";
        private const int MaxServers = 64, MaxMeasuredRegions = 32, MaxMeasurementWaitMs = 1_500;
        /// <summary>How long a latency measurement or a recorded failure stays valid.</summary>
        private const int MemoryMs = 15_000;

        private readonly List<Server> _servers;
        /// <summary>The URLs of the regions that at least one server listed during the last measurement.</summary>
        private Dictionary<string, string?> _listed = new();
        private bool _isPlacementCentral;
        private double _measuredAtMs = Server.Never;
        private Task _refresh = Task.CompletedTask;

        public Servers(Platform platform, IEnumerable<string> urls) =>
            (Platform, _servers) = (platform, urls.Distinct().Select(url => new Server(url)).ToList());

        public Platform Platform { get; }
        /// <summary>A snapshot that any thread can read.</summary>
        public IReadOnlyList<Region> Regions { get; private set; } = Array.Empty<Region>();

        /// <summary>The nearest server of each measured region, nearest first.</summary>
        public IEnumerable<Server> Measured => _servers.Where(s => s.Region != null && s.LatencyMs > 0)
            .OrderBy(s => s.LatencyMs).GroupBy(s => s.Region).Select(region => region.First()).Take(MaxMeasuredRegions);

        public Json Latencies => Json.Parse(Json.Write(Measured.Select(s => (s.Region!, (object?)s.LatencyMs)).ToArray()))!;

        public void Discover(string? address, string region)
        {
            if (Check.NormalizeUrl(address) is not { } url) return;
            if (_servers.Find(s => s.Url == url) is { } known) known.Region ??= region;
            else if (_servers.Count < MaxServers) _servers.Add(new Server(url) { Region = region });
        }

        /// <summary>
        /// Returns the preferred region's servers, the other available regions by latency, and then the main server. Failed
        /// servers come last. A start request goes to the main server first if only that server can place the session.
        /// </summary>
        public List<Server> Ranked(string? preferred = null, bool isStart = false)
        {
            var needsMain = isStart &&
                (preferred == null ? _isPlacementCentral : !_servers.Any(s => s.Region == preferred && !s.HasFailed));
            var hasIndirectRegion = Regions.Any(region => region.Url == null && region.Latency == null);
            int Tier(Server server) => server.Region == null ? (needsMain ? 1 : hasIndirectRegion ? 2 : 3)
                : server.Region == preferred ? 0 : _listed.ContainsKey(server.Region) ? 2 : 4;
            return _servers.OrderBy(s => s.HasFailed).ThenBy(Tier)
                .ThenBy(s => s.LatencyMs > 0 ? s.LatencyMs : Time.Forever).ToList();
        }

        /// <summary>Sends a request that does not use the store.</summary>
        public async Task<bool> RespondsToPingAsync(Server server, CancellationToken cancellation = default)
        {
            try { return (await Platform.GetAsync(server.Url + RegionsPath, server.SilenceMs, cancellation)).Exists; }
            catch (GamemeshException) { return false; }
        }

        /// <summary>Measures the latencies again if they are outdated. Concurrent calls share one measurement.</summary>
        public Task RefreshAsync() =>
            Time.NowMs - _measuredAtMs < MemoryMs ? _refresh : _refresh = Time.WaitAsync(MeasureAsync(), MaxMeasurementWaitMs);

        /// <summary>
        /// Keeps the lower of two new samples, because one delayed response could keep a player out of every match.
        /// </summary>
        public Task ConfirmLatenciesAsync()
        {
            var outdated = _servers.FindAll(s =>
                s.Region != null && s.LatencyMs > 0 && !s.HasFailed && Time.NowMs - s.ConfirmedAtMs >= MemoryMs);
            return Time.WaitAsync(Task.WhenAll(outdated.Select(async server =>
            {
                server.ConfirmedAtMs = Time.NowMs;
                server.LatencyMs = Math.Min(await RoundTripMsAsync(server), await RoundTripMsAsync(server));
                PublishRegions();
            })), MaxMeasurementWaitMs);
        }

        /// <summary>
        /// Fetches the regions from all servers concurrently, and measures the latency to each server. Completes as soon as
        /// the nearest region is known, while the other measurements continue. Fails if no server responds.
        /// </summary>
        public Task<bool> MeasureAsync()
        {
            var isRepeat = _measuredAtMs > Server.Never;
            _measuredAtMs = Time.NowMs;
            // The lists are merged, because a server that is starting or partitioned knows only some of the regions.
            var listed = new Dictionary<string, string?>();
            var probed = new HashSet<Server>();
            var done = new TaskCompletionSource<bool>();
            var inFlight = 0;
            double? listedAtMs = null;
            GamemeshException? failure = null;
            _servers.ForEach(Probe);
            return done.Task;

            async void FinishAfter(double ms)
            {
                await Time.SleepAsync(listedAtMs!.Value + ms - Time.NowMs);
                done.TrySetResult(true);
            }

            async void Probe(Server server)
            {
                if (!probed.Add(server)) return;
                inFlight++;
                try
                {
                    Learn(server, await Platform.GetAsync(server.Url + RegionsPath), listed);
                    _servers.ForEach(Probe);
                    listedAtMs ??= Time.NowMs;
                    // The previous latencies are good enough, unless a server is new or may have recovered.
                    var isSettled = isRepeat && !_servers.Any(s => s.HasFailed || (s.Region != null && s.LatencyMs == 0));
                    FinishAfter(isSettled ? 0 : MaxMeasurementWaitMs);
                    if (server.Region != null || probed.Count > 1)
                        (server.LatencyMs, server.ConfirmedAtMs) = (await RoundTripMsAsync(server), Server.Never);
                    PublishRegions();
                    // A nearer region would finish within four of these round trips: TCP, TLS and two requests.
                    if (listed.ContainsKey(server.Region ?? "") || listed.Values.All(url => url == null))
                        FinishAfter(4 * server.LatencyMs + 50);
                }
                catch (GamemeshException error)
                {
                    server.MarkFailed();
                    failure = error.PreferTemporary(failure);
                }
                if (--inFlight > 0) return;
                if (listedAtMs != null) done.TrySetResult(true);
                else done.TrySetException(failure!);
            }
        }

        private void Learn(Server server, Json response, Dictionary<string, string?> listed)
        {
            if (!response["regions"].Exists) throw new GamemeshException(server.Url, new(200, "", null), Json.Null);
            foreach (var entry in response["regions"].Items)
            {
                var (region, url) = (entry["region"].String!, entry["url"].String);
                if (!Check.IsRegion(region) || (url != null && Check.NormalizeUrl(url) == null)) continue;
                if (!listed.TryGetValue(region, out var knownUrl) || knownUrl == null) listed[region] = url;
                Discover(url, region);
            }
            _listed = listed;
            if (Check.IsRegion(response["server_region"].String)) server.Region ??= response["server_region"].String;
            if (server.Region == null) _isPlacementCentral = response["central_placement"].IsTrue;
            // A recent failure stays, because a server responds to this request even when it cannot reach its store.
            if (Time.NowMs - server.FailedAtMs > MemoryMs) server.FailedAtMs = Server.Never;
            PublishRegions();
        }

        private void PublishRegions()
        {
            var latencies = Measured.ToLookup(s => s.Region, s => (TimeSpan?)new TimeSpan((long)(s.LatencyMs * 10_000)));
            Regions = _listed.Select(entry => new Region(entry.Key, entry.Value, latencies[entry.Key].FirstOrDefault()))
                .OrderBy(region => region.Latency ?? TimeSpan.MaxValue).ToArray();
        }

        /// <summary>Call this after another request to the server, because the first one includes connection setup.</summary>
        private async Task<double> RoundTripMsAsync(Server server)
        {
            var startMs = Time.NowMs;
            await Platform.GetAsync(server.Url + RegionsPath);
            return Math.Max(0.1, Math.Round(Time.NowMs - startMs, 1));
        }
    }
}

#nullable enable
using System;
using System.Threading.Tasks;

namespace Gamemesh.Internal
{
    /// <summary>
    /// What the client knows about one server. Other classes report what they see through the Mark
    /// methods, and only this class changes its fields. The rules are under "Choose a server" and
    /// "Reconnect" in docs/reference/protocol.md.
    /// <para>
    /// A server can be in trouble in four independent ways, each with its own evidence and remedy:
    /// <see cref="HasFailed"/>, <see cref="NeedsProbe"/>, <see cref="IsDown"/>, and restarting,
    /// which changes <see cref="TimeoutMs"/>.
    /// </para>
    /// </summary>
    internal sealed class Server
    {
        public const double Never = double.NegativeInfinity;

        /// <summary>The need for a probe expires, in case a proxy blocks only the probes.</summary>
        private const int ProbeFirstMs = 90_000;

        private const int RestartTimeoutMs = 20_000;

        private readonly Platform _platform;

        /// <summary>When the latency was last confirmed by a second sample.</summary>
        private double _confirmedAtMs = Never;

        private double _failedAtMs = Never;
        private double _socketFailedAtMs = Never;
        private bool _isRestarting;

        /// <summary>The probe that is in flight.</summary>
        private Task<bool>? _probe;

        public Server(Platform platform, string url, string? region = null)
        {
            _platform = platform;
            Url = url;
            Region = region;
        }

        public string Url { get; }

        /// <summary>
        /// A request to this URL does not use the store, so it also serves as a probe.
        /// </summary>
        public string RegionsUrl => Url + "/game/regions";

        /// <summary>
        /// Null for a main server, and until the client learns which region the address belongs to.
        /// </summary>
        public string? Region { get; private set; }

        /// <summary>Zero until it has been measured.</summary>
        public double LatencyMs { get; private set; }

        public bool IsMeasuredRegion => Region != null && LatencyMs > 0;

        /// <summary>How long a healthy server can take to respond to a ping.</summary>
        public double SilenceMs => 1_000 + 2 * LatencyMs;

        /// <summary>
        /// A failed server is tried last. If eu loses its store, it still responds to probes in
        /// 20 ms, but it cannot save Alice's move. So neither a probe nor time alone clears this
        /// mark. Only <see cref="MarkHealthy"/> does.
        /// </summary>
        public bool HasFailed => _failedAtMs > Never;

        /// <summary>
        /// After a socket fails to connect, the next attempts begin with a probe, until the server
        /// is up or 90 s have passed. While a server is off, Alice then sends it cheap requests
        /// instead of one failing socket after another.
        /// </summary>
        public bool NeedsProbe => Time.NowMs - _socketFailedAtMs < ProbeFirstMs;

        /// <summary>
        /// True if a probe has failed, and the server has not been up since. While Alice is
        /// disconnected and every server is down, her move waits, because its retries would use up
        /// the budget that she needs to reconnect. A failed socket is not enough evidence for that,
        /// because a proxy may block WebSockets and still pass her moves over HTTP.
        /// </summary>
        public bool IsDown { get; private set; }

        public bool HasFailedWithin(double ms) => Time.NowMs - _failedAtMs < ms;

        /// <summary>
        /// Returns the timeout for a probe or a handshake. After a restart, all players return at
        /// once, and a proxy may need 12 s to get to Alice's TLS handshake. Giving up after 5 s
        /// would only add another handshake to its queue. So she waits 20 s after close code 1012
        /// or a probe's 5xx, which both show that her own network works, until a socket opens.
        /// </summary>
        public double TimeoutMs(double usualMs) => _isRestarting ? RestartTimeoutMs : usualMs;

        /// <summary>The first region that the client learns for an address stays.</summary>
        public void MarkRegion(string? region) => Region ??= region;

        /// <summary>
        /// A request or a socket has failed or stalled, and the server is the likely cause.
        /// </summary>
        public void MarkFailed() => _failedAtMs = Time.NowMs;

        /// <summary>
        /// The server has completed a request, its socket has become live, or it has reported the
        /// end of an outage. A latency measurement counts too, but only if the last failure is at
        /// least 15 s old.
        /// </summary>
        public void MarkHealthy() => _failedAtMs = Never;

        /// <summary>
        /// The server has responded to a probe or on a socket. It may still lack its store, so it
        /// can remain failed.
        /// </summary>
        public void MarkUp()
        {
            IsDown = false;
            _socketFailedAtMs = Never;
        }

        public void MarkSocketOpened()
        {
            MarkUp();
            _isRestarting = false;
        }

        /// <summary>
        /// A socket broke before the server admitted it, or timed out without a sign of life.
        /// </summary>
        public void MarkSocketFailed() => _socketFailedAtMs = Time.NowMs;

        /// <summary>A socket closed with code 1012.</summary>
        public void MarkRestarting() => _isRestarting = true;

        /// <summary>
        /// Returns whether the server responds. All callers share one request, and none can cancel
        /// it, because a slow server would still have to accept its connection.
        /// </summary>
        public Task<bool> ProbeAsync() => _probe ??= SendProbeAsync();

        /// <summary>
        /// Call this after another request to the server, because the first one includes connection
        /// setup.
        /// </summary>
        public async Task MeasureLatencyAsync()
        {
            LatencyMs = await RoundTripMsAsync();
            _confirmedAtMs = Never;
        }

        /// <summary>
        /// Replaces a measured latency with the lower of two new samples, unless that was done
        /// recently. Returns whether it has replaced the latency.
        /// </summary>
        public async Task<bool> ConfirmLatencyAsync()
        {
            var isConfirmed = Time.NowMs - _confirmedAtMs < Servers.MemoryMs;
            if (!IsMeasuredRegion || HasFailed || isConfirmed)
            {
                return false;
            }

            _confirmedAtMs = Time.NowMs;
            var firstMs = await RoundTripMsAsync();
            var secondMs = await RoundTripMsAsync();
            LatencyMs = Math.Min(firstMs, secondMs);
            return true;
        }

        private async Task<bool> SendProbeAsync()
        {
            try
            {
                await _platform.GetAsync(RegionsUrl, (int)TimeoutMs(Platform.AttemptTimeoutMs));
                MarkUp();
            }
            catch (GamemeshException error)
            {
                _isRestarting |= error.Status >= 500;
                IsDown = true;
            }

            _probe = null;
            return !IsDown;
        }

        private async Task<double> RoundTripMsAsync()
        {
            var startMs = Time.NowMs;
            await _platform.GetAsync(RegionsUrl);
            return Math.Max(0.1, Math.Round(Time.NowMs - startMs, 1));
        }
    }
}

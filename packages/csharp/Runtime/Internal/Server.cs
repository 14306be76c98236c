#nullable enable
using System.Threading.Tasks;

namespace Gamemesh.Internal
{
    internal sealed class Server
    {
        public const double Never = double.NegativeInfinity;

        /// <summary>
        /// During a restart, a proxy's TLS handshakes pile up, and a new connection would only add
        /// another.
        /// </summary>
        public const int RestartTimeoutMs = 20_000;

        public Server(string url)
        {
            Url = url;
        }

        public string Url { get; }

        /// <summary>
        /// A request to this URL does not use the store, so it also serves as a probe.
        /// </summary>
        public string RegionsUrl => Url + "/game/regions";

        /// <summary>
        /// Null for a main server, and until the client learns which region the address belongs to.
        /// </summary>
        public string? Region { get; set; }

        /// <summary>Zero until it has been measured.</summary>
        public double LatencyMs { get; set; }

        /// <summary>Completes when the last measurement has finished, or is overdue.</summary>
        public Task Measurement { get; set; } = Task.CompletedTask;

        public double ConfirmedAtMs { get; set; } = Never;
        public double FailedAtMs { get; private set; } = Never;
        public bool IsMeasuredRegion => Region != null && LatencyMs > 0;
        public bool HasFailed => FailedAtMs > Never;
        public bool HasFailedRecently => Time.NowMs - FailedAtMs < Servers.MemoryMs;

        /// <summary>When an attempt failed, unless the server has responded since.</summary>
        public double SocketFailedAtMs { get; set; } = Never;

        /// <summary>True if a probe has failed, and the server has not responded since.</summary>
        public bool IsDown { get; set; }

        /// <summary>
        /// True after close code 1012 or a proxy's error page, until a socket opens. Both show that
        /// the network works.
        /// </summary>
        public bool IsRestarting { get; set; }

        /// <summary>The probe that is in flight.</summary>
        public Task<bool>? Probe { get; set; }

        /// <summary>How long a healthy server can take to respond to a ping.</summary>
        public double SilenceMs => 1_000 + 2 * LatencyMs;

        public void MarkFailed() => FailedAtMs = Time.NowMs;

        public void MarkHealthy() => FailedAtMs = Never;

        public void MarkUp()
        {
            IsDown = false;
            SocketFailedAtMs = Never;
        }
    }
}

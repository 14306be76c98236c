#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;

namespace Gamemesh.Internal
{
    /// <summary>
    /// One WebSocket, with its timeouts, pings and token renewals. A link never reconnects. The
    /// timeouts are under "Stay connected" and "Reconnect" in docs/reference/protocol.md.
    /// <para>
    /// Alice should leave a dead server soon, but she would lose her place in a slow server's
    /// queue. So an attempt times out after 5 s plus two round trips, and each sign of life in its
    /// first minute resets that to 6 s.
    /// </para>
    /// <para>
    /// A frozen server does not close its sockets, so Alice pings when hers is quiet. If nothing
    /// arrives within 1 s plus two round trips, the search for another server begins. The game is
    /// notified 3 s later, and the link closes 7 s after that, unless a message arrives first.
    /// </para>
    /// </summary>
    internal sealed class Link
    {
        /// <summary>
        /// The client counts ticks instead of elapsed time, so that time in sleep mode does not
        /// count.
        /// </summary>
        private const int IdlePingAfterTicks = 10;

        /// <summary>
        /// A player who waits for a match or an opponent's move must notice a frozen server sooner.
        /// </summary>
        private const int MatchPingAfterTicks = 3;

        private const int UnacknowledgedPingAfterTicks = 2;

        /// <summary>
        /// On a slow network, a large message takes seconds to arrive, and looks like silence until
        /// it is complete. The server announces it, and the client then skips its ticks until the
        /// message arrives, but no more than these.
        /// </summary>
        private const int MaxDownloadTicks = 10;

        /// <summary>
        /// A second, short timer lets a process that was suspended read the pong before it gives
        /// up.
        /// </summary>
        private const int PongGraceMs = 250;

        /// <summary>How much longer an attempt may take after each sign of life.</summary>
        public const int AdmissionTimeoutMs = 6_000;

        /// <summary>Signs of life extend an attempt only for this long after its start.</summary>
        private const int MaxQueuedMs = 60_000;

        private const int SilentSocketMs = 3_000;
        private const int UnresponsiveSocketMs = 7_000;
        private const int MinRenewalIntervalMs = 5_000;
        private const int CloseTimeoutMs = 1_000;

        private readonly Servers _servers;
        private readonly CancellationTokenSource _abort = new();

        /// <summary>The timeout of the connection attempt, or of the ping in flight.</summary>
        private readonly Alarm _timeout = new();

        /// <summary>Null once the link has closed.</summary>
        private Connection? _owner;

        /// <summary>
        /// The ticks since the client sent a message, or null if a message has arrived since then.
        /// </summary>
        private int? _unacknowledgedTicks;

        private IWebSocket? _socket;
        private Task _lastWrite = Task.CompletedTask;
        private bool _hasToken;
        private bool _isConfirmed;
        private int _idleTicks;
        private string _sentNearest;
        private double _renewTokenAtMs = Time.Forever;

        public Link(Connection owner, Servers servers, Server server, string path)
        {
            _owner = owner;
            _servers = servers;
            Server = server;
            Moves = new SocketMoves(Send);
            _sentNearest = Nearest;
            AbandonAfter(Platform.AttemptTimeoutMs + 2 * server.LatencyMs);

            var url = "ws" + server.Url.Substring("http".Length) + path;
            if (_sentNearest != "")
            {
                url += $"&nearest={_sentNearest}";
            }

            Run(url);
        }

        public Server Server { get; }
        public SocketMoves Moves { get; }
        public double StartedAtMs { get; } = Time.NowMs;

        /// <summary>The messages that wait until this link becomes the current socket.</summary>
        public Queue<ServerMessage> Inbox { get; } = new();

        /// <summary>
        /// True once the link has been the current socket during a tick. If it drops sooner, the
        /// client backs off.
        /// </summary>
        public bool IsStable { get; private set; }

        /// <summary>
        /// True once the server has shown a sign of life during the connection attempt.
        /// </summary>
        public bool IsServerUp { get; private set; }

        /// <summary>
        /// True while a server that is up has not admitted this link, because other players are
        /// ahead or the store is slow.
        /// </summary>
        public bool IsQueued => IsServerUp && Inbox.Count == 0;

        /// <summary>How many more ticks to skip while a large message is arriving.</summary>
        public int DownloadTicks { get; set; }

        private string Nearest =>
            string.Join(",", _servers.Measured.Select(server => server.Region));

        /// <summary>
        /// Extends the connection attempt after a sign of life, because a new attempt would go to
        /// the end of the server's queue.
        /// </summary>
        public void KeepWaiting()
        {
            if (_owner == null || _isConfirmed)
            {
                return;
            }

            IsServerUp = true;
            if (Time.NowMs - StartedAtMs < MaxQueuedMs)
            {
                AbandonAfter(AdmissionTimeoutMs);
            }
        }

        public void Send(IJsonWritable message) => Send(JsonWriter.Serialize(message));

        public void Send(string message)
        {
            _unacknowledgedTicks ??= 0;
            _lastWrite = WriteAsync(_lastWrite, timedOut => _socket!.SendAsync(message, timedOut));
        }

        /// <summary>
        /// Records that the link works, which cancels the timeout of the connection attempt or the
        /// ping.
        /// </summary>
        public void Confirm()
        {
            _timeout.Clear();
            _idleTicks = 0;
            _unacknowledgedTicks = null;
            _isConfirmed = true;
            Server.MarkUp();
        }

        /// <summary>Call this twice per second while the link is the current socket.</summary>
        public void Tick(bool awaitsMatchUpdates, bool isServerBusy)
        {
            IsStable = true;
            _idleTicks++;
            _unacknowledgedTicks++;

            var maxIdleTicks = awaitsMatchUpdates ? MatchPingAfterTicks : IdlePingAfterTicks;
            var isPingDue = _idleTicks >= maxIdleTicks
                || _unacknowledgedTicks >= UnacknowledgedPingAfterTicks
                || Nearest != _sentNearest;

            // Pings would only add to a busy server's load.
            if (isPingDue && !isServerBusy && !_timeout.IsSet)
            {
                Ping();
            }

            if (Time.WallMs > _renewTokenAtMs)
            {
                _ = TrySendTokenAsync();
            }
        }

        public void Close()
        {
            _owner = null;
            _timeout.Clear();
            Moves.Close();
            if (_socket != null)
            {
                _lastWrite = WriteAsync(_lastWrite, _socket.CloseAsync);
            }

            _abort.CancelAfter(_socket == null ? 0 : CloseTimeoutMs);
        }

        private async void Run(string url)
        {
            var reading = ReadAsync(url);
            await Time.SettleAsync(reading);
            _socket = null;

            var code = reading.Status == TaskStatus.RanToCompletion ? reading.Result : null;

            // The server also sends 4401 if the game is paused and provides no token, which says
            // nothing about the token.
            if (code == CloseCodes.Unauthorized && !_hasToken)
            {
                code = CloseCodes.LocalFailure;
            }

            Fail(code ?? CloseCodes.Abnormal);
        }

        private async Task<int?> ReadAsync(string url)
        {
            await Task.Yield(); // The constructor must not call the owner.
            using var socket = await _servers.Platform.Transport.ConnectAsync(url, _abort.Token);
            _socket = socket;
            if (_owner == null)
            {
                return null;
            }

            Server.MarkSocketOpened();
            KeepWaiting();
            Authenticate();
            while (true)
            {
                var text = await socket.ReceiveAsync(_abort.Token);
                if (text == null)
                {
                    return socket.CloseCode;
                }

                var message = ServerMessage.Parse(text);
                if (message is QueuedMessage)
                {
                    KeepWaiting();
                }
                else if (message != null)
                {
                    DownloadTicks = message is LargeMessageNotice ? MaxDownloadTicks : 0;
                    _owner?.HandleMessage(this, message);
                }

                await Task.Yield(); // A flood of messages must not starve the timers.
            }
        }

        private async void Authenticate()
        {
            if (await TrySendTokenAsync())
            {
                _owner?.HandleOpen(this);
            }
            else
            {
                Fail(CloseCodes.LocalFailure);
            }
        }

        /// <summary>A WebSocket allows one write at a time.</summary>
        private async Task WriteAsync(Task previous, Func<CancellationToken, Task> write)
        {
            using var deadline = new CancellationTokenSource(Platform.AttemptTimeoutMs);
            await previous;
            try
            {
                if (_socket != null)
                {
                    await write(deadline.Token);
                }
            }
            catch (Exception)
            {
                // The read fails too, and it may still get the server's close code.
            }
        }

        private void Ping()
        {
            var nearest = Nearest;
            Send(new PingMessage(nearest == _sentNearest ? null : nearest));
            _sentNearest = nearest;

            var sentAtMs = Time.NowMs;
            _timeout.Set(Server.SilenceMs - PongGraceMs, () =>
            {
                _timeout.Set(PongGraceMs, () => HandlePingOverdue(sentAtMs));
            });
        }

        private void HandlePingOverdue(double sentAtMs)
        {
            _timeout.Set(SilentSocketMs, HandleLastingSilence);
            _owner?.HandlePingOverdue(sentAtMs);
        }

        private void HandleLastingSilence()
        {
            TimeOutAfter(UnresponsiveSocketMs);
            _owner?.HandleLastingSilence();
        }

        private void AbandonAfter(double ms) => TimeOutAfter(Server.TimeoutMs(ms));

        private void TimeOutAfter(double ms) => _timeout.Set(ms, () => Fail(CloseCodes.TimedOut));

        private void Fail(int code)
        {
            var owner = _owner;
            if (owner == null)
            {
                return;
            }

            var hasFailedToConnect =
                code == CloseCodes.Abnormal || (code == CloseCodes.TimedOut && !IsServerUp);
            if (hasFailedToConnect && !_isConfirmed)
            {
                Server.MarkSocketFailed();
            }

            if (code == CloseCodes.Restart)
            {
                Server.MarkRestarting();
            }

            Close();
            owner.HandleClose(this, code);
        }

        private async Task<bool> TrySendTokenAsync()
        {
            _renewTokenAtMs = Time.WallMs + MinRenewalIntervalMs;
            try
            {
                var token = await _servers.Platform.GetTokenAsync();
                _hasToken = true;
                _renewTokenAtMs = Math.Max(_renewTokenAtMs, ExpiryMs(token ?? ""));
                if (token != null)
                {
                    Send(new TokenMessage(token));
                }

                return true;
            }
            catch (GamemeshException)
            {
                return false;
            }
        }

        /// <summary>
        /// There is no need to renew early, because the server accepts a token for a minute after
        /// it expires.
        /// </summary>
        private static double ExpiryMs(string token)
        {
            var seconds = Jwt.Claims(token)["exp"].AsDouble();
            return seconds > 0 ? seconds * 1_000 : Time.Forever;
        }
    }
}

#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;

namespace Gamemesh.Internal
{
    /// <summary>One WebSocket, with its timeouts, pings and token renewals. A link never reconnects.</summary>
    internal sealed class Link
    {
        /// <summary>
        /// Stand-ins for a close code: the connection broke, the server was silent, or the client itself failed.
        /// </summary>
        public const int Abnormal = 1006, TimedOut = -1, LocalFailure = 0;
        public const int Unauthorized = 4401;
        /// <summary>The client counts ticks instead of elapsed time, so that time in sleep mode does not count.</summary>
        private const int PingAfterTicks = 3;
        /// <summary>A second, short timer lets a process that was suspended read the pong before it gives up.</summary>
        private const int PongGraceMs = 250;
        private const int SilentSocketMs = 3_000, AdmissionTimeoutMs = 6_000;
        private const int MinRenewalIntervalMs = 5_000, CloseTimeoutMs = 1_000;

        private readonly Servers _servers;
        private readonly CancellationTokenSource _abort = new();
        /// <summary>The timeout of the connection attempt, or of the ping in flight.</summary>
        private readonly Alarm _timeout = new();
        /// <summary>Null once the link has closed.</summary>
        private Connection? _owner;
        private IWebSocket? _socket;
        private Task _lastWrite = Task.CompletedTask;
        private bool _hasToken, _isConfirmed, _isServerUp;
        private int _idleTicks;
        private string _sentNearest;
        private double _renewTokenAtMs = Time.Forever;

        public Link(Connection owner, Servers servers, Server server, string path)
        {
            (_owner, _servers, Server) = (owner, servers, server);
            _sentNearest = Nearest;
            _timeout.Set(Servers.CheckAfterMs + 2 * server.LatencyMs, CheckServer);
            Run("ws" + server.Url.Substring("http".Length) + path + (_sentNearest == "" ? "" : $"&nearest={_sentNearest}"));
        }

        public Server Server { get; }
        /// <summary>The messages that wait until this link becomes the current socket.</summary>
        public Queue<Json> Inbox { get; } = new();
        /// <summary>
        /// True once the link has been the current socket during a tick. If it drops sooner, the client backs off.
        /// </summary>
        public bool IsStable { get; private set; }
        /// <summary>True while a server that is up has not admitted this link, because it is waiting for the store.</summary>
        public bool IsQueued => _isServerUp && Inbox.Count == 0;
        private string Nearest => string.Join(",", _servers.Measured.Select(server => server.Region));

        public void Send(string message) =>
            _lastWrite = WriteAsync(_lastWrite, timedOut => _socket!.SendAsync(message, timedOut));

        /// <summary>Records that the link works, which cancels the timeout of the connection attempt or the ping.</summary>
        public void Confirm()
        {
            _timeout.Clear();
            (_idleTicks, _isConfirmed) = (0, true);
        }

        /// <summary>Call this twice per second while the link is the current socket.</summary>
        public void Tick()
        {
            IsStable = true;
            if ((++_idleTicks >= PingAfterTicks || Nearest != _sentNearest) && !_timeout.IsSet) Ping();
            if (Time.WallMs > _renewTokenAtMs) _ = TrySendTokenAsync();
        }

        public void Close()
        {
            _owner = null;
            _timeout.Clear();
            if (_socket != null) _lastWrite = WriteAsync(_lastWrite, _socket.CloseAsync);
            _abort.CancelAfter(_socket == null ? 0 : CloseTimeoutMs);
        }

        private async void Run(string url)
        {
            var closeCode = ReadAsync(url);
            await Time.SettleAsync(closeCode);
            _socket = null;
            var code = closeCode.Status == TaskStatus.RanToCompletion ? closeCode.Result ?? Abnormal : Abnormal;
            // The server also sends 4401 if the game is paused and provides no token, which says nothing about the token.
            Fail(code == Unauthorized && !_hasToken ? LocalFailure : code);
        }

        private async Task<int?> ReadAsync(string url)
        {
            await Task.Yield(); // The constructor must not call the owner.
            using var socket = _socket = await _servers.Platform.Transport.ConnectAsync(url, _abort.Token);
            if (_owner == null) return null;
            Authenticate();
            while (await socket.ReceiveAsync(_abort.Token) is { } text)
            {
                if (Json.Parse(text) is { } message) _owner?.HandleMessage(this, message);
                await Task.Yield(); // A flood of messages must not starve the timers.
            }
            return socket.CloseCode;
        }

        private async void Authenticate()
        {
            if (await TrySendTokenAsync()) _owner?.HandleOpen(this);
            else Fail(LocalFailure);
        }

        /// <summary>A WebSocket allows one write at a time.</summary>
        private async Task WriteAsync(Task previous, Func<CancellationToken, Task> write)
        {
            using var deadline = new CancellationTokenSource(Platform.AttemptTimeoutMs);
            await previous;
            try { if (_socket != null) await write(deadline.Token); }
            catch (Exception) { /* The read fails too, and it may still get the server's close code. */ }
        }

        private void Ping()
        {
            Send(Json.Write(("type", "ping"), ("nearest", Nearest == _sentNearest ? null : Nearest)));
            _sentNearest = Nearest;
            var sentAtMs = Time.NowMs;
            _timeout.Set(Server.SilenceMs - PongGraceMs, () => _timeout.Set(PongGraceMs, () =>
            {
                _timeout.Set(SilentSocketMs, () => Fail(TimedOut));
                _owner?.HandlePingOverdue(sentAtMs);
            }));
        }

        /// <summary>Gives a slow attempt more time if its server is up, because the store may be about to respond.</summary>
        private async void CheckServer()
        {
            _timeout.Set(Platform.AttemptTimeoutMs - Servers.CheckAfterMs, () => Fail(TimedOut));
            _isServerUp = Inbox.Count == 0 && await _servers.RespondsToPingAsync(Server);
            if (_isServerUp && _owner != null && !_isConfirmed) _timeout.Set(AdmissionTimeoutMs, () => Fail(TimedOut));
        }

        private void Fail(int code)
        {
            if (_owner is not { } owner) return;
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
                if (token != null) Send(Json.Write(("type", "token"), ("token", token)));
                return true;
            }
            catch (GamemeshException) { return false; }
        }

        /// <summary>There is no need to renew early, because the server accepts a token for a minute after it expires.</summary>
        private static double ExpiryMs(string token)
        {
            var claims = (token.Split('.').ElementAtOrDefault(1) ?? "").Replace('-', '+').Replace('_', '/');
            try
            {
                var bytes = Convert.FromBase64String(claims.PadRight((claims.Length + 3) / 4 * 4, '='));
                var seconds = Json.Parse(System.Text.Encoding.UTF8.GetString(bytes))?["exp"].Double;
                return seconds > 0 ? seconds.Value * 1_000 : Time.Forever;
            }
            catch (FormatException) { return Time.Forever; }
        }
    }
}

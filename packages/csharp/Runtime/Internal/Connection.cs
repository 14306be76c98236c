#nullable enable
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;

namespace Gamemesh.Internal
{
    /// <summary>
    /// A WebSocket that reconnects automatically. It prefers the session's region, and falls back
    /// to the nearest healthy server. Its states are under "Stay connected" in
    /// docs/reference/protocol.md.
    /// <para>
    /// Suppose that eu pauses for 3 s while Alice plays there. If she closed her socket when her
    /// ping became overdue, she and all other players would reconnect at once, for nothing. So she
    /// keeps the socket while the <see cref="Dialer"/> searches, and uses whichever works first.
    /// </para>
    /// </summary>
    internal sealed class Connection
    {
        private enum State
        {
            Offline,
            Live,
            Silent,
            Unresponsive,
            Stalled,
            Closed,
        }

        private enum Trigger
        {
            Connected,
            Lost,
            PingOverdue,
            SilenceLasted,
            Received,
            ScoreOverdue,
            ScoreHandled,
            Ended,
        }

        private const int TickMs = 500;
        private const int RateLimitPauseMs = 2_000;

        /// <summary>
        /// The probability, per tick, that a client on a fallback server tries the session's region
        /// again.
        /// </summary>
        private const double ReturnProbability = 1.0 / 60;

        private readonly GameSession _session;
        private readonly Scores _scores;
        private readonly Servers _servers;
        private readonly RetryBudget _budget;
        private readonly Dialer _dialer;
        private readonly Alarm _ticker = new();
        private readonly Signal _requestsReleased = new();

        /// <summary>Jitter keeps a server's players from all switching at once.</summary>
        private readonly int _maxUnsavedTicks = 4 + (int)(Time.Random() * 3);

        private State _state = State.Offline;

        /// <summary>The current socket, which carries the game's messages.</summary>
        private Link? _link;

        /// <summary>
        /// When the current socket stopped working, while it is silent or stalled.
        /// </summary>
        private double? _troubleSinceMs;

        private int _unsavedTicks;
        private bool _wasTokenRejected;
        private bool _hasDropped;

        public Connection(GameSession session, Scores scores, Api api)
        {
            _session = session;
            _scores = scores;
            _servers = api.Servers;
            _budget = api.Budget;
            _dialer = new Dialer(this, _budget);
            _dialer.Search();
            Tick();
        }

        /// <summary>
        /// True if the attempts are trials, which means that the player is still connected.
        /// </summary>
        public bool IsStalled => _state == State.Stalled;

        public bool HasSocket => _link != null;
        public bool IsInRunningMatch => _session.IsInRunningMatch;

        /// <summary>
        /// True while a request would only compete with the reconnect. Requests go ahead if a
        /// server is up but rejects sockets.
        /// </summary>
        public bool DelaysRequests => WorkingLink == null && _hasDropped && _dialer.IsWaiting;

        /// <summary>The server of the current socket.</summary>
        public Server? Server => _link?.Server;

        /// <summary>
        /// The current socket, unless the game has been notified that it is lost.
        /// </summary>
        private Link? WorkingLink => _state == State.Unresponsive ? null : _link;

        private Server? RegionServer =>
            _servers.Ranked().Find(server => server.Region == _session.Region);

        /// <summary>Returns early on cancellation instead of throwing.</summary>
        public async Task WaitForSocketAsync(double limitMs, CancellationToken cancellation)
        {
            await _requestsReleased.WaitAsync(cancellation, limitMs);

            // The request must not continue in the middle of a state change.
            await Task.Yield();
        }

        public void Send(string message) => _link?.Send(message);

        /// <summary>
        /// Returns null without sending unless the current socket leads to that server.
        /// </summary>
        public Task<Json>? TrySendMove(
            Server server,
            MoveMessage move,
            CancellationToken cancellation) =>
            _link?.Server == server ? _link.Moves.TrySend(move, cancellation) : null;

        public void ReceiveMoveResponse(MoveResponse response) => _link?.Moves.Receive(response);

        public void ScoreHandled()
        {
            _unsavedTicks = 0;
            Dispatch(Trigger.ScoreHandled);
        }

        /// <summary>
        /// Switches to a server in the session's region. The current socket stays open until the
        /// new one is ready.
        /// </summary>
        public void SwitchToRegion()
        {
            var server = RegionServer;
            if (_state != State.Live || server == null)
            {
                return;
            }

            var hasLinkToRegion = _link!.Server.Region == server.Region
                || _dialer.Attempts.Any(link => link.Server.Region == server.Region);
            if (!hasLinkToRegion && _budget.TrySpendOnOptional())
            {
                _dialer.Open(server);
            }
        }

        public void Close() => Dispatch(Trigger.Ended);

        public IEnumerable<Server> Candidates() =>
            _servers.Ranked(_session.Region).Where(server => !IsStalled || server != _link!.Server);

        public Link CreateLink(Server server)
        {
            var path = _session.FeedPath;
            if (server.Region != _session.Region && RegionServer != null)
            {
                // The new server relocates the session only if that server also cannot reach the
                // region.
                path += $"&unreachable={_session.Region}";
            }

            return new Link(this, _servers, server, path);
        }

        public void HandleOpen(Link link)
        {
            if (IsStalled && _scores.IsUnsaved)
            {
                link.Send(_scores.BeginSend());
            }
            else
            {
                link.Send(new PingMessage());
            }
        }

        public void HandlePingOverdue(double sinceMs) =>
            Dispatch(Trigger.PingOverdue, sinceMs: sinceMs);

        public void HandleLastingSilence() => Dispatch(Trigger.SilenceLasted);

        /// <summary>
        /// An attempt succeeds with its first message. A trial succeeds only when its server shows
        /// that it can write.
        /// </summary>
        public void HandleMessage(Link link, ServerMessage message)
        {
            link.Inbox.Enqueue(message);
            var isAttempt = link != _link;
            if (isAttempt && IsStalled)
            {
                if (message is not (SavedMessage or BusyMessage))
                {
                    return;
                }

                _link!.Server.MarkFailed();
            }

            link.Confirm();
            if (isAttempt)
            {
                _dialer.Accept(link);
                _unsavedTicks = 0;
                _wasTokenRejected = false;
            }

            Dispatch(isAttempt ? Trigger.Connected : Trigger.Received, link);
            while (link.Inbox.Count > 0 && _state != State.Closed)
            {
                _session.HandleMessage(link.Inbox.Dequeue());
            }
        }

        public void HandleClose(Link link, int code)
        {
            // After the first rejection of a token, the client retries with a fresh one.
            var isTokenRejected = code == CloseCodes.Unauthorized;
            if (CloseCodes.IsFinal(code) || (isTokenRejected && _wasTokenRejected))
            {
                _session.HandleFinalClose(code);
                return;
            }

            _wasTokenRejected |= isTokenRejected;
            var isAttempt = _dialer.Remove(link);
            if (IsServerAtFault(code, isAttempt))
            {
                link.Server.MarkFailed();
            }

            if (!isAttempt)
            {
                _hasDropped = true;
                Dispatch(Trigger.Lost);
            }

            if (_state == State.Live)
            {
                return;
            }

            ReleaseRequests();

            var pauseMs = code == CloseCodes.RateLimited ? RateLimitPauseMs : 0;

            // Reconnect without backoff only after losing a socket that had worked for a while. If
            // attempts are in flight, their search continues.
            if (link.IsStable && _dialer.Attempts.Count == 0)
            {
                _dialer.Search(pauseMs);
            }
            else
            {
                _dialer.Retry(pauseMs);
            }
        }

        private void ReleaseRequests()
        {
            if (!DelaysRequests)
            {
                _requestsReleased.Notify();
            }
        }

        private bool IsServerAtFault(int code, bool isAttempt)
        {
            // A trial may fail on every server.
            if (isAttempt && IsStalled)
            {
                return false;
            }

            // An open connection may break because of the player's network.
            if (code == CloseCodes.Abnormal)
            {
                return isAttempt;
            }

            return code is CloseCodes.TimedOut or CloseCodes.Restart;
        }

        /// <summary>
        /// Defines every transition. Returns null if the trigger changes nothing.
        /// </summary>
        private static State? NextState(State state, Trigger trigger) => (state, trigger) switch
        {
            (State.Closed, _) => null,
            (_, Trigger.Ended) => State.Closed,
            (_, Trigger.Connected) => State.Live,
            (_, Trigger.Lost) => State.Offline,
            (not State.Offline, Trigger.PingOverdue) => State.Silent,
            (State.Silent, Trigger.SilenceLasted) => State.Unresponsive,
            (State.Silent or State.Unresponsive, Trigger.Received) => State.Live,
            (State.Live, Trigger.ScoreOverdue) => State.Stalled,
            (State.Stalled, Trigger.ScoreHandled) => State.Live,
            _ => null,
        };

        /// <summary>
        /// The only method that changes the state. It calls the session last, because that can
        /// dispatch again.
        /// </summary>
        private void Dispatch(Trigger trigger, Link? link = null, double? sinceMs = null)
        {
            var next = NextState(_state, trigger);
            if (next == null)
            {
                return;
            }

            var previous = _link;
            var previousWorking = WorkingLink;
            var previousSinceMs = _troubleSinceMs;
            _state = next.Value;
            _troubleSinceMs = sinceMs;

            var hasSocket = _state != State.Offline && _state != State.Closed;
            _link = hasSocket ? (link ?? previous) : null;
            if (_link != previous)
            {
                previous?.Close();
            }

            ReleaseRequests();
            OnStateEntered();
            if (_state == State.Closed || WorkingLink == previousWorking)
            {
                return;
            }

            if (previousSinceMs != null || WorkingLink == null)
            {
                _session.HandleDrop(previousSinceMs ?? Time.NowMs);
            }

            if (WorkingLink != null)
            {
                _session.HandleOpen();
            }
        }

        private void OnStateEntered()
        {
            switch (_state)
            {
                case State.Live:
                    _link!.Server.MarkHealthy();
                    _dialer.Stop();
                    break;
                case State.Silent:
                    _link!.Server.MarkFailed();
                    _dialer.Search();
                    break;
                case State.Unresponsive:
                    _hasDropped = true;
                    break;
                case State.Stalled:
                    _dialer.Search();
                    break;
                case State.Closed:
                    _dialer.Stop();
                    _ticker.Clear();
                    break;
            }
        }

        private void Tick()
        {
            _ticker.Set(TickMs, Tick);
            ReleaseRequests();

            // A response would wait behind a download, so send no ping meanwhile, and do not count
            // a score as late.
            if (_link == null || _link.DownloadTicks-- > 0)
            {
                return;
            }

            _link.Tick(_session.AwaitsMatchUpdates, _budget.IsBusy);
            if (_scores.IsInFlight)
            {
                _unsavedTicks++;
                if (_unsavedTicks >= _maxUnsavedTicks)
                {
                    Dispatch(Trigger.ScoreOverdue, sinceMs: Time.NowMs - _unsavedTicks * TickMs);
                }
            }

            // Keep a working socket during a match, because the region's server may fail again.
            if (Time.Random() < ReturnProbability
                && !_session.AwaitsMatchUpdates
                && RegionServer?.HasFailedWithin(Servers.MemoryMs) == false)
            {
                SwitchToRegion();
            }
        }
    }
}

#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Gamemesh.Internal;

namespace Gamemesh
{
    /// <summary>A player's live session. It reconnects automatically, including when it moves to another region.</summary>
    public sealed class GameSession : IDisposable
    {
        /// <summary>If the session moves this soon after a reconnect, the disconnect counts as part of the move.</summary>
        private const int MoveWindowMs = 30_000;

        private readonly SynchronizationContext _context;
        private readonly CancellationTokenSource _stop = new();
        private readonly Dispatcher _events;
        private readonly Api _api;
        private readonly Connection _connection;
        private readonly Outbox _outbox;
        private readonly Tickets _tickets;
        private readonly Watchlist _watchlist;
        private readonly Scores _scores = new();
        private readonly Signal _scoreSettled = new();
        private readonly Event<ConnectionState> _stateChanged;
        private readonly Event<SessionMove> _moved;
        private readonly Event<GamemeshException> _scoreRejected;
        private readonly Event<SessionEndReason> _ended;
        private long _version;
        private bool _isLive, _isOver;
        private double? _disconnectedAtMs;
        private double _reconnectedAtMs;

        internal GameSession(Servers servers, Json state)
        {
            var events = _events = new Dispatcher(servers.Platform.GameContext);
            (Id, UserId, Region) =
                (state["session_id"].String ?? "", state["user_id"].String ?? "", state["region"].String ?? "");
            (_context, _watchlist) = (servers.Platform.ClientContext, new(events));
            (_stateChanged, _moved, _scoreRejected, _ended) = (new(events), new(events), new(events), new(events));
            _api = new Api(servers, new RetryBudget(), () => servers.Ranked(Region));
            _tickets = new Tickets(_api, UserId, events, _stop.Token);
            _connection = new Connection(this, _scores, _api);
            _outbox = new Outbox(_connection);
        }

        /// <summary>The connection was lost or restored. A new handler first receives the current state.</summary>
        public event Action<ConnectionState> StateChanged
        {
            add => _stateChanged.Add(value);
            remove => _stateChanged.Remove(value);
        }
        /// <summary>The session moved to another region.</summary>
        public event Action<SessionMove> Moved { add => _moved.Add(value); remove => _moved.Remove(value); }
        /// <summary>A watched player's score arrived or changed. Subscribe before you call a watch method.</summary>
        public event Action<PlayerScore> PlayerChanged
        {
            add => _watchlist.Changed.Add(value);
            remove => _watchlist.Changed.Remove(value);
        }
        /// <summary>The score of the player with this user ID was deleted, or the player left the watched top 100.</summary>
        public event Action<string> PlayerRemoved
        {
            add => _watchlist.Removed.Add(value);
            remove => _watchlist.Removed.Remove(value);
        }
        /// <summary>
        /// The server rejected a score, for example because only game servers can write scores. It is not resent.
        /// </summary>
        public event Action<GamemeshException> ScoreRejected
        {
            add => _scoreRejected.Add(value);
            remove => _scoreRejected.Remove(value);
        }
        /// <summary>
        /// The player is in a match, possibly from before a restart. A new handler first receives <see cref="Match"/>.
        /// </summary>
        public event Action<GameMatch> MatchJoined { add => _tickets.Joined.Add(value); remove => _tickets.Joined.Remove(value); }
        /// <summary>The client has stopped and will not reconnect. <see cref="Dispose"/> does not raise this event.</summary>
        public event Action<SessionEndReason> Ended { add => _ended.Add(value); remove => _ended.Remove(value); }

        /// <summary>The session's ID.</summary>
        public string Id { get; }
        /// <summary>The player's user ID.</summary>
        public string UserId { get; }
        /// <summary>The region that currently hosts the session.</summary>
        public string Region { get; private set; }
        /// <summary>
        /// The match that the player is in. After a restart, it is null until <see cref="MatchJoined"/> is raised.
        /// </summary>
        public GameMatch? Match => _tickets.Joined.Value;

        internal string FeedPath => $"/game/sessions/{Id}/live?after={_version}";
        private bool IsStopped => _stop.IsCancellationRequested;

        /// <summary>
        /// Joins a queue and completes when the match starts. If the player is already waiting or playing in this queue, that
        /// ticket is resumed. Canceling waits until a server has canceled the ticket, and returns the match if it has started.
        /// </summary>
        /// <exception cref="GamemeshException">The ticket timed out or was rejected, or the player has a cooldown.</exception>
        public Task<GameMatch> PlayAsync(
            string queue, PlayOptions? options = null, CancellationToken cancellationToken = default) =>
            RequestMatchAsync(queue ?? throw new ArgumentNullException(nameof(queue)), null, options, cancellationToken);

        /// <summary>
        /// Creates a private match that friends can join with its code, or returns the one that the player is in.
        /// </summary>
        public Task<GameMatch> CreateLobbyAsync(
            string queue, LobbyOptions? options = null, CancellationToken cancellationToken = default) =>
            RequestMatchAsync(queue ?? throw new ArgumentNullException(nameof(queue)), "new", options, cancellationToken);

        /// <summary>Joins the private match that has this code. Case and hyphens are ignored.</summary>
        /// <exception cref="GamemeshException">The lobby does not exist, is full or is closed.</exception>
        public Task<GameMatch> JoinLobbyAsync(
            string code, LobbyOptions? options = null, CancellationToken cancellationToken = default)
        {
            Check.That(code is not (null or "new"), nameof(code), "be a lobby code");
            return RequestMatchAsync(null, code, options, cancellationToken);
        }

        /// <summary>Selects up to 100 players for <see cref="PlayerChanged"/>, replacing the previous selection.</summary>
        public void Watch(IEnumerable<string> userIds) =>
            Select(Selection.Of(userIds?.ToArray() ?? throw new ArgumentNullException(nameof(userIds))));

        /// <summary>Selects the 100 best players for <see cref="PlayerChanged"/>.</summary>
        public void WatchTop() => Select(Selection.Top);

        /// <summary>
        /// Sets the player's score and, optionally, a JSON object that every player can read. You can call this method on
        /// every frame, even while the client is reconnecting, because only the latest score is sent.
        /// </summary>
        public void SetScore(long score, string? metadataJson = null)
        {
            var metadata = metadataJson == null ? null : Check.Metadata(metadataJson, nameof(metadataJson));
            _context.Post(() =>
            {
                _scores.Set(score, metadata);
                SendScore();
            });
        }

        /// <summary>Waits until the latest score is saved. Returns false if the client stops first.</summary>
        /// <exception cref="GamemeshException">The server rejected the score.</exception>
        public Task<bool> WaitForSaveAsync(CancellationToken cancellationToken = default) =>
            _context.RunAsync(() => SavedAsync(cancellationToken));

        /// <summary>
        /// Waits for the latest score to be saved, cancels a pending request for a match, and ends the session. The player
        /// stays in their match. You can also call this method after <see cref="Dispose"/>.
        /// </summary>
        /// <exception cref="GamemeshException">No server confirmed the exit, so the session may still be active.</exception>
        public Task ExitAsync(CancellationToken cancellationToken = default) => _context.RunAsync(async () =>
        {
            var pending = Task.WhenAll(SavedAsync(cancellationToken), _tickets.CancelAsync());
            await Time.WaitAsync(pending, RetryBudget.RetryTimeoutMs, cancellationToken);
            if (_isOver) return true;
            var response = await _api.SendAsync(new("POST", "/game/exit", Json.Write(("session_id", Id))), cancellationToken);
            EndWithStatus(response);
            return true;
        });

        /// <summary>Closes the connection and stops all events. The player can resume the session and its ticket later.</summary>
        public void Dispose()
        {
            _events.Mute();
            _context.Post(Stop);
        }

        internal void HandleOpen()
        {
            SendWatch();
            SendScore();
            if (_isLive) return;
            (_isLive, _reconnectedAtMs) = (true, Time.NowMs);
            _stateChanged.Set(ConnectionState.Live);
        }

        internal void HandleDrop(double atMs)
        {
            (_isLive, _disconnectedAtMs) = (false, atMs);
            _stateChanged.Set(ConnectionState.Reconnecting);
        }

        internal void HandleFinalClose(int code) => End(code switch
        {
            1000 => SessionEndReason.Exited,
            4404 => SessionEndReason.NotFound,
            4409 => SessionEndReason.Replaced,
            _ => SessionEndReason.Rejected,
        });

        internal void HandleMessage(Json message)
        {
            switch (message["type"].String)
            {
                case "session": ApplyState(message); break;
                case "ticket": _tickets.Apply(message); break;
                case "players": _watchlist.ApplyPlayers(message); break;
                case "top": _watchlist.ApplyTop(message); break;
                case "saved": SettleScore(message, null); break;
                case "error": SettleScore(message, new(message["code"].String ?? "", message["detail"].String ?? "")); break;
                case "busy": _api.Budget.MarkBusy(); _connection.ScoreHandled(); break;
            }
        }

        /// <summary>Runs after several failed handshakes, whose cause a transport does not report.</summary>
        internal async void CheckSessionExists()
        {
            // The check cannot wait for the budget, because the connection attempts would always spend it first.
            _api.Budget.Add(-1);
            using var deadline = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
            deadline.CancelAfter(Platform.AttemptTimeoutMs);
            try { await _api.SendAsync(new("GET", $"/game/sessions/{Id}"), deadline.Token); }
            catch (GamemeshException error) when (error.Code == "session_not_found") { End(SessionEndReason.NotFound); }
            catch (Exception error) when (error is GamemeshException or OperationCanceledException) { /* Keep trying. */ }
        }

        private Task<GameMatch> RequestMatchAsync(
            string? queue, string? lobby, TicketOptions? options, CancellationToken cancellation)
        {
            var request = TicketRequest.Of(queue, lobby, options);
            return _context.RunAsync(() => _tickets.PlayAsync(request, cancellation));
        }

        private void Select(Selection selection) => _context.Post(() =>
        {
            if (selection == _watchlist.Selection) return;
            _watchlist.Selection = selection;
            SendWatch();
        });

        private async Task<bool> SavedAsync(CancellationToken cancellation)
        {
            var count = _scores.Count;
            while (_scores.SavedCount < count && !IsStopped)
            {
                if (_scores.Rejection.Count >= count) throw _scores.Rejection.Error!;
                cancellation.ThrowIfCancellationRequested();
                await _scoreSettled.WaitAsync(cancellation);
            }
            return _scores.SavedCount >= count;
        }

        private void SettleScore(Json response, GamemeshException? error)
        {
            _connection.ScoreHandled();
            if (_scores.Settle(response, error)) SendScore();
            if (error != null) _scoreRejected.Raise(error);
            _scoreSettled.Notify();
        }

        private void ApplyState(Json state)
        {
            // After a reconnect, the new server may send an older version of the session.
            if (state["version"].Long <= _version) return;
            var from = Region;
            (_version, Region) = (state["version"].Long, state["region"].String ?? from);
            if (state["status"].String != "active") { EndWithStatus(state); return; }
            _api.Servers.Discover(state["url"].String, Region);
            if (Region == from) return;
            var pauseMs = Time.NowMs - _reconnectedAtMs < MoveWindowMs ? _reconnectedAtMs - _disconnectedAtMs : null;
            _moved.Raise(new(from, Region, TimeSpan.FromMilliseconds(pauseMs ?? 0)));
            _connection.MoveToRegion();
        }

        private void SendScore()
        {
            if (_scores.IsUnsaved && !IsStopped) _outbox.Add("score", () => _scores.Message(isLast: IsStopped));
        }

        private void SendWatch()
        {
            if (_watchlist.Selection is { } selection && !IsStopped)
                _outbox.Add("watch", () => selection.Message, selection.Players);
        }

        private void EndWithStatus(Json state)
        {
            _isOver = true;
            End(state["status"].String == "expired" ? SessionEndReason.Expired : SessionEndReason.Exited);
        }

        private void End(SessionEndReason reason)
        {
            if (!IsStopped) _ended.Set(reason);
            Stop();
        }

        private void Stop()
        {
            SendScore();
            _stop.Cancel();
            _outbox.Flush();
            _connection.Close();
            _stateChanged.Clear();
            _scoreSettled.Notify();
        }
    }
}

#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Gamemesh.Internal;

namespace Gamemesh
{
    /// <summary>
    /// A player's live session. It reconnects automatically, including when it relocates to another
    /// region.
    /// </summary>
    public sealed class GameSession : IDisposable
    {
        /// <summary>
        /// If the session relocates this soon after a reconnect, the disconnect counts as part of the
        /// relocation.
        /// </summary>
        private const int RelocationWindowMs = 30_000;

        /// <summary>
        /// All players of a server learn of its recovery at once, so their resends are spread over
        /// this time.
        /// </summary>
        private const int ResendJitterMs = 1_000;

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
        private readonly Event<ConnectionStatus> _connectionChanged;
        private readonly Event<SessionRelocation> _moved;
        private readonly Event<GamemeshException> _messageRejected;
        private readonly Event<ChatMessage> _chatReceived;
        private readonly Event<SessionEndReason> _ended;
        private long? _generation;
        private long _version;
        private bool _isLive;
        private bool _isOver;
        private double? _disconnectedAtMs;
        private double _reconnectedAtMs;

        internal GameSession(Servers servers, SessionSnapshot session)
        {
            Id = session.Id;
            UserId = session.UserId;
            Region = session.Region ?? "";

            _events = new Dispatcher(servers.Platform.GameContext);
            _connectionChanged = new Event<ConnectionStatus>(_events);
            _moved = new Event<SessionRelocation>(_events);
            _messageRejected = new Event<GamemeshException>(_events);
            _chatReceived = new Event<ChatMessage>(_events);
            _ended = new Event<SessionEndReason>(_events);

            _context = servers.Platform.ClientContext;
            _watchlist = new Watchlist(_events);
            _api = new Api(
                servers,
                new RetryBudget(),
                () => servers.RankedForMatches(SocketServer, Region));
            _tickets = new Tickets(_api, UserId, _events, _stop.Token);
            _connection = new Connection(this, _scores, _api);
            _api.Connection = _connection;
            _outbox = new Outbox(_connection);
            _tickets.Opened.Changed += SendMatchWatch;
        }

        /// <summary>
        /// The connection was lost or restored. A new handler first receives the current state.
        /// </summary>
        public event Action<ConnectionStatus> ConnectionChanged
        {
            add => _connectionChanged.Add(value);
            remove => _connectionChanged.Remove(value);
        }

        /// <summary>The session relocated to another region.</summary>
        public event Action<SessionRelocation> Moved
        {
            add => _moved.Add(value);
            remove => _moved.Remove(value);
        }

        /// <summary>
        /// A watched player's score arrived or changed. Subscribe before you call a watch method.
        /// </summary>
        public event Action<PlayerScore> PlayerChanged
        {
            add => _watchlist.Changed.Add(value);
            remove => _watchlist.Changed.Remove(value);
        }

        /// <summary>
        /// The score of the player with this user ID was deleted, or the player left the watched
        /// top 100.
        /// </summary>
        public event Action<string> PlayerRemoved
        {
            add => _watchlist.Removed.Add(value);
            remove => _watchlist.Removed.Remove(value);
        }

        /// <summary>
        /// The server rejected a score or another message, and the session continues. For example,
        /// only game servers may be allowed to write scores, or the server may be too old for a
        /// feature (<c>unsupported_message</c>). A score is not resent.
        /// </summary>
        public event Action<GamemeshException> MessageRejected
        {
            add => _messageRejected.Add(value);
            remove => _messageRejected.Remove(value);
        }

        /// <summary>
        /// The player is in a live match, possibly from before a restart. A new handler first
        /// receives <see cref="Match"/>. After a restart, a rematch offer also raises this event,
        /// with the match that has ended.
        /// </summary>
        public event Action<GameMatch> MatchJoined
        {
            add => _tickets.Joined.Add(value);
            remove => _tickets.Joined.Remove(value);
        }

        /// <summary>
        /// A member of the player's lobby or match, or this player, has called
        /// <see cref="GameMatch.ChatAsync"/>. One handler covers every lobby, match and rematch.
        /// Messages are not stored, so a player who is disconnected misses them.
        /// </summary>
        public event Action<ChatMessage> ChatReceived
        {
            add => _chatReceived.Add(value);
            remove => _chatReceived.Remove(value);
        }

        /// <summary>
        /// The list of <see cref="ListMatchesAsync"/>, soon after you subscribe and after each
        /// change. The client keeps the list current only while this event has a handler.
        /// </summary>
        public event Action<IReadOnlyList<MatchEntry>> MatchesChanged
        {
            add
            {
                _tickets.List.Changed.Add(value);
                _context.Post(UpdateListWatch);
            }

            remove
            {
                _tickets.List.Changed.Remove(value);
                _context.Post(UpdateListWatch);
            }
        }

        /// <summary>
        /// The client has stopped and will not reconnect. <see cref="Dispose"/> does not raise this
        /// event.
        /// </summary>
        public event Action<SessionEndReason> Ended
        {
            add => _ended.Add(value);
            remove => _ended.Remove(value);
        }

        /// <summary>The session's ID.</summary>
        public string Id { get; }

        /// <summary>The player's user ID.</summary>
        public string UserId { get; }

        /// <summary>The region that currently hosts the session.</summary>
        public string Region { get; private set; }

        /// <summary>
        /// The live match that the player is in. After a restart, it is null until
        /// <see cref="MatchJoined"/> is raised. A rematch offer can then set it to a match that has
        /// ended.
        /// </summary>
        public GameMatch? Match => _tickets.Joined.Value;

        internal string FeedPath =>
            $"/game/sessions/{Id}/live?after={_version}"
            + $"&client=csharp&client_version={GamemeshClient.Version}&queued=true"
            + (_generation == null ? "" : $"&generation={_generation}")
            + (IsInRunningMatch ? "&playing=true" : "");
        internal bool IsInRunningMatch => _tickets.IsInRunningMatch;
        internal bool AwaitsMatchUpdates => _tickets.AwaitsMatchUpdates;
        private bool IsStopped => _stop.IsCancellationRequested;

        private Server? SocketServer => _connection.Server;

        /// <summary>
        /// Joins a queue and completes when the match starts. If the player is already waiting or
        /// playing in this queue, that ticket is resumed. Canceling waits until a server has
        /// canceled the ticket, and returns the match if it has started. In an asynchronous queue,
        /// the call completes within seconds, with a lobby if nobody else is there yet.
        /// </summary>
        /// <exception cref="GamemeshException">
        /// The ticket timed out or was rejected, or the player has a cooldown.
        /// </exception>
        public Task<GameMatch> PlayAsync(
            string queue,
            PlayOptions? options = null,
            CancellationToken cancellationToken = default)
        {
            Check.NotNull(queue, nameof(queue));
            return RequestMatchAsync(queue, lobby: null, options, cancellationToken);
        }

        /// <summary>
        /// Creates a private match that friends can join with its code, or returns the live one
        /// that the player is in, whether or not it is listed.
        /// </summary>
        public Task<GameMatch> CreateLobbyAsync(
            string queue,
            LobbyOptions? options = null,
            CancellationToken cancellationToken = default)
        {
            Check.NotNull(queue, nameof(queue));
            return RequestMatchAsync(queue, TicketSpec.NewLobby, options, cancellationToken);
        }

        /// <summary>
        /// Fetches a page of the queue's open lobbies from all regions. The list has the lobbies
        /// that were created with <see cref="LobbyOptions.IsListed"/> in this pool, while a stranger
        /// can join and a member is connected. Call it every few seconds while the player browses.
        /// For the next page, pass <see cref="LobbyPage.NextCursor"/>.
        /// </summary>
        /// <exception cref="GamemeshException">
        /// The request failed. Unlike other methods, this one does not retry, so keep the previous
        /// list.
        /// </exception>
        public Task<LobbyPage> ListLobbiesAsync(
            string queue,
            string? pool = null,
            string? cursor = null,
            CancellationToken cancellationToken = default)
        {
            Check.NotNull(queue, nameof(queue));
            return _context.RunAsync(
                () => LobbyList.FetchAsync(_api, queue, pool, cursor, cancellationToken));
        }

        /// <summary>
        /// Joins the private match that has this code. Case and hyphens are ignored.
        /// </summary>
        /// <exception cref="GamemeshException">
        /// The lobby does not exist, is full or is closed.
        /// </exception>
        public Task<GameMatch> JoinLobbyAsync(
            string code,
            LobbyOptions? options = null,
            CancellationToken cancellationToken = default)
        {
            Check.That(code is not (null or TicketSpec.NewLobby), nameof(code), "be a lobby code");
            return RequestMatchAsync(queue: null, code, options, cancellationToken);
        }

        /// <summary>
        /// Lists the player's matches: those in which it is their turn, by deadline, then the other
        /// open ones, and then the 20 that ended last.
        /// </summary>
        public Task<IReadOnlyList<MatchEntry>> ListMatchesAsync(
            CancellationToken cancellationToken = default) =>
            _context.RunAsync(() => _tickets.List.FetchAsync(cancellationToken));

        /// <summary>
        /// Returns one of the player's matches, even if it has ended. The client follows an
        /// asynchronous match until <see cref="GameMatch.Close"/>, and returns the same object for
        /// its ID until then.
        /// </summary>
        /// <exception cref="GamemeshException">
        /// The code is <c>match_not_found</c> if the player has never been a member.
        /// </exception>
        public Task<GameMatch> OpenAsync(
            string matchId,
            CancellationToken cancellationToken = default)
        {
            Check.That(Guid.TryParse(matchId, out var id), nameof(matchId), "be the ID of a match");
            return _context.RunAsync(() => _tickets.OpenAsync(id.ToString(), cancellationToken));
        }

        /// <summary>
        /// Selects up to 100 players for <see cref="PlayerChanged"/>, replacing the previous
        /// selection.
        /// </summary>
        public void Watch(IEnumerable<string> userIds)
        {
            Check.NotNull(userIds, nameof(userIds));
            Select(Selection.Of(userIds.ToArray()));
        }

        /// <summary>Selects the 100 best players for <see cref="PlayerChanged"/>.</summary>
        public void WatchTop() => Select(Selection.Top);

        /// <summary>
        /// Sets the player's score and, optionally, a JSON object that every player can read. You
        /// can call this method on every frame, even while the client is reconnecting, because only
        /// the latest score is sent.
        /// </summary>
        public void SetScore(long score, string? metadataJson = null)
        {
            var metadata =
                metadataJson == null ? null : Check.Metadata(metadataJson, nameof(metadataJson));
            _context.Post(() =>
            {
                _scores.Set(score, metadata);
                SendScore();
            });
        }

        /// <summary>
        /// Waits until the latest score is saved. Returns false if the client stops first.
        /// </summary>
        /// <exception cref="GamemeshException">The server rejected the score.</exception>
        public Task<bool> WaitForSaveAsync(CancellationToken cancellationToken = default) =>
            _context.RunAsync(() => SavedAsync(cancellationToken));

        /// <summary>
        /// Waits for the latest score to be saved, cancels a pending request for a match, and ends
        /// the session. The player stays in their match. You can also call this method after
        /// <see cref="Dispose"/>.
        /// </summary>
        /// <exception cref="GamemeshException">
        /// No server confirmed the exit, so the session may still be active.
        /// </exception>
        public Task ExitAsync(CancellationToken cancellationToken = default)
        {
            return _context.RunAsync(async () =>
            {
                var pending = Task.WhenAll(SavedAsync(cancellationToken), _tickets.CancelAsync());
                await Time.WaitAsync(pending, RetryBudget.RetryTimeoutMs, cancellationToken);
                if (!_isOver)
                {
                    // A player who leaves has no reason to wait for a reconnect.
                    var api = _api with { Connection = null };
                    var call = new Call("POST", "/game/exit", new ExitRequest(Id));
                    var response = await api.SendTrackedAsync(call, cancellationToken);
                    EndWithStatus(new SessionSnapshot(response));
                }

                return true;
            });
        }

        /// <summary>
        /// Closes the connection and stops all events. The player can resume the session and its
        /// ticket later.
        /// </summary>
        public void Dispose()
        {
            _events.Mute();
            _context.Post(Stop);
        }

        internal void HandleOpen()
        {
            _tickets.DistrustFeed();
            SendWatch();
            SendScore();
            if (_tickets.List.IsWatched || _tickets.Opened.Ids.Count > 0)
            {
                _tickets.List.HandleReconnect();
                SendMatchWatch();
            }

            if (_isLive)
            {
                return;
            }

            _isLive = true;
            _reconnectedAtMs = Time.NowMs;
            _connectionChanged.Set(ConnectionStatus.Live);
            // Reconnects are already spread out, so more jitter would only delay the relocation.
            HandleRecovery(0);
        }

        internal void HandleDrop(double atMs)
        {
            _isLive = false;
            _disconnectedAtMs = atMs;
            _tickets.DistrustFeed();
            _connectionChanged.Set(ConnectionStatus.Reconnecting);
        }

        internal void HandleFinalClose(int code)
        {
            var reason = code switch
            {
                CloseCodes.Normal => SessionEndReason.Exited,
                CloseCodes.NotFound => SessionEndReason.NotFound,
                CloseCodes.Replaced => SessionEndReason.Replaced,
                CloseCodes.Restored => SessionEndReason.Restored,
                _ => SessionEndReason.Rejected,
            };
            _api.WasRestored = reason == SessionEndReason.Restored;
            End(reason);
        }

        internal void HandleMessage(ServerMessage message)
        {
            switch (message)
            {
                case SessionMessage update:
                    Apply(update.Session);
                    break;
                case TicketMessage update:
                    _tickets.ApplyTicketMessage(update.Ticket);
                    break;
                case MatchMessage update:
                    _tickets.ApplyMatchMessage(update.Match);
                    break;
                case StateMessage update:
                    _tickets.ApplyStateMessage(update);
                    break;
                case SummaryMessage summary:
                    _tickets.List.ApplySummary(summary);
                    break;
                case MoveResponse response:
                    _connection.ReceiveMoveResponse(response);
                    break;
                case ClockMessage clock:
                    HandleClock(clock);
                    break;
                case ChatDelivery chat:
                    _chatReceived.Raise(chat.Message);
                    break;
                case PlayersMessage players:
                    _watchlist.ApplyPlayers(players);
                    break;
                case TopMessage top:
                    _watchlist.ApplyTop(top);
                    break;
                case SavedMessage saved:
                    SettleScore(saved.Receipt, null);
                    break;
                case ErrorMessage error:
                    HandleError(error);
                    break;
                case BusyMessage:
                    _api.Budget.MarkBusy();
                    _connection.ScoreHandled();
                    break;
            }
        }

        private Task<GameMatch> RequestMatchAsync(
            string? queue,
            string? lobby,
            TicketOptions? options,
            CancellationToken cancellation)
        {
            var spec = new TicketSpec(queue, lobby, options);
            return _context.RunAsync(() => _tickets.PlayAsync(spec, cancellation));
        }

        private void HandleClock(ClockMessage message)
        {
            _tickets.ApplyClock(message);
            if (!message.IsOutage)
            {
                HandleRecovery(ResendJitterMs);
            }
        }

        private void HandleRecovery(int jitterMs)
        {
            if (_connection.Server != null)
            {
                _api.ReportRecovery(_connection.Server, jitterMs);
            }
        }

        private void Select(Selection selection)
        {
            _context.Post(() =>
            {
                if (selection != _watchlist.Selection)
                {
                    _watchlist.Selection = selection;
                    SendWatch();
                }
            });
        }

        private async Task<bool> SavedAsync(CancellationToken cancellation)
        {
            var count = _scores.Count;
            while (_scores.SavedCount < count && !IsStopped)
            {
                if (_scores.RejectedCount >= count)
                {
                    throw _scores.Rejection!;
                }

                cancellation.ThrowIfCancellationRequested();
                await _scoreSettled.WaitAsync(cancellation);
            }

            return _scores.SavedCount >= count;
        }

        private void HandleError(ErrorMessage message)
        {
            var error = new GamemeshException(message.Code, message.Detail)
            {
                Limit = message.Limit,
            };
            _messageRejected.Raise(error);
            if (message.Receipt != null)
            {
                SettleScore(message.Receipt, error);
            }
        }

        private void SettleScore(ScoreReceipt receipt, GamemeshException? error)
        {
            _connection.ScoreHandled();
            var mustResend = _scores.Settle(receipt, error);
            if (mustResend)
            {
                SendScore();
            }

            _scoreSettled.Notify();
        }

        private void Apply(SessionSnapshot session)
        {
            // After a reconnect, the new server may send an older version of the session.
            if (session.Version <= _version)
            {
                return;
            }

            var previousRegion = Region;
            _generation = session.Generation;
            _version = session.Version;
            Region = session.Region ?? previousRegion;
            if (session.HasEnded)
            {
                EndWithStatus(session);
                return;
            }

            _api.Servers.Discover(session.Url, Region);
            if (Region != previousRegion)
            {
                _moved.Raise(new SessionRelocation(previousRegion, Region, RecentPause()));
                _connection.SwitchToRegion();
            }
        }

        private TimeSpan RecentPause()
        {
            if (_disconnectedAtMs == null || Time.NowMs - _reconnectedAtMs >= RelocationWindowMs)
            {
                return TimeSpan.Zero;
            }

            return TimeSpan.FromMilliseconds(_reconnectedAtMs - _disconnectedAtMs.Value);
        }

        private void SendScore()
        {
            if (_scores.IsUnsaved && !IsStopped)
            {
                _outbox.Add("score", BuildScoreMessage);
            }
        }

        private string? BuildScoreMessage()
        {
            if (!_scores.IsUnsaved)
            {
                return null;
            }

            var message = _scores.BeginSend(isLast: IsStopped);
            return JsonWriter.Serialize(message);
        }

        private void SendWatch()
        {
            var selection = _watchlist.Selection;
            if (selection != null && !IsStopped)
            {
                _outbox.Add("watch", () => selection.Message, selection.Players);
            }
        }

        private void UpdateListWatch()
        {
            if (_tickets.List.UpdateWatch())
            {
                SendMatchWatch();
            }
        }

        private void SendMatchWatch()
        {
            if (!IsStopped)
            {
                _outbox.Add("watch_matches", BuildMatchWatch, _tickets.Opened.Ids.Count);
            }
        }

        private string BuildMatchWatch()
        {
            _tickets.List.PollIfNeeded();
            var message = new WatchMatchesMessage(_tickets.Opened.Ids, _tickets.List.IsWatched);
            return JsonWriter.Serialize(message);
        }

        private void EndWithStatus(SessionSnapshot session)
        {
            _isOver = true;
            End(session.IsExpired ? SessionEndReason.Expired : SessionEndReason.Exited);
        }

        private void End(SessionEndReason reason)
        {
            if (!IsStopped)
            {
                _ended.Set(reason);
            }

            Stop();
        }

        private void Stop()
        {
            SendScore();
            _stop.Cancel();
            _outbox.Flush();
            _connection.Close();
            _connectionChanged.Clear();
            _scoreSettled.Notify();
        }
    }
}

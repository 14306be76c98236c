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
    /// A match that the player is a member of. A new handler of any event except
    /// <see cref="Logged"/> first receives the event's current value. Writes are sent in call
    /// order. A write that you cancel, or that fails with <c>outcome_unknown</c>, may have been
    /// applied.
    /// </summary>
    public sealed class GameMatch
    {
        private const int MaxStateLength = 16 * 1024;
        private const int MaxMoveLength = 2 * 1024;
        private const int MaxSettingsLength = 1024;
        private const int RejoinDelayMs = 2_000;

        /// <summary>
        /// A move is retried for longer than other requests, because the player's turn outlasts an
        /// outage.
        /// </summary>
        private const int MoveTimeoutMs = 120_000;

        /// <summary>
        /// The first reports cover the default server timeout twice. Later reports back off.
        /// </summary>
        private const int FrequentReports = 15;
        private const int ReportIntervalMs = 2_000;
        private const int MaxReportIntervalMs = 30_000;

        private readonly Api _api;
        private readonly Platform _platform;
        private readonly string _userId;
        private readonly long? _ticketVersion;
        private readonly CancellationToken _stopped;
        private readonly Tickets _tickets;
        private readonly Event<MatchChange> _changed;
        private readonly Event<Roster> _rosterChanged;
        private readonly Event<string> _started;
        private readonly Event<string> _placing;
        private readonly Event<GameServer> _serverAssigned;
        private readonly Event<MatchEnd> _ended;
        private readonly Event<IReadOnlyList<string>> _rematchChanged;
        private readonly Alarm _rejoin = new();
        private readonly WriteQueue _writes;
        private readonly MatchLog _log;

        /// <summary>
        /// The game adds moves on its own thread. Locking this list also guards the state, so that
        /// no change has a move both in its state and among its pending moves.
        /// </summary>
        private readonly List<PendingMove> _pendingMoves = new();

        private MatchSnapshot _snapshot;
        private LobbySnapshot _lobby;
        private Task<GameMatch>? _rematch;
        private string _rosterKey = "";

        /// <summary>
        /// The state is tracked separately, because the response to a version conflict contains
        /// only the state.
        /// </summary>
        private MatchState _state = MatchState.None;

        /// <summary>
        /// Identifies the loop that repeats the report. Clearing it ends the loop.
        /// </summary>
        private object? _reporting;

        internal GameMatch(
            MatchSnapshot snapshot,
            long? ticketVersion,
            Api api,
            string userId,
            Tickets tickets,
            CancellationToken stopped)
        {
            _snapshot = snapshot;
            _lobby = snapshot.Lobby;
            _ticketVersion = ticketVersion;
            _api = api;
            _platform = api.Servers.Platform;
            Clock = new MatchClock(() => _platform.ClientContext.Post(() => tickets.Poll(this)));
            _userId = userId;
            _tickets = tickets;
            _stopped = stopped;
            _writes = new WriteQueue(_platform.ClientContext);

            var events = tickets.Joined.Dispatcher;
            _log = new MatchLog(snapshot, userId, api, events, stopped);
            _changed = new Event<MatchChange>(events) { BeforeLatest = _log.Deliver };
            _rosterChanged = new Event<Roster>(events);
            _started = new Event<string>(events);
            _placing = new Event<string>(events);
            _serverAssigned = new Event<GameServer>(events);
            _ended = new Event<MatchEnd>(events);
            _rematchChanged = new Event<IReadOnlyList<string>>(events);

            Apply(snapshot);
        }

        /// <summary>
        /// The state, the turn or the pending moves changed, or a member left. A handler that falls
        /// behind receives only the latest change.
        /// </summary>
        public event Action<MatchChange> Changed
        {
            add => _changed.Add(value);
            remove => _changed.Remove(value);
        }

        /// <summary>
        /// The rules logged an entry for this player. A handler gets every new entry once and in
        /// order, normally before <see cref="Changed"/> has its state. After a lost connection,
        /// entries can follow their state, and even <see cref="Ended"/>.
        /// </summary>
        public event Action<LogEntry> Logged
        {
            add => _log.Add(value);
            remove => _log.Remove(value);
        }

        /// <summary>
        /// A player joined, left, went away, came back or updated the lobby, or the lobby's start
        /// failed.
        /// </summary>
        public event Action<Roster> RosterChanged
        {
            add => _rosterChanged.Add(value);
            remove => _rosterChanged.Remove(value);
        }

        /// <summary>
        /// The match started in this region. A lobby raises the event after
        /// <see cref="StartAsync"/>.
        /// </summary>
        public event Action<string> Started
        {
            add => _started.Add(value);
            remove => _started.Remove(value);
        }

        /// <summary>
        /// The match is waiting for a game server. The value is <c>server</c>, or <c>capacity</c>
        /// if none is free yet.
        /// </summary>
        public event Action<string> Placing
        {
            add => _placing.Add(value);
            remove => _placing.Remove(value);
        }

        /// <summary>
        /// The game should connect to this game server. The event is raised again after a failover.
        /// </summary>
        public event Action<GameServer> ServerAssigned
        {
            add => _serverAssigned.Add(value);
            remove => _serverAssigned.Remove(value);
        }

        /// <summary>The match is over for this player.</summary>
        public event Action<MatchEnd> Ended
        {
            add => _ended.Add(value);
            remove => _ended.Remove(value);
        }

        /// <summary>
        /// After the end, other players have offered a rematch or withdrawn. The value lists the
        /// user IDs of those who are waiting, and is empty if all of them have withdrawn.
        /// </summary>
        public event Action<IReadOnlyList<string>> RematchChanged
        {
            add => _rematchChanged.Add(value);
            remove => _rematchChanged.Remove(value);
        }

        /// <summary>The match's ID.</summary>
        public string Id => _snapshot.Id;

        /// <summary>The name of the match's queue.</summary>
        public string Queue => _snapshot.Queue;

        /// <summary>
        /// True for an asynchronous match, which is never <see cref="GameSession.Match"/>.
        /// </summary>
        public bool IsAsync => _snapshot.IsAsync;

        /// <summary>The region that hosts the match.</summary>
        public string Region => _snapshot.Region;

        /// <summary>
        /// The code with which friends join a private match, such as <c>K7Q2-9XMA</c>.
        /// </summary>
        public string? Code => _snapshot.Code;

        /// <summary>In a rematch, which has no code, the ID of the previous match.</summary>
        public string? RematchOf => _snapshot.RematchOf;

        /// <summary>
        /// The user ID of a private match's longest-standing member who is not away. It is null if
        /// your backend created the lobby without a host.
        /// </summary>
        public string? Host => _snapshot.Host;

        /// <summary>The user IDs on each team, including those who left after the start.</summary>
        public IReadOnlyList<IReadOnlyList<string>> Teams => _snapshot.Teams;

        /// <summary>Everyone in <see cref="Teams"/>, with their profiles.</summary>
        public IReadOnlyList<MatchPlayer> Players => _lobby.ToPlayers(Teams);

        /// <summary>The lobby's settings, or null. They can be any JSON value.</summary>
        public string? SettingsJson => _lobby.SettingsJson;

        /// <summary>The user IDs of the members who left after the start.</summary>
        public IReadOnlyList<string> Left => _snapshot.Left;

        /// <summary>
        /// The user IDs of the members who have been disconnected for the queue's
        /// <c>away_seconds</c>. They keep their seats.
        /// </summary>
        public IReadOnlyList<string> Away => _snapshot.Away;

        /// <summary>
        /// The shared state, or this player's view of the rules' state. It is null at first, and
        /// with game servers.
        /// </summary>
        public string? StateJson => _state.Text;

        /// <summary>
        /// The JSON of this client's moves that the state does not include yet, in order. The state
        /// can change between two reads, so predict from a <see cref="MatchChange"/> instead.
        /// </summary>
        public IReadOnlyList<string> PendingMoves { get; private set; } = Array.Empty<string>();

        /// <summary>The user IDs of the members who must act, according to the rules.</summary>
        public IReadOnlyList<string> Turn => _snapshot.Report.Turn;

        /// <summary>The rules' latest summary of the match, or null.</summary>
        public string? SummaryJson => _snapshot.Report.SummaryJson;

        /// <summary>When the next timer of an asynchronous match is due, or null.</summary>
        public DateTimeOffset? DeadlineAt => _snapshot.DeadlineAt;

        /// <summary>True if the log has exceeded a limit, and lacks the later entries.</summary>
        public bool IsLogTruncated => _snapshot.IsLogTruncated;

        /// <summary>The match's phase.</summary>
        public MatchStatus Status => _snapshot.Status;

        /// <summary>
        /// The match time, which the rules know as <c>nowMs</c>. Use it for countdowns instead of
        /// the device's clock. It stands still during an outage and after the match ends, and a
        /// correction can move it backward. It is null in a lobby and in a match without rules.
        /// A client without a connection cannot learn of an outage, so stop or hide a countdown
        /// while it reconnects.
        /// </summary>
        public long? NowMs => Clock.NowMs();

        /// <summary>
        /// True while an outage or failing rules have stopped the match time. The player can still
        /// send moves.
        /// </summary>
        public bool IsPaused => Clock.IsPaused();

        internal MatchClock Clock { get; }
        internal bool IsPlaying => !_ended.HasValue;

        /// <summary>
        /// Replaces the shared state with the JSON that <paramref name="updater"/> returns, or
        /// skips the write if it returns null. If another member writes first, the updater runs
        /// again with the newer state, so it must have no side effects. It runs where the events
        /// run. An update is applied at most once.
        /// </summary>
        public Task UpdateAsync(
            Func<string?, string?> updater,
            CancellationToken cancellationToken = default)
        {
            Check.NotNull(updater, nameof(updater));
            return _writes.RunAsync(
                () => RunUpdaterAsync(updater, cancellationToken),
                cancellationToken);
        }

        /// <summary>
        /// Sends a move to the queue's rules, and completes once the state includes it. It is
        /// applied at most once. Until then, it is one of the <see cref="PendingMoves"/>.
        /// </summary>
        /// <exception cref="GamemeshException">
        /// The code is <c>illegal_move</c> if the rules rejected the move.
        /// </exception>
        public Task MoveAsync(string moveJson, CancellationToken cancellationToken = default)
        {
            var move = new PendingMove(Check.Json(moveJson, nameof(moveJson), MaxMoveLength));
            return QueueMoveAsync(move, cancellationToken);
        }

        /// <summary>
        /// Returns this player's log entries above a state version, up to the first one that
        /// <see cref="Logged"/> has yet to raise. To get every entry exactly once, add a handler
        /// and then call this method, in one callback on the context that runs the events. It also
        /// works after the end.
        /// </summary>
        public Task<IReadOnlyList<LogEntry>> ReadLogAsync(
            long after = 0,
            CancellationToken cancellationToken = default)
        {
            Check.That(after >= 0, nameof(after), "not be negative");
            var through = _log.DeliveredThrough;
            return _platform.ClientContext.RunAsync(() =>
            {
                ThrowIfRestored();
                return _log.ReadAsync(after, through, cancellationToken);
            });
        }

        /// <summary>Changes this player's readiness or profile, or the lobby's settings.</summary>
        /// <exception cref="GamemeshException">
        /// The code is <c>settings_changed</c> if the settings changed before <c>IsReady</c>
        /// arrived, and <c>lobby_closed</c> once the host has started the match.
        /// </exception>
        public Task UpdateLobbyAsync(
            LobbyUpdate update,
            CancellationToken cancellationToken = default)
        {
            Check.NotNull(update, nameof(update));
            var profile = Check.OptionalJson(
                update.ProfileJson,
                nameof(update.ProfileJson),
                TicketSpec.MaxProfileLength);
            var settings = Check.OptionalJson(
                update.SettingsJson,
                nameof(update.SettingsJson),
                MaxSettingsLength);

            // The player agreed to the settings as they are now, not after the queued writes.
            var agreed = _snapshot.SettingsVersion;
            var body = new LobbyRequest(_userId, update.IsReady, profile, settings, agreed);
            return _writes.RunAsync(
                () => SendAsync(
                    CallTo("PUT", "lobby", body with { Version = _snapshot.Version }),
                    cancellationToken),
                cancellationToken);
        }

        /// <summary>
        /// Sends 1 to 500 characters to the connected members, including this player, who receive
        /// them in <see cref="GameSession.ChatReceived"/>. It works in the lobby, during the match,
        /// and for five minutes after the end. Messages are sent in call order, and are never
        /// retried. In a rematch, call this method on the new match.
        /// </summary>
        /// <exception cref="GamemeshException">
        /// The code is <c>forbidden</c> if the queue lacks the <c>chat</c> setting, <c>rejected</c>
        /// if the <c>beforeChat</c> hook rejects the message, and <c>outcome_unknown</c> if the
        /// message may have been delivered.
        /// </exception>
        public Task ChatAsync(string text, CancellationToken cancellationToken = default)
        {
            Check.ChatText(text, nameof(text));
            var call = CallTo("POST", "chat", new ChatRequest(_userId, text));
            return _api.ChatQueue.RunAsync(
                () => _api.SendOnceAsync(call, cancellationToken),
                cancellationToken);
        }

        /// <summary>Starts a lobby's match. Only the host can call this method.</summary>
        public Task StartAsync(CancellationToken cancellationToken = default) =>
            WriteAsync("POST", "start", new StartMatchRequest(_userId), cancellationToken);

        /// <summary>
        /// Removes a member from the lobby, permanently. Only the host can call this method, before
        /// the start.
        /// </summary>
        public Task RemoveAsync(string userId, CancellationToken cancellationToken = default)
        {
            Check.UserId(userId, nameof(userId));
            var body = new RemoveRequest(userId, RemovedBy: _userId);
            return WriteAsync("POST", "leave", body, cancellationToken);
        }

        /// <summary>
        /// Lets new players take the free seats of a running shared-state match, or stops them from
        /// doing so.
        /// </summary>
        public Task SetBackfillAsync(bool isOpen, CancellationToken cancellationToken = default) =>
            WriteAsync("PUT", "backfill", new BackfillRequest(isOpen), cancellationToken);

        /// <summary>
        /// Leaves the match or the lobby. The match ends when its last member leaves.
        /// </summary>
        public Task LeaveAsync(CancellationToken cancellationToken = default)
        {
            var body = new LeaveRequest(_userId, _ticketVersion);
            return WriteAsync("POST", "leave", body, cancellationToken);
        }

        /// <summary>
        /// Ends the match for all members. The first call sets the result, and every call returns
        /// that result.
        /// </summary>
        public Task<string?> EndAsync(
            string? resultJson = null,
            CancellationToken cancellationToken = default)
        {
            var result = Check.Json(resultJson ?? "null", nameof(resultJson), MaxStateLength);
            return SendEndAsync(new EndMatchRequest(result), cancellationToken);
        }

        /// <summary>
        /// Reports that the connection to the game server of this epoch failed or was lost. The
        /// client repeats the report until the match fails over or you call
        /// <see cref="ReportConnected"/>. If no failover happens within 2 seconds,
        /// <see cref="ServerAssigned"/> is raised once more, so the game needs no retry loop.
        /// </summary>
        public void ReportUnreachable(long epoch) =>
            _platform.ClientContext.Post(() => HandleUnreachable(epoch));

        /// <summary>
        /// Stops the reports. Call this method when the game has connected to its game server.
        /// </summary>
        public void ReportConnected() => _platform.ClientContext.Post(StopReporting);

        /// <summary>
        /// Offers or accepts a rematch, and returns the new match without waiting for the others.
        /// That match starts when everyone who stayed until the end has accepted. In a live queue,
        /// its host can also start it 15 seconds after the first offer that still stands. To
        /// withdraw, leave it.
        /// </summary>
        public Task<GameMatch> RematchAsync(CancellationToken cancellationToken = default) =>
            _platform.ClientContext.RunAsync(() => RequestRematchAsync(cancellationToken));

        /// <summary>
        /// Stops following an asynchronous match. The player keeps their seat, and can open the
        /// match again. This method has no effect on a live match.
        /// </summary>
        public void Close() => _platform.ClientContext.Post(() => _tickets.Opened.Remove(this));

        /// <summary>Such a player needs a new object, because this one has raised Ended.</summary>
        internal bool HasRejoinedIn(MatchSnapshot snapshot) =>
            !IsPlaying
            && snapshot.Version > _snapshot.Version
            && snapshot.EndReasonFor(_userId) == null;

        internal void ApplyRematchOffer(IReadOnlyList<string> userIds)
        {
            var isNew = !userIds.SequenceEqual(_rematchChanged.Value ?? Array.Empty<string>());
            if (isNew && !userIds.Contains(_userId))
            {
                _rematchChanged.Set(userIds);
            }
        }

        /// <summary>Without authentication, only the query identifies the player.</summary>
        internal static Call ReadCall(string id, string userId) =>
            new("GET", $"/game/matches/{id}?user_id={Uri.EscapeDataString(userId)}");

        internal Task RefreshAsync() => SendAsync(ReadCall(Id, _userId), _stopped);

        /// <summary>
        /// Responses and feed messages can arrive in any order, so older data is ignored.
        /// </summary>
        internal void Apply(MatchSnapshot snapshot, double? requestedAtMs = null)
        {
            Clock.Apply(snapshot.Clock, requestedAtMs);
            _log.Apply(snapshot.Log);
            Apply(snapshot, snapshot.State);
            if (IsAsync)
            {
                ApplyRematchOffer(_snapshot.RematchAccepted);
            }
            else
            {
                _tickets.UpdateEntry(_snapshot with { Lobby = _lobby });
            }
        }

        private void Apply(MatchSnapshot snapshot, MatchState state)
        {
            lock (_pendingMoves)
            {
                if (snapshot.Version >= _snapshot.Version)
                {
                    _lobby = _lobby.Merge(snapshot.Lobby);
                    _snapshot = snapshot;
                }

                var isNewState = state.IsNewerThan(_state);
                if (isNewState)
                {
                    _state = state;
                }

                // No move can be applied once the match is over for this player.
                var isOver = EndReason() != null;
                var hasSettledMoves = RemoveMoves(
                    move => isOver || state.AppliedUpdateIds.Contains(move.UpdateId));
                if (IsPlaying)
                {
                    RaiseEvents(isChanged: isNewState || hasSettledMoves);
                }
            }
        }

        private void RaiseEvents(bool isChanged)
        {
            UpdateRoster();
            if (_snapshot.HasStarted && !_started.HasValue)
            {
                _started.Set(Region);
            }

            var last = _changed.Value;
            var isSame = last?.Left.SequenceEqual(Left) == true && last.Turn.SequenceEqual(Turn);
            if (isChanged || !isSame)
            {
                RaiseChange();
            }

            var reason = EndReason();
            if (reason == null)
            {
                UpdateServer();
            }
            else
            {
                Finish(reason.Value);
            }
        }

        private void RaiseChange() =>
            _changed.SetLatest(new MatchChange(StateJson, Left, Turn, PendingMoves));

        private void UpdateRoster()
        {
            var teams = Teams.Select(team => team.Except(Left).ToArray()).ToArray();
            var members = string.Join("\n", teams.Select(team => string.Join("\t", team)));
            var away = string.Join("\t", Away);
            var key = $"{members}\n{away}\n{Host}\n{SettingsJson}\n";
            if (_snapshot.StartError != null)
            {
                // The epoch distinguishes two starts that failed for the same reason.
                key += $"{_snapshot.StartError}\t{_snapshot.Epoch}";
            }

            var players = Players;
            if (key != _rosterKey || _rosterChanged.Value?.Players.SequenceEqual(players) != true)
            {
                _rosterKey = key;
                _rosterChanged.Set(
                    new Roster(teams, Away, Host, _snapshot.StartError, players, SettingsJson));
            }
        }

        private void UpdateServer()
        {
            var epoch = _snapshot.Epoch;
            if (Status != MatchStatus.Running || epoch != _serverAssigned.Value?.Epoch)
            {
                ForgetServer();
            }

            if (_snapshot.WaitingFor != _placing.Value)
            {
                _placing.Clear();
            }

            if (_snapshot.WaitingFor != null && !_placing.HasValue)
            {
                _placing.Set(_snapshot.WaitingFor);
            }
            else if (_snapshot.JoinToken != null && !_serverAssigned.HasValue)
            {
                var server = new GameServer(_snapshot.ServerJson, _snapshot.JoinToken, epoch);
                _serverAssigned.Set(server);
            }
        }

        private MatchEndReason? EndReason() => _snapshot.EndReasonFor(_userId);

        private void Finish(MatchEndReason reason)
        {
            Clock.Stop();
            ForgetServer();
            _placing.Clear();
            if (_tickets.Joined.Value == this)
            {
                _tickets.Joined.Clear();
            }

            _ended.Set(new MatchEnd(reason, _snapshot.ResultJson));
        }

        private void ForgetServer()
        {
            _serverAssigned.Clear();
            _rejoin.Clear();
            StopReporting();
        }

        private void HandleUnreachable(long epoch)
        {
            var server = _serverAssigned.Value;
            if (server == null || server.Epoch != epoch)
            {
                return;
            }

            if (_reporting == null)
            {
                RepeatReport(epoch);
            }

            if (!_rejoin.IsSet)
            {
                _rejoin.Set(RejoinDelayMs, () => Rejoin(server));
            }
        }

        private void Rejoin(GameServer server)
        {
            if (!_stopped.IsCancellationRequested)
            {
                _serverAssigned.Raise(server);
            }
        }

        private async void RepeatReport(long epoch)
        {
            var loop = new object();
            _reporting = loop;

            for (var count = 0; _reporting == loop && !_stopped.IsCancellationRequested; count++)
            {
                using var deadline = CancellationTokenSource.CreateLinkedTokenSource(_stopped);
                deadline.CancelAfter(Platform.AttemptTimeoutMs);
                var report = CallTo("POST", "unreachable", new UnreachableRequest(epoch, _userId));
                await Time.SettleAsync(SendAsync(report, deadline.Token));

                var lateReports = Math.Max(0, count - FrequentReports);
                var delayMs = Time.BackoffMs(lateReports, ReportIntervalMs, MaxReportIntervalMs);
                await Time.SleepAsync(delayMs, _stopped);
            }
        }

        private Task<GameMatch> RequestRematchAsync(CancellationToken cancellation)
        {
            if (_rematch == null || _rematch.IsCompleted)
            {
                // After a restart, a player who withdraws has only the lobby, so it stands in for
                // the ended match.
                var matchId = _snapshot.HasStarted ? Id : RematchOf ?? Id;
                var spec = new TicketSpec(null, null, null) { RematchOf = matchId };
                _rematch = _tickets.PlayAsync(spec, cancellation);
            }

            return _rematch;
        }

        private void StopReporting() => _reporting = null;

        private async Task<string?> SendEndAsync(
            EndMatchRequest body,
            CancellationToken cancellation)
        {
            await WriteAsync("POST", "end", body, cancellation).ConfigureAwait(false);
            return _snapshot.ResultJson;
        }

        private Task WriteAsync(
            string method,
            string action,
            IJsonWritable body,
            CancellationToken cancellation)
        {
            var call = CallTo(method, action, body);
            return _writes.RunAsync(() => SendAsync(call, cancellation), cancellation);
        }

        private async Task QueueMoveAsync(PendingMove move, CancellationToken cancellation)
        {
            Task write;
            lock (_pendingMoves)
            {
                write = _writes.RunAsync(() => RunMoveAsync(move, cancellation), cancellation);
                if (IsPlaying)
                {
                    _pendingMoves.Add(move);
                    PublishMoves();
                    RaiseChange();
                }
            }

            try
            {
                await write.ConfigureAwait(false);
            }
            finally
            {
                lock (_pendingMoves)
                {
                    if (RemoveMoves(pending => pending == move))
                    {
                        RaiseChange();
                    }
                }
            }
        }

        /// <summary>Returns whether any move was removed.</summary>
        private bool RemoveMoves(Predicate<PendingMove> isSettled)
        {
            var hasRemoved = _pendingMoves.RemoveAll(isSettled) > 0;
            if (hasRemoved)
            {
                PublishMoves();
            }

            return hasRemoved;
        }

        private void PublishMoves() =>
            PendingMoves = _pendingMoves.ConvertAll(item => item.Move.ToString()).AsReadOnly();

        private async Task RunMoveAsync(PendingMove move, CancellationToken cancellation)
        {
            var conflict = await SendMoveAsync(move, cancellation);
            if (conflict != null)
            {
                // A conflict means only that this client's state was very old. The response has
                // updated it.
                conflict = await SendMoveAsync(move, cancellation);
            }

            if (conflict != null)
            {
                throw conflict;
            }
        }

        private Task<GamemeshException?> SendMoveAsync(
            PendingMove pending,
            CancellationToken cancellation)
        {
            var move = pending.Move;
            var body = new MoveRequest(move, _userId, _state.Version ?? 0, pending.RenewUpdateId());
            var call = CallTo("POST", "moves", body);
            call.Move = new MoveMessage(move, Id, body.StateVersion, body.UpdateId);
            return WriteOnceAsync(call, cancellation, GetMoveTimeoutMs);
        }

        private int GetMoveTimeoutMs() =>
            _stopped.IsCancellationRequested ? RetryBudget.RetryTimeoutMs : MoveTimeoutMs;

        private async Task RunUpdaterAsync(
            Func<string?, string?> updater,
            CancellationToken cancellation)
        {
            var deadlineMs = Time.NowMs + RetryBudget.RetryTimeoutMs;
            while (true)
            {
                var known = _state;
                var next = await _platform.GameContext
                    .RunAsync(() => Task.FromResult(updater(known.Text)))
                    .OrCanceled(cancellation);
                if (next == null)
                {
                    return;
                }

                var state = Check.Json(next, "state", MaxStateLength);
                var body = new UpdateStateRequest(state, known.Version ?? 0, Guid.NewGuid());
                var conflict = await WriteOnceAsync(CallTo("PUT", "state", body), cancellation);
                if (conflict == null)
                {
                    return;
                }

                if (Time.NowMs > deadlineMs)
                {
                    throw conflict;
                }
            }
        }

        /// <summary>
        /// Retries the write until its outcome is known. Returns the conflict if another write was
        /// applied first.
        /// </summary>
        private async Task<GamemeshException?> WriteOnceAsync(
            Call call,
            CancellationToken cancellation,
            Func<int>? timeoutMs = null)
        {
            ThrowIfRestored();
            var write = new PendingWrite(_api, call);
            var requestedAtMs = Time.NowMs;
            try
            {
                var response = await write.RunAsync(timeoutMs, cancellation);

                // The response to a move on the socket omits a match that the socket has already
                // delivered.
                if (response.Exists)
                {
                    Apply(new MatchSnapshot(response), requestedAtMs);
                }

                return null;
            }
            catch (GamemeshException error)
            {
                var isConflict = error.Code is "version_conflict" or "version_too_old";
                if (isConflict)
                {
                    Apply(_snapshot, error.Problem.State);
                }

                if (write.MayHaveBeenApplied(error))
                {
                    throw error.ToOutcomeUnknown();
                }

                if (isConflict)
                {
                    return error;
                }

                throw;
            }
        }

        private Call CallTo(string method, string action, IJsonWritable body) =>
            new Call(method, $"/game/matches/{Id}/{action}", body);

        private async Task SendAsync(Call call, CancellationToken cancellation)
        {
            ThrowIfRestored();
            var requestedAtMs = Time.NowMs;
            var response = await _api.SendTrackedAsync(call, cancellation);
            Apply(new MatchSnapshot(response), requestedAtMs);
        }

        /// <summary>
        /// A match normally outlives its session, but its writes must not build on a state that a
        /// restore has undone.
        /// </summary>
        private void ThrowIfRestored()
        {
            if (_api.WasRestored)
            {
                throw new GamemeshException(
                    "session_ended",
                    "The cluster was restored. Call StartAsync again.");
            }
        }
    }
}

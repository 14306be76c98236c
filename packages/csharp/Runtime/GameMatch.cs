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
    /// A match that the player is a member of. A new handler of any event first receives the event's current value. Writes
    /// are sent in call order. A write that you cancel, or that fails with <c>outcome_unknown</c>, may have been applied.
    /// </summary>
    public sealed class GameMatch
    {
        private const int MaxStateLength = 16 * 1024, MaxMoveLength = 2 * 1024, MaxQueuedWrites = 100;
        private const int RejoinDelayMs = 2_000;
        /// <summary>The first reports cover the default server timeout twice. Later reports back off.</summary>
        private const int FrequentReports = 15, ReportIntervalMs = 2_000, MaxReportIntervalMs = 30_000;

        private readonly Api _api;
        private readonly Platform _platform;
        private readonly string _userId;
        private readonly long _ticketVersion;
        private readonly CancellationToken _stopped;
        private readonly Event<GameMatch> _sessionMatch;
        private readonly Event<MatchChange> _changed;
        private readonly Event<Roster> _rosterChanged;
        private readonly Event<string> _started, _placing;
        private readonly Event<GameServer> _serverAssigned;
        private readonly Event<MatchEnd> _ended;
        private readonly Alarm _rejoin = new();
        /// <summary>
        /// The state is tracked separately, because the response to a version conflict contains only the state.
        /// </summary>
        private Json _snapshot, _state = Json.Null;
        private string _rosterKey = "";
        private Task _lastWrite = Task.CompletedTask;
        private int _queuedWrites;
        /// <summary>Identifies the loop that repeats the report. Clearing it ends the loop.</summary>
        private object? _reporting;

        internal GameMatch(Json ticket, Api api, string userId, Event<GameMatch> sessionMatch, CancellationToken stopped)
        {
            var events = sessionMatch.Dispatcher;
            (_api, _platform, _userId, _sessionMatch, _stopped) = (api, api.Servers.Platform, userId, sessionMatch, stopped);
            (_changed, _rosterChanged, _started) = (new(events), new(events), new(events));
            (_placing, _serverAssigned, _ended) = (new(events), new(events), new(events));
            (_snapshot, _ticketVersion) = (ticket["match"], ticket["version"].Long);
            Apply(_snapshot);
        }

        /// <summary>The state changed, or a member left. A handler that falls behind receives only the latest state.</summary>
        public event Action<MatchChange> Changed { add => _changed.Add(value); remove => _changed.Remove(value); }
        /// <summary>A player joined or left, or the lobby's start failed.</summary>
        public event Action<Roster> RosterChanged { add => _rosterChanged.Add(value); remove => _rosterChanged.Remove(value); }
        /// <summary>The match started in this region. A lobby raises the event after <see cref="StartAsync"/>.</summary>
        public event Action<string> Started { add => _started.Add(value); remove => _started.Remove(value); }
        /// <summary>
        /// The match is waiting for a game server. The value is <c>server</c>, or <c>capacity</c> if none is free yet.
        /// </summary>
        public event Action<string> Placing { add => _placing.Add(value); remove => _placing.Remove(value); }
        /// <summary>The game should connect to this game server. The event is raised again after a failover.</summary>
        public event Action<GameServer> ServerAssigned
        {
            add => _serverAssigned.Add(value);
            remove => _serverAssigned.Remove(value);
        }
        /// <summary>The match is over for this player.</summary>
        public event Action<MatchEnd> Ended { add => _ended.Add(value); remove => _ended.Remove(value); }

        /// <summary>The match's ID.</summary>
        public string Id => _snapshot["match_id"].String ?? "";
        /// <summary>The name of the match's queue.</summary>
        public string Queue => _snapshot["queue"].String ?? "";
        /// <summary>The region that hosts the match.</summary>
        public string Region => _snapshot["region"].String ?? "";
        /// <summary>The code with which friends join a private match, such as <c>K7Q2-9XMA</c>.</summary>
        public string? Code => _snapshot["code"].String;
        /// <summary>The user ID of the longest-standing member of a private match.</summary>
        public string? Host => _snapshot["host"].String;
        /// <summary>The user IDs on each team, including those who left after the start.</summary>
        public IReadOnlyList<IReadOnlyList<string>> Teams => _snapshot["teams"].Items.Select(team => team.Strings).ToArray();
        /// <summary>The user IDs of the members who left after the start.</summary>
        public IReadOnlyList<string> Left => _snapshot["left"].Strings;
        /// <summary>
        /// The shared state, or this player's view of the rules' state. It is null at first, and with game servers.
        /// </summary>
        public string? StateJson => _state["state"].Text;
        /// <summary>The match's phase.</summary>
        public MatchStatus Status => _snapshot["status"].String switch
        {
            "lobby" => MatchStatus.Lobby,
            "placing" => MatchStatus.Placing,
            "ended" => MatchStatus.Ended,
            _ => MatchStatus.Running,
        };

        internal bool IsPlaying => !_ended.HasValue;

        /// <summary>
        /// Replaces the shared state with the JSON that <paramref name="updater"/> returns, or skips the write if it returns
        /// null. If another member writes first, the updater runs again with the newer state, so it must have no side
        /// effects. It runs where the events run. An update is applied at most once.
        /// </summary>
        public Task UpdateAsync(Func<string?, string?> updater, CancellationToken cancellationToken = default) => updater == null
            ? throw new ArgumentNullException(nameof(updater))
            : Enqueue(() => RunUpdaterAsync(updater, cancellationToken), cancellationToken);

        /// <summary>
        /// Sends a move to the queue's rules, and completes once the state includes it. It is applied at most once.
        /// </summary>
        /// <exception cref="GamemeshException">The code is <c>illegal_move</c> if the rules rejected the move.</exception>
        public Task MoveAsync(string moveJson, CancellationToken cancellationToken = default)
        {
            var move = Check.Json(moveJson, nameof(moveJson), MaxMoveLength);
            Task<GamemeshException?> Send() =>
                WriteOnceAsync("POST", "moves", _state, cancellationToken, ("move", move), ("user_id", _userId));
            return Enqueue(async () =>
            {
                // A conflict means only that this client's state was very old. The response has updated it.
                if (await Send() != null && await Send() is { } conflict) throw conflict;
            }, cancellationToken);
        }

        /// <summary>Starts a lobby's match. Only the host can call this method.</summary>
        public Task StartAsync(CancellationToken cancellationToken = default) =>
            WriteAsync("POST", "start", cancellationToken, ("user_id", _userId));

        /// <summary>Removes a member from the lobby, permanently. Only the host can call this method, before the start.</summary>
        public Task RemoveAsync(string userId, CancellationToken cancellationToken = default)
        {
            Check.UserId(userId, nameof(userId));
            return WriteAsync("POST", "leave", cancellationToken, ("user_id", userId), ("removed_by", _userId));
        }

        /// <summary>Lets new players take the free seats of a running shared-state match, or stops them from doing so.</summary>
        public Task SetBackfillAsync(bool isOpen, CancellationToken cancellationToken = default) =>
            WriteAsync("PUT", "backfill", cancellationToken, ("open", isOpen));

        /// <summary>Leaves the match or the lobby. The match ends when its last member leaves.</summary>
        public Task LeaveAsync(CancellationToken cancellationToken = default) =>
            WriteAsync("POST", "leave", cancellationToken, ("user_id", _userId), ("ticket_version", _ticketVersion));

        /// <summary>Ends the match for all members. The first call sets the result, and every call returns that result.</summary>
        public Task<string?> EndAsync(string? resultJson = null, CancellationToken cancellationToken = default)
        {
            var result = Check.Json(resultJson ?? "null", nameof(resultJson), MaxStateLength);
            return ResultAfter(WriteAsync("POST", "end", cancellationToken, ("result", result)));

            async Task<string?> ResultAfter(Task write)
            {
                await write.ConfigureAwait(false);
                return _snapshot["result"].Text;
            }
        }

        /// <summary>
        /// Reports that the connection to the game server of this epoch failed or was lost. The client repeats the report
        /// until the match fails over or you call <see cref="ReportConnected"/>. If no failover happens within 2 seconds,
        /// <see cref="ServerAssigned"/> is raised once more, so the game needs no retry loop.
        /// </summary>
        public void ReportUnreachable(long epoch) => _platform.ClientContext.Post(() =>
        {
            if (_serverAssigned.Value is not { } server || server.Epoch != epoch) return;
            if (_reporting == null) RepeatReport(epoch);
            if (_rejoin.IsSet) return;
            _rejoin.Set(RejoinDelayMs, () => { if (!_stopped.IsCancellationRequested) _serverAssigned.Raise(server); });
        });

        /// <summary>Stops the reports. Call this method when the game has connected to its game server.</summary>
        public void ReportConnected() => _platform.ClientContext.Post(() => _reporting = null);

        internal async Task RefreshAsync() => Apply(await _api.SendAsync(new("GET", $"/game/matches/{Id}"), _stopped));

        /// <summary>Responses and feed messages can arrive in any order, so older data is ignored.</summary>
        internal void Apply(Json next, Json? state = null)
        {
            static long VersionOf(Json json) => json["state_version"].Exists ? json["state_version"].Long : -1;
            var isNewState = VersionOf(state ??= next) > VersionOf(_state);
            if (isNewState) _state = state;
            if (next["version"].Long >= _snapshot["version"].Long) _snapshot = next;
            if (_ended.HasValue) return;
            ApplyRoster();
            if (_snapshot["started_at"].Exists && !_started.HasValue) _started.Set(Region);
            if (isNewState || _changed.Value?.Left.SequenceEqual(Left) != true) _changed.SetLatest(new(StateJson, Left));
            var (reason, epoch, waitingFor) = (EndReason(), _snapshot["epoch"].Long, _snapshot["waiting_for"].String);
            if (reason != null || Status != MatchStatus.Running || epoch != _serverAssigned.Value?.Epoch) ForgetServer();
            if (reason != null || waitingFor != _placing.Value) _placing.Clear();
            if (reason != null && _sessionMatch.Value == this) _sessionMatch.Clear();
            if (reason != null) _ended.Set(new(reason.Value, _snapshot["result"].Text));
            else if (waitingFor != null && !_placing.HasValue) _placing.Set(waitingFor);
            else if (_snapshot["join_token"].String is { } joinToken && !_serverAssigned.HasValue)
                _serverAssigned.Set(new(_snapshot["server"].Text, joinToken, epoch));
        }

        private void ApplyRoster()
        {
            var (teams, startError) = (Teams.Select(team => team.Except(Left).ToArray()).ToArray(), _snapshot["start_error"].String);
            // The epoch distinguishes two starts that failed for the same reason.
            var key = string.Join("\n", teams.Select(team => string.Join("\t", team))
                .Concat(new[] { Host, startError, startError == null ? null : _snapshot["epoch"].Text }));
            if (key != _rosterKey) _rosterChanged.Set(new(teams, Host, startError));
            _rosterKey = key;
        }

        private MatchEndReason? EndReason() => _snapshot["end_reason"].String switch
        {
            _ when _snapshot["removed"].IsTrue => MatchEndReason.Removed,
            // A player who left a lobby is in neither list.
            _ when Left.Contains(_userId) || !Teams.Any(team => team.Contains(_userId)) => MatchEndReason.Left,
            null => null,
            "expired" => MatchEndReason.Expired,
            "server_lost" => MatchEndReason.ServerLost,
            _ => MatchEndReason.Finished,
        };

        private void ForgetServer()
        {
            _serverAssigned.Clear();
            _rejoin.Clear();
            _reporting = null;
        }

        private async void RepeatReport(long epoch)
        {
            var loop = _reporting = new object();
            for (var count = 0; _reporting == loop && !_stopped.IsCancellationRequested; count++)
            {
                using var deadline = CancellationTokenSource.CreateLinkedTokenSource(_stopped);
                deadline.CancelAfter(Platform.AttemptTimeoutMs);
                var report = CallTo("POST", "unreachable", ("epoch", epoch), ("user_id", _userId));
                await Time.SettleAsync(SendAsync(report, deadline.Token));
                var delayMs = Time.BackoffMs(Math.Max(0, count - FrequentReports), ReportIntervalMs, MaxReportIntervalMs);
                await Time.SleepAsync(delayMs, _stopped);
            }
        }

        /// <summary>Runs this client's writes one at a time, so that they do not conflict with each other.</summary>
        private Task Enqueue(Func<Task> write, CancellationToken cancellation) => _platform.ClientContext.RunAsync(() =>
        {
            if (_queuedWrites >= MaxQueuedWrites)
                throw new GamemeshException("rate_limited", $"{MaxQueuedWrites} writes are already pending. Wait for them to finish.");
            _queuedWrites++;
            var result = RunAfterAsync(_lastWrite);
            _lastWrite = result;
            return result.OrCanceled(cancellation);

            async Task<bool> RunAfterAsync(Task previous)
            {
                await Task.WhenAny(previous);
                try { await write(); }
                finally { _queuedWrites--; }
                return true;
            }
        });

        private Task WriteAsync(
            string method, string action, CancellationToken cancellation, params (string, object?)[] fields) =>
            Enqueue(() => SendAsync(CallTo(method, action, fields), cancellation), cancellation);

        private async Task RunUpdaterAsync(Func<string?, string?> updater, CancellationToken cancellation)
        {
            for (var deadlineMs = Time.NowMs + RetryBudget.RetryTimeoutMs; ;)
            {
                var known = _state;
                var next = await _platform.GameContext.RunAsync(() => Task.FromResult(updater(known["state"].Text))).OrCanceled(cancellation);
                if (next == null) return;
                var state = Check.Json(next, "state", MaxStateLength);
                if (await WriteOnceAsync("PUT", "state", known, cancellation, ("state", state)) is not { } conflict) return;
                if (Time.NowMs > deadlineMs) throw conflict;
            }
        }

        /// <summary>
        /// Retries the write until its outcome is known. Returns the conflict if another write was applied first.
        /// </summary>
        private async Task<GamemeshException?> WriteOnceAsync(
            string method, string action, Json known, CancellationToken cancellation, params (string, object?)[] fields)
        {
            var call = CallTo(method, action,
                fields.Append(("state_version", known["state_version"].Long)).Append(("update_id", Guid.NewGuid().ToString())).ToArray());
            try { await SendAsync(call, cancellation); }
            catch (GamemeshException error)
            {
                var isConflict = error.Code is "version_conflict" or "version_too_old";
                if (isConflict) Apply(_snapshot, error.Problem);
                // After a retry, only these errors guarantee that no earlier copy was applied.
                if (error.IsTemporary || (call.SentTo.Count > 1 && error.Code is not ("version_conflict" or "match_ended" or "forbidden")))
                    throw new GamemeshException("outcome_unknown", $"The write may have been applied. {error.Message}", error);
                if (isConflict) return error;
                throw;
            }
            return null;
        }

        private Call CallTo(string method, string action, params (string, object?)[] fields) =>
            new(method, $"/game/matches/{Id}/{action}", Json.Write(fields));

        private async Task SendAsync(Call call, CancellationToken cancellation) =>
            Apply(await _api.SendAsync(call, cancellation));
    }
}

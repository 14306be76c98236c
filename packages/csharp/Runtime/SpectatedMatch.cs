#nullable enable
using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;
using Gamemesh.Internal;

namespace Gamemesh
{
    /// <summary>
    /// A match that this client watches. A new event handler first receives the current value.
    /// </summary>
    public sealed class SpectatedMatch : IDisposable
    {
        /// <summary>Jitter shortens each interval by up to half.</summary>
        private const int PollIntervalMs = 1_200;

        private readonly Api _api;
        private readonly Dispatcher _events;
        private readonly Event<string?> _changed;
        private readonly Event<MatchEnd> _ended;
        private readonly Event<GamemeshException> _failed;
        private readonly CancellationTokenSource _stopped = new();

        /// <summary>Every poll has a reading, so the clock never has to request one.</summary>
        private readonly MatchClock _clock = new(() => { });

        private volatile MatchSnapshot _snapshot;
        private volatile string? _stateJson;

        private SpectatedMatch(Api api, Json response)
        {
            _api = api;
            _events = new Dispatcher(api.Servers.Platform.GameContext);
            _changed = new Event<string?>(_events);
            _ended = new Event<MatchEnd>(_events);
            _failed = new Event<GamemeshException>(_events);
            _snapshot = new MatchSnapshot(response);

            Apply(response);
            _ = PollAsync();
        }

        /// <summary>
        /// The state, the status, the players or the settings may have changed. The argument is
        /// <see cref="StateJson"/>. It is also raised on recovery from <see cref="Failed"/>.
        /// </summary>
        public event Action<string?> Changed
        {
            add => _changed.Add(value);
            remove => _changed.Remove(value);
        }

        /// <summary>The match is over, and polling has stopped.</summary>
        public event Action<MatchEnd> Ended
        {
            add => _ended.Add(value);
            remove => _ended.Remove(value);
        }

        /// <summary>
        /// The match cannot be shown for now, for example because <c>spectate</c> failed. Polling
        /// continues.
        /// </summary>
        public event Action<GamemeshException> Failed
        {
            add => _failed.Add(value);
            remove => _failed.Remove(value);
        }

        /// <inheritdoc cref="GameMatch.Id"/>
        public string Id => _snapshot.Id;

        /// <inheritdoc cref="GameMatch.Queue"/>
        public string Queue => _snapshot.Queue;

        /// <inheritdoc cref="GameMatch.Status"/>
        public MatchStatus Status => _snapshot.Status;

        /// <summary>What the rules' <c>spectate</c> returned. It is null in a lobby.</summary>
        public string? StateJson => _stateJson;

        /// <inheritdoc cref="GameMatch.Players"/>
        public IReadOnlyList<MatchPlayer> Players
        {
            get
            {
                var snapshot = _snapshot;
                return snapshot.Lobby.ToPlayers(snapshot.Teams);
            }
        }

        /// <inheritdoc cref="GameMatch.SettingsJson"/>
        public string? SettingsJson => _snapshot.Lobby.SettingsJson;

        /// <inheritdoc cref="GameMatch.Left"/>
        public IReadOnlyList<string> Left => _snapshot.Left;

        /// <inheritdoc cref="GameMatch.Away"/>
        public IReadOnlyList<string> Away => _snapshot.Away;

        /// <inheritdoc cref="GameMatch.NowMs"/>
        public long? NowMs => _clock.NowMs();

        /// <inheritdoc cref="GameMatch.IsPaused"/>
        public bool IsPaused => _clock.IsPaused();

        /// <summary>Stops watching, and discards the events that have not run yet.</summary>
        public void Dispose()
        {
            _events.Mute();
            _api.Servers.Platform.ClientContext.Post(Stop);
        }

        internal static async Task<SpectatedMatch> OpenAsync(
            Servers servers,
            string matchId,
            CancellationToken cancellation)
        {
            var api = new Api(servers, new RetryBudget(), () => servers.Ranked());
            return new SpectatedMatch(api, await api.SendAsync(Poll(matchId), cancellation));
        }

        private static Call Poll(string matchId) => new("GET", $"/game/matches/{matchId}/public");

        private async Task PollAsync()
        {
            var stopped = _stopped.Token;
            var failures = 0;

            while (true)
            {
                await Time.SleepAsync(Time.BackoffMs(failures, PollIntervalMs), stopped);
                try
                {
                    stopped.ThrowIfCancellationRequested();
                    var requestedAtMs = Time.NowMs;
                    Apply(await _api.SendAsync(Poll(Id), stopped), requestedAtMs);
                    failures = 0;
                }
                catch (GamemeshException error)
                {
                    if (error.Code != _failed.Value?.Code)
                    {
                        _failed.Set(error);
                    }

                    failures++;
                    await Time.SleepAsync(error.RetryAfter.TotalMilliseconds, stopped);
                }
                catch (OperationCanceledException)
                {
                    return;
                }
            }
        }

        private void Apply(Json response, double? requestedAtMs = null)
        {
            // After a failover, the new server can be behind the previous one.
            var next = new MatchSnapshot(response);
            if (next.Version < _snapshot.Version)
            {
                return;
            }

            _clock.Apply(next.Clock, requestedAtMs);
            var isRepeat = next.Version == _snapshot.Version && next.EndReason == null;
            if (isRepeat && _changed.HasValue && !_failed.HasValue)
            {
                return;
            }

            // An ended match has no state if spectate failed.
            _stateJson = response.Has("state") ? next.State.Text : _stateJson;
            _snapshot = next;
            _failed.Clear();
            _changed.Set(_stateJson);

            if (next.EndReason is { } reason)
            {
                Stop();
                _ended.Set(new MatchEnd(reason, next.ResultJson));
            }
        }

        private void Stop()
        {
            _stopped.Cancel();
            _clock.Stop();
        }
    }
}

#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;

namespace Gamemesh.Internal
{
    /// <summary>The player's matches. The list is kept current only while it has a handler.</summary>
    internal sealed class MatchList
    {
        private const int MaxEndedMatches = 20;

        /// <summary>A poll finds the changes whose summaries were lost between servers.</summary>
        private const int PollMs = 300_000;
        private const int FirstRetryMs = 5_000;

        /// <summary>All players of a failed server reconnect at once.</summary>
        private const int ReconnectJitterMs = 2_000;

        private readonly Api _api;
        private readonly string _userId;
        private readonly CancellationToken _stopped;
        private readonly Alarm _poll = new();

        /// <summary>The matches that are over for the player are in the order of display.</summary>
        private List<Row> _rows = new();

        private int _failures;
        private bool _isPolling;

        /// <summary>True if the list may lack changes that the socket did not deliver.</summary>
        private bool _needsPoll;

        public MatchList(Api api, string userId, Dispatcher events, CancellationToken stopped)
        {
            _api = api;
            _userId = userId;
            _stopped = stopped;
            Changed = new Event<IReadOnlyList<MatchEntry>>(events);
            stopped.Register(_poll.Clear);
        }

        /// <summary>It has a value once the first response has arrived.</summary>
        public Event<IReadOnlyList<MatchEntry>> Changed { get; }

        public bool IsWatched { get; private set; }

        /// <summary>Returns true if the first handler was added, or the last one removed.</summary>
        public bool UpdateWatch()
        {
            if (IsWatched == Changed.HasHandlers)
            {
                return false;
            }

            IsWatched = !IsWatched;
            _needsPoll = IsWatched;
            _failures = 0;
            _rows.Clear();
            _poll.Clear();
            Changed.Clear();
            return true;
        }

        public bool Contains(string id) => _rows.Exists(row => row.Id == id);

        public void HandleReconnect() => _needsPoll = IsWatched;

        /// <summary>
        /// Call this method when the watch is sent. After an earlier poll, a change could fall
        /// between the two.
        /// </summary>
        public void PollIfNeeded()
        {
            if (_needsPoll && !_isPolling)
            {
                _poll.Set(Changed.HasValue ? Time.Random() * ReconnectJitterMs : 0, Poll);
            }
        }

        public async Task<IReadOnlyList<MatchEntry>> FetchAsync(CancellationToken cancellation)
        {
            var requestedAtMs = Time.NowMs;
            var call = new Call("GET", $"/game/players/{Uri.EscapeDataString(_userId)}/matches");
            var response = await _api.SendAsync(call, cancellation);
            var entries = response["matches"].Items.Select(ReadEntry).ToList();
            if (!IsWatched)
            {
                return entries.AsReadOnly();
            }

            // The response can lack what has arrived since the request.
            var previous = _rows;
            _rows = entries.ConvertAll(
                entry => new Row(entry.Id, entry.Snapshot.Version, entry, requestedAtMs));
            foreach (var row in Enumerable.Reverse(previous))
            {
                if (row.SeenAtMs >= requestedAtMs || entries.Exists(entry => entry.Id == row.Id))
                {
                    Merge(row);
                }
            }

            return Publish();
        }

        public void ApplySummary(SummaryMessage message)
        {
            var entry = message.Entry.Exists ? ReadEntry(message.Entry) : null;
            Apply(new Row(message.MatchId, message.Version, entry, Time.NowMs));
        }

        /// <summary>A live match sends no summaries, so its entry comes from the ticket.</summary>
        public void ApplyLiveMatch(MatchSnapshot match, long ticketNumber)
        {
            if (IsWatched)
            {
                var entry = new MatchEntry(match, _userId, ticketNumber);
                var isListed = entry.IsOpen || (match.HasStarted && match.HasPlayer(_userId));
                Apply(new Row(match.Id, match.Version, isListed ? entry : null, Time.NowMs));
            }
        }

        private MatchEntry ReadEntry(Json json) =>
            new(new MatchSnapshot(json), _userId, json["ticket_number"].AsLong());

        private void Apply(Row row)
        {
            if (IsWatched && Merge(row) && Changed.HasValue)
            {
                Publish();
            }
        }

        /// <summary>Returns false if the list already has this version, or a later one.</summary>
        private bool Merge(Row row)
        {
            var index = _rows.FindIndex(known => known.Id == row.Id);
            if (index < 0)
            {
                _rows.Insert(0, row);
            }
            else if (_rows[index].Version >= row.Version)
            {
                return false;
            }
            else if (_rows[index].Entry?.IsOpen == false)
            {
                _rows[index] = row;
            }
            else
            {
                _rows.RemoveAt(index);
                _rows.Insert(0, row);
            }

            return true;
        }

        private IReadOnlyList<MatchEntry> Publish()
        {
            var entries = _rows.Select(row => row.Entry).OfType<MatchEntry>().ToList();
            var list = entries
                .Where(entry => entry.IsOpen)
                .OrderByDescending(entry => entry.IsMyTurn)
                .ThenBy(entry => entry.DeadlineAt ?? DateTimeOffset.MaxValue)
                .ThenByDescending(entry => entry.TicketNumber)
                .Concat(entries.Where(entry => !entry.IsOpen).Take(MaxEndedMatches))
                .ToList()
                .AsReadOnly();

            var last = Changed.Value;
            var isSame = last?.Count == list.Count
                && list.Select((entry, index) => entry.IsSameAs(last[index])).All(same => same);
            if (!isSame)
            {
                Changed.SetLatest(list);
            }

            return list;
        }

        private async void Poll()
        {
            _isPolling = true;
            _needsPoll = false;
            var hasSucceeded = await TryFetchAsync();
            _isPolling = false;
            _failures = hasSucceeded ? 0 : _failures + 1;
            if (!IsWatched || _stopped.IsCancellationRequested)
            {
                return;
            }

            var delayMs = hasSucceeded
                ? PollMs * (0.9 + Time.Random() / 5)
                : Time.BackoffMs(_failures - 1, FirstRetryMs, PollMs);
            _poll.Set(delayMs, Poll);

            // The client may have reconnected during the request.
            PollIfNeeded();
        }

        private async Task<bool> TryFetchAsync()
        {
            // The game is waiting for the first list, so that attempt is free, like any call's.
            var isFree = !Changed.HasValue && _failures == 0;
            if (!isFree && !_api.Budget.TrySpendOnPoll())
            {
                return false;
            }

            var fetch = FetchAsync(_stopped);
            await Time.SettleAsync(fetch);
            return fetch.Status == TaskStatus.RanToCompletion;
        }

        /// <summary>
        /// A row without an entry keeps a late summary from restoring a match that was removed.
        /// </summary>
        private sealed record Row(string Id, long Version, MatchEntry? Entry, double SeenAtMs);
    }
}

#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;

namespace Gamemesh.Internal
{
    /// <summary>
    /// Delivers each entry of a match's log once, in order and without gaps, although the ranges
    /// that arrive can overlap, be late or be lost.
    /// </summary>
    internal sealed class MatchLog
    {
        private readonly Api _api;
        private readonly string _path;
        private readonly Dispatcher _events;
        private readonly CancellationToken _stopped;

        /// <summary>Guards the handlers, the undelivered entries and the cursor.</summary>
        private readonly object _lock = new();
        private readonly List<Action<LogEntry>> _handlers = new();

        /// <summary>
        /// The entries that wait for the game's context. The size limit of a log bounds them.
        /// </summary>
        private readonly List<LogEntry> _undelivered = new();

        /// <summary>The state version through which the client has every entry.</summary>
        private long _cursor;

        /// <summary>
        /// The entries beyond a gap. Without them, a fast match would open a new gap during each
        /// fetch.
        /// </summary>
        private LogRange? _ahead;

        private bool _isEmpty = true;
        private bool _isFetching;

        public MatchLog(
            MatchSnapshot first,
            string userId,
            Api api,
            Dispatcher events,
            CancellationToken stopped)
        {
            _cursor = first.Log.Through;
            _path = $"/game/matches/{first.Id}/log?user_id={Uri.EscapeDataString(userId)}";
            _api = api;
            _events = events;
            _stopped = stopped;
        }

        /// <summary>
        /// The state version above which a handler gets every entry. An entry cannot pass it while
        /// the game's code is running, so a handler and a read that start together do not overlap.
        /// </summary>
        public long DeliveredThrough
        {
            get
            {
                lock (_lock)
                {
                    return _undelivered.Count == 0 ? _cursor : _undelivered[0].StateVersion - 1;
                }
            }
        }

        public void Add(Action<LogEntry>? handler)
        {
            lock (_lock)
            {
                if (handler != null)
                {
                    _handlers.Add(handler);
                }
            }
        }

        public void Remove(Action<LogEntry>? handler)
        {
            lock (_lock)
            {
                _handlers.Remove(handler!);
                if (_handlers.Count == 0)
                {
                    _undelivered.Clear();
                }
            }
        }

        public void Apply(LogRange range)
        {
            _isEmpty &= range.IsLogEmpty;
            if (!TryAdvance(range))
            {
                _ahead = _ahead?.Merge(range) ?? range;
            }

            if (_ahead != null && TryAdvance(_ahead))
            {
                _ahead = null;
            }

            if (_ahead != null && !_isFetching)
            {
                FetchGap();
            }
        }

        /// <summary>Call this method only on the game's context.</summary>
        public void Deliver()
        {
            LogEntry[] entries;
            Action<LogEntry>[] handlers;
            lock (_lock)
            {
                entries = _undelivered.ToArray();
                handlers = _handlers.ToArray();
                _undelivered.Clear();
            }

            foreach (var entry in entries)
            {
                foreach (var handler in handlers.Where(IsSubscribed))
                {
                    _events.Run(() => handler(entry));
                }
            }
        }

        public async Task<IReadOnlyList<LogEntry>> ReadAsync(
            long after,
            long through,
            CancellationToken cancellation)
        {
            var entries = new List<LogEntry>();
            while (after < through && !_isEmpty)
            {
                var page = await _api.Budget.RetryAsync(
                    deadlineMs => FetchPageAsync(after, deadlineMs, cancellation),
                    cancellation);
                entries.AddRange(page.Entries.Where(entry => entry.StateVersion <= through));
                after = page.Through;
            }

            return entries;
        }

        /// <summary>Returns false if a handler needs the entries before the range first.</summary>
        private bool TryAdvance(LogRange range)
        {
            lock (_lock)
            {
                if (_handlers.Count > 0)
                {
                    if (range.After > _cursor)
                    {
                        return false;
                    }

                    var isPosted = _undelivered.Count > 0;
                    _undelivered.AddRange(range.EntriesAbove(_cursor));
                    if (!isPosted && _undelivered.Count > 0)
                    {
                        _events.Post(Deliver);
                    }
                }

                _cursor = Math.Max(_cursor, range.Through);
                return true;
            }
        }

        private bool IsSubscribed(Action<LogEntry> handler)
        {
            lock (_lock)
            {
                return _handlers.Contains(handler);
            }
        }

        private async void FetchGap()
        {
            _isFetching = true;
            var failures = 0;
            while (_ahead != null && !_stopped.IsCancellationRequested)
            {
                var isAllowed = failures == 0 || _api.Budget.TrySpendOnOptional();
                if (isAllowed && await TryFetchNextPageAsync())
                {
                    failures = 0;
                }
                else
                {
                    await Time.SleepAsync(Time.BackoffMs(failures++), _stopped);
                }
            }

            _isFetching = false;
        }

        private async Task<bool> TryFetchNextPageAsync()
        {
            try
            {
                var deadlineMs = Time.NowMs + RetryBudget.RetryTimeoutMs;
                Apply(await FetchPageAsync(_cursor, deadlineMs, _stopped));
                return true;
            }
            catch (GamemeshException error) when (!error.IsTemporary)
            {
                // Only the match's next update opens the gap again.
                _ahead = null;
                return false;
            }
            catch (Exception error) when (error is GamemeshException or OperationCanceledException)
            {
                return false;
            }
        }

        /// <summary>Call this method only if the match has a later state version.</summary>
        private async Task<LogRange> FetchPageAsync(
            long after,
            double deadlineMs,
            CancellationToken cancellation)
        {
            var call = new Call("GET", $"{_path}&after={after}");
            var response = await _api.SendRoundAsync(call, cancellation, deadlineMs);
            var page = LogRange.FromPage(response, after);
            if (page.Through <= after)
            {
                throw new GamemeshException("unreachable", "The server's log is out of date.");
            }

            return page;
        }
    }
}

#nullable enable
using System;
using System.Collections.Generic;

namespace Gamemesh.Internal
{
    /// <summary>
    /// Keeps the latest score until it is saved, and stamps it. The highest stamp wins in the store, so stamps follow the
    /// server's clock, not the device's, and a resend keeps its stamp.
    /// </summary>
    internal sealed class Scores
    {
        /// <summary>If the device's two clocks disagree by more than this, it has slept or its clock was changed.</summary>
        private const int MaxDriftMs = 1_000;
        private const int MaxScoresInFlight = 1_000;

        /// <summary>The stamps and numbers of the scores in flight, oldest first.</summary>
        private readonly List<(long Stamp, long Count)> _sent = new();
        /// <summary>The latest score, until the server responds to it. It is stamped when it is first sent.</summary>
        private long? _pending;
        private long _stamp, _highestStamp;
        /// <summary>The latest metadata. It is attached to every score until the server responds to one of them.</summary>
        private (Json Value, long Count)? _metadata;
        private (long ServerMs, double MonotonicMs, double WallMs)? _clock;

        /// <summary>The number of scores that the game has set.</summary>
        public long Count { get; private set; }
        public long SavedCount { get; private set; }
        public (long Count, GamemeshException? Error) Rejection { get; private set; }
        public bool IsUnsaved => _pending != null;
        /// <summary>True if a score has been sent and has no response yet. A score in the outbox does not count.</summary>
        public bool IsInFlight => IsUnsaved && _sent.Count > 0;

        public void Set(long score, Json? metadata)
        {
            (_pending, _stamp) = (score, 0);
            Count++;
            if (metadata != null) _metadata = (metadata, Count);
        }

        /// <summary>The last message before a disconnect omits an unknown stamp, so that the server sets it.</summary>
        public string? Message(bool isLast = false)
        {
            if (_pending == null) return null;
            if (_stamp == 0) _stamp = NextStamp();
            _sent.RemoveAll(sent => sent.Stamp == _stamp);
            _sent.Add((_stamp, Count));
            if (_sent.Count > MaxScoresInFlight) _sent.RemoveAt(0);
            var write = isLast && _stamp == 0 ? (long?)null : _stamp;
            return Json.Write(("type", "score"), ("score", _pending), ("write", write), ("metadata", _metadata?.Value));
        }

        /// <summary>Handles the response to a score. Returns true if the unsaved score must be sent again.</summary>
        public bool Settle(Json response, GamemeshException? error)
        {
            var write = response["write"].Long;
            if (response["time"].Exists) _clock = (response["time"].Long, Time.NowMs, Time.WallMs);
            _highestStamp = Math.Max(_highestStamp, response["superseded_by"].Long);
            var count = _sent.Find(sent => sent.Stamp == write).Count;
            _sent.RemoveAll(sent => sent.Stamp <= write);
            if (response["resend"].IsTrue && _stamp == write)
            {
                _stamp = 0;
                return true;
            }
            if (response["resend"].IsTrue || count == 0) return false;
            if (error != null) Rejection = (count, error);
            else SavedCount = Math.Max(SavedCount, count);
            if (count == Count) _pending = null;
            if (count >= _metadata?.Count) _metadata = null;
            return false;
        }

        /// <summary>Returns 0 if the server's time is unknown. The server responds to that stamp with its time.</summary>
        private long NextStamp()
        {
            if (_clock is not var (serverMs, monotonicMs, wallMs)) return 0;
            var elapsedMs = Time.NowMs - monotonicMs;
            if (Math.Abs(Time.WallMs - wallMs - elapsedMs) > MaxDriftMs) return 0;
            return _highestStamp = Math.Max(_highestStamp + 1, serverMs + (long)Math.Ceiling(elapsedMs));
        }
    }
}

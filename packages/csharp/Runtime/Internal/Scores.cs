#nullable enable
using System;
using System.Collections.Generic;

namespace Gamemesh.Internal
{
    /// <summary>
    /// Keeps the latest score until it is saved, and stamps it. The highest stamp wins in the
    /// store, so stamps follow the server's clock, not the device's, and a resend keeps its stamp.
    /// </summary>
    internal sealed class Scores
    {
        /// <summary>
        /// If the device's two clocks disagree by more than this, it has slept or its clock was
        /// changed.
        /// </summary>
        private const int MaxDriftMs = 1_000;

        private const int MaxScoresInFlight = 1_000;

        /// <summary>
        /// The stamp while the server's time is unknown. The server responds to it with its time.
        /// </summary>
        private const long NoStamp = 0;

        /// <summary>The stamps and numbers of the scores in flight, oldest first.</summary>
        private readonly List<SentScore> _sent = new();

        /// <summary>
        /// The latest score, until the server responds to it. It is stamped when it is first sent.
        /// </summary>
        private long? _pending;

        private long _stamp;
        private long _highestStamp;

        /// <summary>
        /// The latest metadata. It is attached to every score until the server responds to one of
        /// them.
        /// </summary>
        private Json? _metadata;

        /// <summary>The value of <see cref="Count"/> when the metadata was set.</summary>
        private long _metadataCount;

        private ClockSample? _clock;

        /// <summary>The number of scores that the game has set.</summary>
        public long Count { get; private set; }

        public long SavedCount { get; private set; }
        public long RejectedCount { get; private set; }
        public GamemeshException? Rejection { get; private set; }
        public bool IsUnsaved => _pending != null;

        /// <summary>
        /// True if a score has been sent and has no response yet. A score in the outbox does not
        /// count.
        /// </summary>
        public bool IsInFlight => IsUnsaved && _sent.Count > 0;

        public void Set(long score, Json? metadata)
        {
            _pending = score;
            _stamp = NoStamp;
            Count++;
            if (metadata != null)
            {
                _metadata = metadata;
                _metadataCount = Count;
            }
        }

        /// <summary>
        /// Records that the unsaved score is in flight, and returns its message. The last message
        /// before a disconnect omits an unknown stamp, so that the server sets it.
        /// </summary>
        public ScoreMessage BeginSend(bool isLast = false)
        {
            if (_stamp == NoStamp)
            {
                _stamp = NextStamp();
            }

            _sent.RemoveAll(sent => sent.Stamp == _stamp);
            _sent.Add(new SentScore(_stamp, Count));
            if (_sent.Count > MaxScoresInFlight)
            {
                _sent.RemoveAt(0);
            }

            var stamp = isLast && _stamp == NoStamp ? (long?)null : _stamp;
            return new ScoreMessage(_pending!.Value, stamp, _metadata);
        }

        /// <summary>
        /// Handles the response to a score. Returns true if the unsaved score must be sent again.
        /// </summary>
        public bool Settle(ScoreReceipt receipt, GamemeshException? error)
        {
            if (receipt.ServerTimeMs != null)
            {
                _clock = new ClockSample(receipt.ServerTimeMs.Value, Time.NowMs, Time.WallMs);
            }

            _highestStamp = Math.Max(_highestStamp, receipt.SupersededBy);
            var settled = _sent.Find(sent => sent.Stamp == receipt.Stamp);
            _sent.RemoveAll(sent => sent.Stamp <= receipt.Stamp);

            if (receipt.MustResend && receipt.Stamp == _stamp)
            {
                _stamp = NoStamp;
                return true;
            }

            if (!receipt.MustResend && settled != null)
            {
                RecordOutcome(settled.Count, error);
            }

            return false;
        }

        private void RecordOutcome(long count, GamemeshException? error)
        {
            if (error == null)
            {
                SavedCount = Math.Max(SavedCount, count);
            }
            else
            {
                RejectedCount = count;
                Rejection = error;
            }

            if (count == Count)
            {
                _pending = null;
            }

            if (count >= _metadataCount)
            {
                _metadata = null;
            }
        }

        private long NextStamp()
        {
            if (_clock == null)
            {
                return NoStamp;
            }

            var elapsedMs = Time.NowMs - _clock.MonotonicMs;
            var driftMs = Time.WallMs - _clock.WallMs - elapsedMs;
            if (Math.Abs(driftMs) > MaxDriftMs)
            {
                return NoStamp;
            }

            var serverNowMs = _clock.ServerMs + (long)Math.Ceiling(elapsedMs);
            _highestStamp = Math.Max(_highestStamp + 1, serverNowMs);
            return _highestStamp;
        }

        private sealed record SentScore(long Stamp, long Count);

        /// <summary>The server's time, and the device's two clocks when it arrived.</summary>
        private sealed record ClockSample(long ServerMs, double MonotonicMs, double WallMs);
    }
}

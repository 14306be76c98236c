#nullable enable
using System;

namespace Gamemesh.Internal
{
    /// <summary>
    /// Estimates match time from the last reading and the device's monotonic clock. The game reads
    /// it from any thread.
    /// </summary>
    internal sealed class MatchClock
    {
        /// <summary>
        /// A response that took longer may have spent that time on its way back, so the age of its
        /// reading is unknown.
        /// </summary>
        private const int MaxRoundTripMs = 1_000;

        /// <summary>
        /// A reading that is behind by less than this was only delayed. Adopting it would make a
        /// countdown flicker.
        /// </summary>
        private const int MaxJitterMs = 250;

        private const int MaxDriftMs = 1_000;

        /// <summary>
        /// A shorter pause can be only the difference between two servers' clocks.
        /// </summary>
        private const int MinPauseMs = 1_000;

        private readonly object _lock = new();
        private readonly Action _requestReading;
        private ClockReading? _last;
        private double _receivedAtMs;
        private double? _stoppedAtMs;
        private double _wallOffsetMs = WallOffsetMs;

        public MatchClock(Action requestReading)
        {
            _requestReading = requestReading;
        }

        private static double WallOffsetMs => Time.WallMs - Time.NowMs;

        public long? NowMs()
        {
            lock (_lock)
            {
                if (_last != null && _stoppedAtMs == null)
                {
                    DetectSleep();
                }

                return Estimate(_stoppedAtMs ?? Time.NowMs);
            }
        }

        /// <summary>
        /// <c>requestedAtMs</c> is the time of the HTTP request. Socket messages have none, because
        /// they arrive in order.
        /// </summary>
        public void Apply(ClockReading? reading, double? requestedAtMs = null)
        {
            lock (_lock)
            {
                if (reading == null || _stoppedAtMs != null)
                {
                    return;
                }

                var atMs = Time.NowMs;
                var wasOvertaken = _receivedAtMs > requestedAtMs;
                if (_last != null && (wasOvertaken || atMs - requestedAtMs > MaxRoundTripMs))
                {
                    return;
                }

                var estimateMs = Estimate(atMs) ?? reading.NowMs;
                var isJitter = (estimateMs - reading.NowMs) is > 0 and < MaxJitterMs;
                _last = isJitter ? reading with { NowMs = estimateMs } : reading;
                _receivedAtMs = atMs;
            }
        }

        public bool IsPaused()
        {
            lock (_lock)
            {
                return _stoppedAtMs == null
                    && _last is { ResumesInMs: >= MinPauseMs }
                    && Time.NowMs < _receivedAtMs + _last.ResumesInMs;
            }
        }

        public void Stop()
        {
            lock (_lock)
            {
                _stoppedAtMs ??= Time.NowMs;
            }
        }

        private long? Estimate(double atMs)
        {
            if (_last == null)
            {
                return null;
            }

            return _last.NowMs + (long)Math.Max(0, atMs - _receivedAtMs - _last.ResumesInMs);
        }

        /// <summary>
        /// The monotonic clock can stand still during sleep. Only a server can distinguish that
        /// from a changed wall clock.
        /// </summary>
        private void DetectSleep()
        {
            if (Math.Abs(WallOffsetMs - _wallOffsetMs) > MaxDriftMs)
            {
                _wallOffsetMs = WallOffsetMs;
                _requestReading();
            }
        }
    }
}

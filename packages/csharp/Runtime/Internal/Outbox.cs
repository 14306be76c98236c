#nullable enable
using System;
using System.Collections.Generic;
using System.Text;

namespace Gamemesh.Internal
{
    /// <summary>
    /// Throttles messages to stay within the server's rate limit. Only the latest message of each type is sent.
    /// </summary>
    internal sealed class Outbox
    {
        /// <summary>The client uses 20 of the player's 50 rate limit units per second, with a burst of 25.</summary>
        private const int MsPerUnit = 50, BurstMs = 25 * MsPerUnit;
        private const int MinMsPerMessage = 100, PlayersPerUnit = 5, BytesPerUnit = 1024;

        private readonly Connection _connection;
        private readonly Dictionary<string, (Func<string?> Build, int Players)> _queuedByType = new();
        private readonly Alarm _flush = new();
        private double _refilledAtMs, _nextFlushMs;

        public Outbox(Connection connection) => _connection = connection;

        /// <summary><c>build</c> runs when it is time to send. <c>players</c> is the number of players to be read.</summary>
        public void Add(string type, Func<string?> build, int players = 0)
        {
            _queuedByType[type] = (build, players);
            if (!_flush.IsSet) _flush.Set(_nextFlushMs - Time.NowMs, Flush);
        }

        /// <summary>Without a connection, the messages are dropped. The session sends them again when it reconnects.</summary>
        public void Flush()
        {
            _flush.Clear();
            _refilledAtMs = Math.Max(_refilledAtMs, _nextFlushMs = Time.NowMs);
            foreach (var (build, players) in _queuedByType.Values)
            {
                if (build() is not { } message || !_connection.Send(message)) continue;
                var units = 1 + Encoding.UTF8.GetByteCount(message) / BytesPerUnit
                    + (players + PlayersPerUnit - 1) / PlayersPerUnit;
                _refilledAtMs += units * MsPerUnit;
                _nextFlushMs += MinMsPerMessage;
            }
            _queuedByType.Clear();
            _nextFlushMs = Math.Max(_nextFlushMs, _refilledAtMs - BurstMs);
        }
    }
}

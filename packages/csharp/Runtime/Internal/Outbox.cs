#nullable enable
using System;
using System.Collections.Generic;
using System.Text;

namespace Gamemesh.Internal
{
    /// <summary>
    /// Throttles messages to stay within the server's rate limit. Only the latest message of each
    /// type is sent.
    /// </summary>
    internal sealed class Outbox
    {
        /// <summary>
        /// The client uses 20 of the player's 50 rate limit units per second, with a burst of 25.
        /// </summary>
        private const int MsPerUnit = 50;
        private const int BurstMs = 25 * MsPerUnit;
        private const int MinMsPerMessage = 100;
        private const int RowsPerUnit = 5;
        private const int BytesPerUnit = 1024;

        private readonly Connection _connection;
        private readonly Dictionary<string, Entry> _queuedByType = new();
        private readonly Alarm _flush = new();
        private double _refilledAtMs;
        private double _nextFlushMs;

        public Outbox(Connection connection)
        {
            _connection = connection;
        }

        /// <summary>
        /// <c>build</c> runs when it is time to send. <c>rows</c> is the number of players or
        /// matches to be read.
        /// </summary>
        public void Add(string type, Func<string?> build, int rows = 0)
        {
            _queuedByType[type] = new Entry(build, rows);
            if (!_flush.IsSet)
            {
                _flush.Set(_nextFlushMs - Time.NowMs, Flush);
            }
        }

        /// <summary>
        /// Without a connection, the messages are dropped. The session sends them again when it
        /// reconnects.
        /// </summary>
        public void Flush()
        {
            _flush.Clear();
            _nextFlushMs = Time.NowMs;
            _refilledAtMs = Math.Max(_refilledAtMs, _nextFlushMs);

            foreach (var entry in _queuedByType.Values)
            {
                var message = entry.Build();
                if (message == null || !_connection.HasSocket)
                {
                    continue;
                }

                _connection.Send(message);
                _refilledAtMs += CountUnits(message, entry.Rows) * MsPerUnit;
                _nextFlushMs += MinMsPerMessage;
            }

            _queuedByType.Clear();
            _nextFlushMs = Math.Max(_nextFlushMs, _refilledAtMs - BurstMs);
        }

        private static int CountUnits(string message, int rows)
        {
            var sizeUnits = Encoding.UTF8.GetByteCount(message) / BytesPerUnit;
            var rowUnits = (rows + RowsPerUnit - 1) / RowsPerUnit;
            return 1 + sizeUnits + rowUnits;
        }

        private sealed record Entry(Func<string?> Build, int Rows);
    }
}

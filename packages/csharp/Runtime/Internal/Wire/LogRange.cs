#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;

namespace Gamemesh.Internal
{
    /// <summary>
    /// All of this player's log entries whose state version is above <c>After</c>, up to and
    /// including <c>Through</c>.
    /// </summary>
    internal sealed record LogRange(long After, long Through, IReadOnlyList<LogEntry> Entries)
    {
        /// <summary>True if the match had logged nothing at all.</summary>
        public bool IsLogEmpty { get; private init; }

        /// <summary>A match without a log has logged nothing up to its state version.</summary>
        public static LogRange FromMatch(Json json) =>
            json["log"].Exists
                ? FromPage(json["log"], json["log"]["after"].AsLong())
                : new LogRange(0, json["state_version"].AsLong(), Array.Empty<LogEntry>())
                {
                    IsLogEmpty = true,
                };

        public static LogRange FromPage(Json json, long after) =>
            new(after, json["through"].AsLong(), json["entries"].Items.Select(ReadEntry).ToArray());

        public IEnumerable<LogEntry> EntriesAbove(long stateVersion) =>
            Entries.Where(entry => entry.StateVersion > stateVersion);

        /// <summary>Returns the later range, extended by this one if the two have no gap.</summary>
        public LogRange Merge(LogRange next)
        {
            if (next.Through <= Through)
            {
                return this;
            }

            if (next.After > Through)
            {
                return next;
            }

            var entries = Entries.Concat(next.EntriesAbove(Through)).ToArray();
            return new LogRange(After, next.Through, entries);
        }

        private static LogEntry ReadEntry(Json json) =>
            new(json["data"].Text, json["state_version"].AsLong(), (long)json["now_ms"].AsDouble());
    }
}

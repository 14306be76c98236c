#nullable enable

namespace Gamemesh.Internal
{
    internal enum TicketStatus
    {
        None,
        Waiting,
        Matched,
        TimedOut,
        Rejected,
        Canceled,
    }

    /// <summary>A ticket, from an HTTP response or the live feed.</summary>
    internal sealed record TicketSnapshot
    {
        /// <summary>The player has no ticket yet.</summary>
        public static readonly TicketSnapshot None = new(Json.Null);

        public TicketSnapshot(Json json)
        {
            Number = json["number"].AsLong();
            Version = json["version"].AsLong();
            Queue = json["queue"].AsString();
            Pool = json["pool"].AsString() ?? "";
            PartySize = json["party_size"].AsLong();
            IsFromBackend = json["from_backend"].IsTrue;
            Status = ParseStatus(json["status"].AsString(), hasMatch: json["match"].Exists);
            Reason = json["reason"].AsString();
            Match = json["match"].Exists ? new MatchSnapshot(json["match"]) : null;
        }

        public long Number { get; }
        public long Version { get; }
        public string? Queue { get; }
        public string Pool { get; }
        public long PartySize { get; }
        public bool IsFromBackend { get; }
        public TicketStatus Status { get; }
        public string? Reason { get; }
        public MatchSnapshot? Match { get; init; }

        private long MatchVersion => Match?.Version ?? 0;

        public bool IsOlderThan(TicketSnapshot other) =>
            Version == other.Version ? MatchVersion < other.MatchVersion : Version < other.Version;

        /// <summary>A status from a newer server is never final.</summary>
        private static TicketStatus ParseStatus(string? status, bool hasMatch) => status switch
        {
            null => TicketStatus.None,
            "matched" => TicketStatus.Matched,
            "timed_out" => TicketStatus.TimedOut,
            "rejected" => TicketStatus.Rejected,
            "canceled" => TicketStatus.Canceled,
            _ => hasMatch ? TicketStatus.Matched : TicketStatus.Waiting,
        };
    }
}

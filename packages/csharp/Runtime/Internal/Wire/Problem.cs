#nullable enable

namespace Gamemesh.Internal
{
    /// <summary>The body of an HTTP error response.</summary>
    internal sealed class Problem
    {
        /// <summary>The error has no problem document.</summary>
        public static readonly Problem None = new(Json.Null);

        public Problem(Json json)
        {
            Code = json["code"].AsString();
            Detail = json["detail"].AsString();
            Limit = json["limit"].AsString();
            RequestId = json["request_id"].AsString();
            Text = json.Text;
            Ticket = json["ticket"].IsObject ? new TicketSnapshot(json["ticket"]) : null;
            State = new MatchState(json);
        }

        public string? Code { get; }
        public string? Detail { get; }
        public string? Limit { get; }
        public string? RequestId { get; }

        /// <summary>The whole document.</summary>
        public string? Text { get; }

        /// <summary>The player's ticket, if the request conflicted with it.</summary>
        public TicketSnapshot? Ticket { get; }

        /// <summary>The match's state, after a version conflict.</summary>
        public MatchState State { get; }
    }
}

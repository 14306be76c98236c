#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;

namespace Gamemesh.Internal
{
    /// <summary>A message of the live feed.</summary>
    internal abstract record ServerMessage
    {
        /// <summary>Returns null if the text is not JSON.</summary>
        public static ServerMessage? Parse(string text)
        {
            var json = JsonParser.Parse(text);
            if (json == null)
            {
                return null;
            }

            return json["type"].AsString() switch
            {
                "session" => new SessionMessage(new SessionSnapshot(json)),
                "ticket" => new TicketMessage(new TicketSnapshot(json)),
                "match" => new MatchMessage(new MatchSnapshot(json["match"])),
                "state" => new StateMessage(
                    json["match_id"].AsString() ?? "",
                    json["version"].AsLong(),
                    new MatchState(json),
                    new MatchReport(json),
                    LogRange.FromMatch(json),
                    ClockReading.Read(json)),
                "match_summary" => new SummaryMessage(
                    json["match_id"].AsString() ?? "",
                    json["version"].AsLong(),
                    json["match"]),
                "move_applied" => ReadMoveResponse(json, error: null),
                "move_failed" => ReadMoveResponse(json, ReadMoveError(json)),
                "clock" => new ClockMessage(
                    json["match_id"].AsString() ?? "",
                    ClockReading.Read(json),
                    json["outage"].IsTrue),
                "chat" => new ChatDelivery(ReadChat(json)),
                "players" => new PlayersMessage(
                    json["players"].Items.Select(ReadPlayer).ToArray(),
                    json["removed"].AsStrings()),
                "top" => new TopMessage(json["ids"].AsStrings()),
                "saved" => new SavedMessage(new ScoreReceipt(json)),
                "error" => new ErrorMessage(
                    json["write"].Exists ? new ScoreReceipt(json) : null,
                    json["code"].AsString() ?? "",
                    json["detail"].AsString() ?? "",
                    json["limit"].AsString()),
                "queued" => new QueuedMessage(),
                "busy" => new BusyMessage(),
                "large_message" => new LargeMessageNotice(),
                _ => new OtherMessage(),
            };
        }

        private static MoveResponse ReadMoveResponse(Json json, GamemeshException? error) =>
            new(json["update_id"].AsString() ?? "", json["match"], error);

        private static GamemeshException ReadMoveError(Json json)
        {
            var problem = new Problem(json["problem"]);
            var status = (int)json["problem"]["status"].AsLong();
            var retryAfter = TimeSpan.FromSeconds((int)json["retry_after"].AsLong());
            return new GamemeshException(problem.Detail ?? "", problem, status, retryAfter);
        }

        private static ChatMessage ReadChat(Json json) => new(
            json["match_id"].AsString() ?? "",
            json["user_id"].AsString() ?? "",
            json["text"].AsString() ?? "");

        private static PlayerScore ReadPlayer(Json json)
        {
            var userId = json["id"].AsString() ?? "";
            return new PlayerScore(userId, json["score"].AsLong(), json["metadata"].Text);
        }
    }

    internal sealed record SessionMessage(SessionSnapshot Session) : ServerMessage;

    internal sealed record TicketMessage(TicketSnapshot Ticket) : ServerMessage;

    internal sealed record MatchMessage(MatchSnapshot Match) : ServerMessage;

    /// <summary><c>Entry</c> is a JSON null if the match has left the player's list.</summary>
    internal sealed record SummaryMessage(string MatchId, long Version, Json Entry) : ServerMessage;

    /// <summary>Only these fields differ from the last match that the socket delivered.</summary>
    internal sealed record StateMessage(
        string MatchId,
        long Version,
        MatchState State,
        MatchReport Report,
        LogRange Log,
        ClockReading? Clock) : ServerMessage;

    /// <summary>
    /// <c>Match</c> is a JSON null if the socket has already delivered the move's state.
    /// </summary>
    internal sealed record MoveResponse(string UpdateId, Json Match, GamemeshException? Error)
        : ServerMessage;

    internal sealed record ClockMessage(string MatchId, ClockReading? Reading, bool IsOutage)
        : ServerMessage;

    internal sealed record ChatDelivery(ChatMessage Message) : ServerMessage;

    internal sealed record PlayersMessage(
        IReadOnlyList<PlayerScore> Players,
        IReadOnlyList<string> Removed) : ServerMessage;

    internal sealed record TopMessage(IReadOnlyList<string> UserIds) : ServerMessage;

    internal sealed record SavedMessage(ScoreReceipt Receipt) : ServerMessage;

    /// <summary>The server rejected a message. Only a score has a receipt.</summary>
    internal sealed record ErrorMessage(
        ScoreReceipt? Receipt,
        string Code,
        string Detail,
        string? Limit) : ServerMessage;

    /// <summary>The socket is waiting for the server to admit it.</summary>
    internal sealed record QueuedMessage : ServerMessage;

    /// <summary>The server works, but it or the store is overloaded.</summary>
    internal sealed record BusyMessage : ServerMessage;

    /// <summary>The next message is large, so it may take seconds to arrive.</summary>
    internal sealed record LargeMessageNotice : ServerMessage;

    /// <summary>A pong or an unknown message. It shows only that the socket works.</summary>
    internal sealed record OtherMessage : ServerMessage;
}

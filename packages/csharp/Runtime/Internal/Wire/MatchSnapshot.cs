#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;

namespace Gamemesh.Internal
{
    /// <summary>A match as this player sees it, from an HTTP response or the live feed.</summary>
    internal sealed record MatchSnapshot
    {
        public MatchSnapshot(Json json)
        {
            Id = json["match_id"].AsString() ?? "";
            Version = json["version"].AsLong();
            Queue = json["queue"].AsString() ?? "";
            IsAsync = json["async"].IsTrue;
            Region = json["region"].AsString() ?? "";
            Code = json["code"].AsString();
            Host = json["host"].AsString();
            HasStarted = json["started_at"].Exists;
            StartError = json["start_error"].AsString();
            Epoch = json["epoch"].AsLong();
            WaitingFor = json["waiting_for"].AsString();
            ServerJson = json["server"].Text;
            JoinToken = json["join_token"].AsString();
            IsPlayerRemoved = json["removed"].IsTrue;
            Left = json["left"].AsStrings().ToList().AsReadOnly();
            Away = json["away"].AsStrings().ToList().AsReadOnly();
            Teams = json["teams"].Items
                .Select(team => team.AsStrings().ToList().AsReadOnly())
                .ToList()
                .AsReadOnly();
            Lobby = new LobbySnapshot(json);
            SettingsVersion = json["settings_version"].AsLong();
            State = new MatchState(json);
            Report = new MatchReport(json);
            Log = LogRange.FromMatch(json);
            IsLogTruncated = json["log_truncated"].IsTrue;
            Clock = ClockReading.Read(json);
            Status = ParseStatus(json["status"].AsString());
            EndReason = ParseEndReason(json["end_reason"].AsString());
            EndedAt = json["ended_at"].AsTime();
            DeadlineAt = json["deadline_at"].AsTime();
            ResultJson = json["result"].Text;
            RematchOf = json["rematch_of"].AsString();
            RematchAccepted = json["rematch_accepted"].AsStrings().ToList().AsReadOnly();
        }

        public string Id { get; }
        public long Version { get; init; }
        public string Queue { get; }
        public bool IsAsync { get; }
        public string Region { get; }
        public string? Code { get; }
        public string? Host { get; }
        public bool HasStarted { get; }
        public string? StartError { get; }
        public long Epoch { get; }
        public string? WaitingFor { get; }
        public string? ServerJson { get; }
        public string? JoinToken { get; }
        public bool IsPlayerRemoved { get; }
        public IReadOnlyList<string> Left { get; }
        public IReadOnlyList<string> Away { get; }
        public IReadOnlyList<IReadOnlyList<string>> Teams { get; }
        public LobbySnapshot Lobby { get; init; }
        public long SettingsVersion { get; }
        public MatchState State { get; init; }
        public MatchReport Report { get; init; }
        public LogRange Log { get; init; }
        public bool IsLogTruncated { get; }
        public ClockReading? Clock { get; init; }
        public MatchStatus Status { get; }
        public MatchEndReason? EndReason { get; }
        public DateTimeOffset? EndedAt { get; }
        public DateTimeOffset? DeadlineAt { get; }
        public string? ResultJson { get; }
        public string? RematchOf { get; }
        public IReadOnlyList<string> RematchAccepted { get; }

        /// <summary>True also for a player who left after the start.</summary>
        public bool HasPlayer(string userId) => Teams.Any(team => team.Contains(userId));

        /// <summary>Returns null until the match is over for this player.</summary>
        public MatchEndReason? EndReasonFor(string userId)
        {
            if (IsPlayerRemoved)
            {
                return MatchEndReason.Removed;
            }

            // A player who left a lobby is in neither list.
            return Left.Contains(userId) || !HasPlayer(userId) ? MatchEndReason.Left : EndReason;
        }

        /// <summary>A status from a newer server is never final.</summary>
        private static MatchStatus ParseStatus(string? status) => status switch
        {
            "lobby" => MatchStatus.Lobby,
            "placing" => MatchStatus.Placing,
            "ended" => MatchStatus.Ended,
            _ => MatchStatus.Running,
        };

        private static MatchEndReason? ParseEndReason(string? reason) => reason switch
        {
            null => null,
            "finished" => MatchEndReason.Finished,
            "abandoned" => MatchEndReason.Abandoned,
            "expired" => MatchEndReason.Expired,
            "server_lost" => MatchEndReason.ServerLost,
            "rules_failed" => MatchEndReason.RulesFailed,
            _ => MatchEndReason.Other,
        };
    }

    /// <summary>The match time, and how much longer it stands still.</summary>
    internal sealed record ClockReading(long NowMs, double ResumesInMs)
    {
        /// <summary>Returns null unless the match is running and has rules.</summary>
        public static ClockReading? Read(Json json) =>
            json["now_ms"].Kind == JsonKind.Number && json["resumes_in_ms"].Kind == JsonKind.Number
                ? new ClockReading((long)json["now_ms"].AsDouble(), json["resumes_in_ms"].AsDouble())
                : null;
    }

    /// <summary>What the rules report to every member.</summary>
    internal sealed class MatchReport
    {
        public MatchReport(Json json)
        {
            Turn = json["turn"].AsStrings().ToList().AsReadOnly();
            SummaryJson = json["summary"].Text;
        }

        public IReadOnlyList<string> Turn { get; }
        public string? SummaryJson { get; }
    }

    /// <summary>A match's shared state, or this player's view of the rules' state.</summary>
    internal sealed class MatchState
    {
        /// <summary>No state has arrived yet.</summary>
        public static readonly MatchState None = new(Json.Null);

        public MatchState(Json json)
        {
            Version = json["state_version"].AsOptionalLong();
            Text = json["state"].Text;
            AppliedUpdateIds = json["applied_update_ids"].AsStrings();
        }

        public long? Version { get; }
        public string? Text { get; }

        /// <summary>Recent moves of this player that the state includes.</summary>
        public IReadOnlyList<string> AppliedUpdateIds { get; }

        public bool IsNewerThan(MatchState other) => (Version ?? -1) > (other.Version ?? -1);
    }
}

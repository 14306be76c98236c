#nullable enable
using System;
using System.Collections.Generic;

namespace Gamemesh.Internal
{
    // The bodies of the HTTP requests.

    internal sealed record StartSessionRequest(
        string UserId,
        string? Region,
        IReadOnlyDictionary<string, double> LatenciesMs) : IJsonWritable
    {
        public void WriteTo(JsonWriter writer)
        {
            writer.Write("user_id", UserId);
            writer.Write("region", Region);
            writer.Write("latencies_ms", LatenciesMs);
        }
    }

    internal sealed record ExitRequest(string SessionId) : IJsonWritable
    {
        public void WriteTo(JsonWriter writer)
        {
            writer.Write("session_id", SessionId);
        }
    }

    internal sealed record TicketRequest(
        TicketSpec Spec,
        long Number,
        IReadOnlyDictionary<string, double> LatenciesMs) : IJsonWritable
    {
        public void WriteTo(JsonWriter writer)
        {
            writer.Write("queue", Spec.Queue);
            writer.Write("lobby", Spec.Lobby);
            writer.Write("rematch_of", Spec.RematchOf);
            writer.Write("team", Spec.Team);
            writer.Write("skill", Spec.Skill);
            writer.Write("pool", Spec.Pool);
            writer.Write("party", Spec.Party);
            writer.Write("data", Spec.Data);
            writer.Write("profile", Spec.Profile);
            writer.Write("latencies_ms", LatenciesMs);
            writer.Write("number", Number);
            if (Spec.IsListed)
            {
                writer.Write("listed", true);
            }
        }
    }

    internal sealed record LobbyRequest(
        string UserId,
        bool? IsReady,
        Json? Profile,
        Json? Settings,
        long SettingsVersion,
        long? Version = null) : IJsonWritable
    {
        public void WriteTo(JsonWriter writer)
        {
            writer.Write("user_id", UserId);
            writer.Write("profile", Profile);
            writer.Write("settings", Settings);
            writer.Write("settings_version", SettingsVersion);
            writer.Write("version", Version);
            if (IsReady != null)
            {
                writer.Write("ready", IsReady.Value);
            }
        }
    }

    internal sealed record StartMatchRequest(string UserId) : IJsonWritable
    {
        public void WriteTo(JsonWriter writer)
        {
            writer.Write("user_id", UserId);
        }
    }

    internal sealed record UpdateStateRequest(Json State, long StateVersion, Guid UpdateId)
        : IJsonWritable
    {
        public void WriteTo(JsonWriter writer)
        {
            writer.Write("state", State);
            writer.Write("state_version", StateVersion);
            writer.Write("update_id", UpdateId.ToString());
        }
    }

    internal sealed record MoveRequest(Json Move, string UserId, long StateVersion, string UpdateId)
        : IJsonWritable
    {
        public void WriteTo(JsonWriter writer)
        {
            writer.Write("move", Move);
            writer.Write("user_id", UserId);
            writer.Write("state_version", StateVersion);
            writer.Write("update_id", UpdateId);
        }
    }

    internal sealed record LeaveRequest(string UserId, long? TicketVersion) : IJsonWritable
    {
        public void WriteTo(JsonWriter writer)
        {
            writer.Write("user_id", UserId);
            writer.Write("ticket_version", TicketVersion);
        }
    }

    internal sealed record ChatRequest(string UserId, string Text) : IJsonWritable
    {
        public void WriteTo(JsonWriter writer)
        {
            writer.Write("user_id", UserId);
            writer.Write("text", Text);
        }
    }

    internal sealed record RemoveRequest(string UserId, string RemovedBy) : IJsonWritable
    {
        public void WriteTo(JsonWriter writer)
        {
            writer.Write("user_id", UserId);
            writer.Write("removed_by", RemovedBy);
        }
    }

    internal sealed record BackfillRequest(bool IsOpen) : IJsonWritable
    {
        public void WriteTo(JsonWriter writer)
        {
            writer.Write("open", IsOpen);
        }
    }

    internal sealed record EndMatchRequest(Json Result) : IJsonWritable
    {
        public void WriteTo(JsonWriter writer)
        {
            writer.Write("result", Result);
        }
    }

    internal sealed record UnreachableRequest(long Epoch, string UserId) : IJsonWritable
    {
        public void WriteTo(JsonWriter writer)
        {
            writer.Write("epoch", Epoch);
            writer.Write("user_id", UserId);
        }
    }
}

#nullable enable
using System;
using System.Collections.Generic;

namespace Gamemesh.Internal
{
    // The messages that the client sends on the live feed.

    internal sealed record TokenMessage(string Token) : IJsonWritable
    {
        public void WriteTo(JsonWriter writer)
        {
            writer.Write("type", "token");
            writer.Write("token", Token);
        }
    }

    /// <summary><c>Nearest</c> lists the regions by latency, if their order changed.</summary>
    internal sealed record PingMessage(string? Nearest = null) : IJsonWritable
    {
        public void WriteTo(JsonWriter writer)
        {
            writer.Write("type", "ping");
            writer.Write("nearest", Nearest);
        }
    }

    internal sealed record ScoreMessage(long Score, long? Stamp, Json? Metadata) : IJsonWritable
    {
        public void WriteTo(JsonWriter writer)
        {
            writer.Write("type", "score");
            writer.Write("score", Score);
            writer.Write("write", Stamp);
            writer.Write("metadata", Metadata);
        }
    }

    internal sealed record MoveMessage(Json Move, string MatchId, long StateVersion, string UpdateId)
        : IJsonWritable
    {
        public void WriteTo(JsonWriter writer)
        {
            writer.Write("type", "move");
            writer.Write("move", Move);
            writer.Write("match_id", MatchId);
            writer.Write("state_version", StateVersion);
            writer.Write("update_id", UpdateId);
        }
    }

    internal sealed record WatchMessage(IReadOnlyList<string> UserIds) : IJsonWritable
    {
        public void WriteTo(JsonWriter writer)
        {
            writer.Write("type", "watch");
            writer.Write("players", UserIds);
        }
    }

    internal sealed record WatchMatchesMessage(IReadOnlyList<string> MatchIds, bool WatchesList)
        : IJsonWritable
    {
        public void WriteTo(JsonWriter writer)
        {
            writer.Write("type", "watch_matches");
            writer.Write("ids", MatchIds);
            writer.Write("list", WatchesList);
        }
    }

    internal sealed record WatchTopMessage : IJsonWritable
    {
        public void WriteTo(JsonWriter writer)
        {
            writer.Write("type", "watch");
            writer.Write("players", "top");
        }
    }
}

#nullable enable

namespace Gamemesh.Internal
{
    /// <summary>A session, from an HTTP response or the live feed.</summary>
    internal sealed class SessionSnapshot
    {
        public SessionSnapshot(Json json)
        {
            Id = json["session_id"].AsString() ?? "";
            UserId = json["user_id"].AsString() ?? "";
            Generation = json["generation"].AsLong();
            Version = json["version"].AsLong();
            Region = json["region"].AsString();
            Url = json["url"].AsString();
            HasEnded = json["status"].AsString() is "exited" or "expired";
            IsExpired = json["status"].AsString() == "expired";
        }

        public string Id { get; }
        public string UserId { get; }
        public long Generation { get; }
        public long Version { get; }
        public string? Region { get; }
        public string? Url { get; }
        public bool IsExpired { get; }

        /// <summary>A status from a newer server counts as active.</summary>
        public bool HasEnded { get; }
    }
}

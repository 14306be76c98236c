#nullable enable
using System.Collections.Generic;
using System.Linq;

namespace Gamemesh.Internal
{
    /// <summary>A match's profiles and settings, and who is ready.</summary>
    internal sealed record LobbySnapshot(
        ILookup<string?, string?>? Profiles,
        string[]? Ready,
        bool HasSettings,
        string? SettingsJson)
    {
        public LobbySnapshot(Json json)
            : this(
                json.Has("profiles") ? ReadProfiles(json["profiles"]) : null,
                json.Has("ready") ? json["ready"].AsStrings() : null,
                json.Has("settings"),
                json["settings"].Text)
        {
        }

        /// <summary>The live feed can omit a field while it does not change.</summary>
        public LobbySnapshot Merge(LobbySnapshot next) => new(
            next.Profiles ?? Profiles,
            next.Ready ?? Ready,
            next.HasSettings || HasSettings,
            next.HasSettings ? next.SettingsJson : SettingsJson);

        public IReadOnlyList<MatchPlayer> ToPlayers(IReadOnlyList<IReadOnlyList<string>> teams) =>
            teams
                .SelectMany((userIds, team) => userIds.Select(userId => ToPlayer(userId, team)))
                .ToList()
                .AsReadOnly();

        private static ILookup<string?, string?> ReadProfiles(Json list) =>
            list.Items.ToLookup(item => item["user_id"].AsString(), item => item["profile"].Text);

        private MatchPlayer ToPlayer(string userId, int team) =>
            new(userId, team, Profiles?[userId].FirstOrDefault(), Ready?.Contains(userId) ?? true);
    }
}

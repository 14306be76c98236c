#nullable enable
using System;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;

namespace Gamemesh.Internal
{
    /// <summary>Reads <c>GET /game/lobbies</c>.</summary>
    internal static class LobbyList
    {
        public static async Task<LobbyPage> FetchAsync(
            Api api,
            string queue,
            string? pool,
            string? cursor,
            CancellationToken cancellation)
        {
            var path = $"/game/lobbies?queue={Uri.EscapeDataString(queue)}"
                + Parameter("pool", pool)
                + Parameter("cursor", cursor);
            var json = await api.SendOnceAsync(new Call("GET", path), cancellation);

            var lobbies = json["lobbies"].Items.Select(ReadLobby).ToList().AsReadOnly();
            return new LobbyPage(lobbies, json["next_cursor"].AsString());
        }

        private static string Parameter(string name, string? value) =>
            string.IsNullOrEmpty(value) ? "" : $"&{name}={Uri.EscapeDataString(value)}";

        private static ListedLobby ReadLobby(Json json) => new(
            json["code"].AsString() ?? "",
            json["status"].AsString() == "lobby" ? MatchStatus.Lobby : MatchStatus.Running,
            json["host_profile"].Text,
            json["settings"].Text,
            (int)json["players"].AsLong(),
            (int)json["free_seats"].AsLong(),
            json["created_at"].AsTime() ?? default);
    }
}

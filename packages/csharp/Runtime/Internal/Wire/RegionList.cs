#nullable enable
using System.Collections.Generic;
using System.Linq;

namespace Gamemesh.Internal
{
    internal sealed record ListedRegion(string Name, string? Url);

    /// <summary>The response to <c>GET /game/regions</c>.</summary>
    internal sealed class RegionList
    {
        public RegionList(Json json)
        {
            IsFromGamemesh = json["regions"].Exists;
            ServerRegion = json["server_region"].AsString();
            IsPlacementCentral = json["central_placement"].IsTrue;
            Regions = json["regions"].Items.Select(ReadRegion).ToArray();
        }

        public bool IsFromGamemesh { get; }
        public string? ServerRegion { get; }
        public bool IsPlacementCentral { get; }
        public IReadOnlyList<ListedRegion> Regions { get; }

        private static ListedRegion ReadRegion(Json json) =>
            new ListedRegion(json["region"].AsString() ?? "", json["url"].AsString());
    }
}

#nullable enable
using System;
using System.Collections.Generic;

namespace Gamemesh
{
    /// <summary>
    /// A region that accepts sessions. <c>Latency</c> is the round-trip time, once it has been
    /// measured.
    /// </summary>
    public sealed record Region(string Name, string? Url, TimeSpan? Latency);

    /// <summary>A watched player's score and metadata.</summary>
    public sealed record PlayerScore(string UserId, long Score, string? MetadataJson);

    /// <summary>
    /// A chat message. In a rematch's lobby, <c>MatchId</c> is still the ID of the match that has
    /// ended. Strangers can write anything, so never render <c>Text</c> as rich text.
    /// </summary>
    public sealed record ChatMessage(string MatchId, string UserId, string Text);

    /// <summary>
    /// A session's relocation. <c>Pause</c> is how long this client was disconnected
    /// during it.
    /// </summary>
    public sealed record SessionRelocation(string From, string To, TimeSpan Pause);

    /// <summary>
    /// A match's state or, with rules, this player's view of it. <c>Left</c> lists who left after
    /// the start. <c>Turn</c> lists who must act. <c>PendingMoves</c> has the JSON of this client's
    /// moves that <c>StateJson</c> does not include.
    /// </summary>
    public sealed record MatchChange(
        string? StateJson,
        IReadOnlyList<string> Left,
        IReadOnlyList<string> Turn,
        IReadOnlyList<string> PendingMoves);

    /// <summary>
    /// Something that the rules logged. <c>StateVersion</c> identifies the state that its event
    /// produced, and <c>NowMs</c> is that event's match time.
    /// </summary>
    public sealed record LogEntry(string? DataJson, long StateVersion, long NowMs);

    /// <summary>
    /// The user IDs of a match's current members, by team. If a lobby's start failed,
    /// <c>StartError</c> is <c>no_capacity</c>, <c>rejected</c>, <c>allocation_failed</c> or
    /// <c>member_left</c>, and the host can start again. <c>Away</c> lists the members who are
    /// disconnected.
    /// </summary>
    public sealed record Roster(
        IReadOnlyList<IReadOnlyList<string>> Teams,
        IReadOnlyList<string> Away,
        string? Host,
        string? StartError,
        IReadOnlyList<MatchPlayer> Players,
        string? SettingsJson);

    /// <summary>
    /// A player of a match. Players choose their own <c>ProfileJson</c>, so validate it and never
    /// show it as rich text. <c>IsReady</c> is always true in a public match.
    /// </summary>
    public sealed record MatchPlayer(string UserId, int Team, string? ProfileJson, bool IsReady);

    /// <summary>
    /// An open lobby, as strangers see it. Its status is <c>Running</c> while a match has backfill
    /// open. The host chooses <c>HostProfileJson</c> and <c>SettingsJson</c>, so validate them and
    /// never show them as rich text.
    /// </summary>
    public sealed record ListedLobby(
        string Code,
        MatchStatus Status,
        string? HostProfileJson,
        string? SettingsJson,
        int Players,
        int FreeSeats,
        DateTimeOffset CreatedAt);

    /// <summary>
    /// Up to 20 lobbies, oldest first. <c>NextCursor</c> is null on the last page.
    /// </summary>
    public sealed record LobbyPage(IReadOnlyList<ListedLobby> Lobbies, string? NextCursor);

    /// <summary>
    /// A game server. <c>ServerJson</c> comes from your allocator, and each failover raises
    /// <c>Epoch</c>.
    /// </summary>
    public sealed record GameServer(string? ServerJson, string JoinToken, long Epoch);

    /// <summary>
    /// How a match ended for this player. Only a finished match can have a result.
    /// </summary>
    public sealed record MatchEnd(MatchEndReason Reason, string? ResultJson);

    /// <summary>Whether a session is connected to a server.</summary>
    public enum ConnectionStatus
    {
        /// <summary>The client is connected.</summary>
        Live,

        /// <summary>
        /// The client is searching for a server. The game can keep running and setting scores.
        /// </summary>
        Reconnecting,
    }

    /// <summary>Why a session's client has stopped.</summary>
    public enum SessionEndReason
    {
        /// <summary>
        /// The game or an operator ended the session, or the player started a session elsewhere.
        /// </summary>
        Exited,

        /// <summary>The session timed out.</summary>
        Expired,

        /// <summary>The session no longer exists.</summary>
        NotFound,

        /// <summary>
        /// The server rejected the player's token or a message. The session is still active.
        /// </summary>
        Rejected,

        /// <summary>
        /// The player opened too many newer connections. The session is still active.
        /// </summary>
        Replaced,

        /// <summary>
        /// The cluster was restored from a backup. Start the session again to continue from the
        /// restored state.
        /// </summary>
        Restored,
    }

    /// <summary>The phase of a match.</summary>
    public enum MatchStatus
    {
        /// <summary>The match is waiting for players, or for its host to start it.</summary>
        Lobby,

        /// <summary>The match is waiting for a game server.</summary>
        Placing,

        /// <summary>The match is in progress.</summary>
        Running,

        /// <summary>The match is over for all members.</summary>
        Ended,
    }

    /// <summary>Why a match is over for this player.</summary>
    public enum MatchEndReason
    {
        /// <summary>A member, the rules or the game server ended the match.</summary>
        Finished,

        /// <summary>This player left. The match may continue for the other members.</summary>
        Left,

        /// <summary>The host, the rules or the game server removed this player.</summary>
        Removed,

        /// <summary>
        /// The match reached its time limit, or the lobby did not start in time.
        /// </summary>
        Expired,

        /// <summary>No game server could take over the match.</summary>
        ServerLost,

        /// <summary>The rules kept failing on a timer for 15 minutes.</summary>
        RulesFailed,

        /// <summary>Every player left. Only a spectator gets this reason.</summary>
        Abandoned,

        /// <summary>A newer server gave a reason that this client does not know.</summary>
        Other,
    }
}

#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;
using Gamemesh.Internal;

namespace Gamemesh
{
    /// <summary>
    /// A match in the player's list. An entry never changes, and has no state. To play the match,
    /// pass its ID to <see cref="GameSession.OpenAsync"/>.
    /// </summary>
    public sealed class MatchEntry
    {
        internal MatchEntry(MatchSnapshot snapshot, string userId, long ticketNumber)
        {
            Snapshot = snapshot;
            TicketNumber = ticketNumber;
            EndReason = snapshot.EndReasonFor(userId);
            IsMyTurn = Turn.Contains(userId);
        }

        /// <summary>The match's ID.</summary>
        public string Id => Snapshot.Id;

        /// <summary>The name of the match's queue.</summary>
        public string Queue => Snapshot.Queue;

        /// <summary>The match's phase.</summary>
        public MatchStatus Status => Snapshot.Status;

        /// <summary>True for an asynchronous match, and false for a live match.</summary>
        public bool IsAsync => Snapshot.IsAsync;

        /// <summary>The user IDs on each team, including those who left after the start.</summary>
        public IReadOnlyList<IReadOnlyList<string>> Teams => Snapshot.Teams;

        /// <summary>Everyone in <see cref="Teams"/>, with their profiles.</summary>
        public IReadOnlyList<MatchPlayer> Players => Snapshot.Lobby.ToPlayers(Teams);

        /// <summary>The user IDs of the members who left after the start.</summary>
        public IReadOnlyList<string> Left => Snapshot.Left;

        /// <summary>The lobby's settings, or null.</summary>
        public string? SettingsJson => Snapshot.Lobby.SettingsJson;

        /// <summary>The code with which friends join a private match.</summary>
        public string? Code => Snapshot.Code;

        /// <summary>In a rematch, the ID of the previous match.</summary>
        public string? RematchOf => Snapshot.RematchOf;

        /// <summary>The user IDs of the members who must act, according to the rules.</summary>
        public IReadOnlyList<string> Turn => Snapshot.Report.Turn;

        /// <summary>True if <see cref="Turn"/> includes this player.</summary>
        public bool IsMyTurn { get; }

        /// <summary>True until the match is over for this player.</summary>
        public bool IsOpen => EndReason == null;

        /// <summary>The rules' latest summary of the match, or null.</summary>
        public string? SummaryJson => Snapshot.Report.SummaryJson;

        /// <summary>The result of a finished match, or null.</summary>
        public string? ResultJson => Snapshot.ResultJson;

        /// <summary>Why the match is over for this player, or null if it is not.</summary>
        public MatchEndReason? EndReason { get; }

        /// <summary>When the match ended for all members, or null.</summary>
        public DateTimeOffset? EndedAt => Snapshot.EndedAt;

        /// <summary>When the next timer of an asynchronous match is due, or null.</summary>
        public DateTimeOffset? DeadlineAt => IsAsync ? Snapshot.DeadlineAt : null;

        /// <summary>The user IDs of the players who are waiting for a rematch.</summary>
        public IReadOnlyList<string> RematchAccepted => Snapshot.RematchAccepted;

        internal MatchSnapshot Snapshot { get; }

        /// <summary>The number of the ticket that seated the player.</summary>
        internal long TicketNumber { get; }

        /// <summary>Most moves change a match's version, but nothing that its entry shows.</summary>
        internal bool IsSameAs(MatchEntry other) =>
            (Id, Status, EndReason) == (other.Id, other.Status, other.EndReason)
            && (SettingsJson, SummaryJson) == (other.SettingsJson, other.SummaryJson)
            && DeadlineAt == other.DeadlineAt
            && Players.SequenceEqual(other.Players)
            && Left.SequenceEqual(other.Left)
            && Turn.SequenceEqual(other.Turn)
            && RematchAccepted.SequenceEqual(other.RematchAccepted);
    }
}

#nullable enable
using System;

namespace Gamemesh.Internal
{
    /// <summary>A move that is queued or in flight.</summary>
    internal sealed class PendingMove
    {
        public PendingMove(Json move)
        {
            Move = move;
        }

        public Json Move { get; }

        /// <summary>Null while the move is queued.</summary>
        public string? UpdateId { get; private set; }

        /// <summary>Picks 8 random characters, because a state lists only short IDs.</summary>
        public string RenewUpdateId()
        {
            var base64 = Convert.ToBase64String(Guid.NewGuid().ToByteArray(), 0, 6);
            UpdateId = base64.Replace('+', '-').Replace('/', '_');
            return UpdateId;
        }
    }
}

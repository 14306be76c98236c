#nullable enable
using System.Collections.Generic;
using System.Linq;
using System.Text;

namespace Gamemesh.Internal
{
    /// <summary>The <c>watch</c> message, and the number of players that it selects.</summary>
    internal sealed record Selection(string Message, int Players)
    {
        private const int MaxPlayers = 100, MaxMessageBytes = 16 * 1024;
        public static readonly Selection Top = new(Json.Write(("type", "watch"), ("players", "top")), MaxPlayers);

        public static Selection Of(string[] userIds)
        {
            foreach (var id in userIds) Check.UserId(id, nameof(userIds));
            var message = Json.Write(("type", "watch"), ("players", userIds));
            var fits = userIds.Length <= MaxPlayers && Encoding.UTF8.GetByteCount(message) <= MaxMessageBytes;
            Check.That(fits, nameof(userIds), $"have at most {MaxPlayers} entries and {MaxMessageBytes} bytes");
            return new(message, userIds.Length);
        }
    }

    /// <summary>Turns the feed's messages about watched players into events.</summary>
    internal sealed class Watchlist
    {
        private readonly HashSet<string> _topIds = new();
        /// <summary>Each player's latest score, or null for a removed player. A paused game builds no backlog.</summary>
        private readonly Dictionary<string, PlayerScore?> _undelivered = new();
        private bool _isPosted;

        public Watchlist(Dispatcher events) => (Changed, Removed) = (new(events), new(events));

        public Event<PlayerScore> Changed { get; }
        public Event<string> Removed { get; }
        public Selection? Selection { get; set; }

        public void ApplyPlayers(Json message)
        {
            foreach (var player in message["players"].Items)
            {
                var id = player["id"].String ?? "";
                if (Selection == Selection.Top) _topIds.Add(id);
                Enqueue(id, new(id, player["score"].Long, player["metadata"].Text));
            }
            foreach (var id in message["removed"].Strings) Enqueue(id, null);
        }

        /// <summary>Removes the players who left the top while this client was not watching it, as during a reconnect.</summary>
        public void ApplyTop(Json message) => _topIds.Except(message["ids"].Strings).ToList().ForEach(id => Enqueue(id, null));

        private void Enqueue(string id, PlayerScore? score)
        {
            if (score == null) _topIds.Remove(id);
            lock (_undelivered)
            {
                _undelivered[id] = score;
                if (_isPosted) return;
                _isPosted = true;
            }
            Changed.Dispatcher.Post(Deliver);
        }

        private void Deliver()
        {
            lock (_undelivered)
            {
                foreach (var entry in _undelivered)
                    if (entry.Value == null) Removed.Raise(entry.Key);
                    else Changed.Raise(entry.Value);
                _undelivered.Clear();
                _isPosted = false;
            }
        }
    }
}

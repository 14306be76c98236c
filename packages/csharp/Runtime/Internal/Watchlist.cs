#nullable enable
using System.Collections.Generic;
using System.Linq;
using System.Text;

namespace Gamemesh.Internal
{
    /// <summary>The <c>watch</c> message, and the number of players that it selects.</summary>
    internal sealed record Selection(string Message, int Players)
    {
        private const int MaxPlayers = 100;
        private const int MaxMessageBytes = 16 * 1024;

        public static readonly Selection Top =
            new(JsonWriter.Serialize(new WatchTopMessage()), MaxPlayers);

        public static Selection Of(string[] userIds)
        {
            foreach (var id in userIds)
            {
                Check.UserId(id, nameof(userIds));
            }

            var message = JsonWriter.Serialize(new WatchMessage(userIds));
            var bytes = Encoding.UTF8.GetByteCount(message);
            Check.That(
                userIds.Length <= MaxPlayers && bytes <= MaxMessageBytes,
                nameof(userIds),
                $"have at most {MaxPlayers} entries and {MaxMessageBytes} bytes");
            return new Selection(message, userIds.Length);
        }
    }

    /// <summary>Turns the feed's messages about watched players into events.</summary>
    internal sealed class Watchlist
    {
        private readonly HashSet<string> _topIds = new();

        /// <summary>
        /// Each player's latest score, or null for a removed player. A paused game builds no
        /// backlog.
        /// </summary>
        private readonly Dictionary<string, PlayerScore?> _undelivered = new();

        private bool _isPosted;

        public Watchlist(Dispatcher events)
        {
            Changed = new Event<PlayerScore>(events);
            Removed = new Event<string>(events);
        }

        public Event<PlayerScore> Changed { get; }
        public Event<string> Removed { get; }
        public Selection? Selection { get; set; }

        public void ApplyPlayers(PlayersMessage message)
        {
            foreach (var player in message.Players)
            {
                if (Selection == Selection.Top)
                {
                    _topIds.Add(player.UserId);
                }

                Enqueue(player.UserId, player);
            }

            foreach (var id in message.Removed)
            {
                Enqueue(id, null);
            }
        }

        /// <summary>
        /// Removes the players who left the top while this client was not watching it, as during a
        /// reconnect.
        /// </summary>
        public void ApplyTop(TopMessage message)
        {
            foreach (var id in _topIds.Except(message.UserIds).ToList())
            {
                Enqueue(id, null);
            }
        }

        private void Enqueue(string id, PlayerScore? score)
        {
            if (score == null)
            {
                _topIds.Remove(id);
            }

            lock (_undelivered)
            {
                _undelivered[id] = score;
                if (_isPosted)
                {
                    return;
                }

                _isPosted = true;
            }

            Changed.Dispatcher.Post(Deliver);
        }

        private void Deliver()
        {
            lock (_undelivered)
            {
                foreach (var entry in _undelivered)
                {
                    if (entry.Value == null)
                    {
                        Removed.Raise(entry.Key);
                    }
                    else
                    {
                        Changed.Raise(entry.Value);
                    }
                }

                _undelivered.Clear();
                _isPosted = false;
            }
        }
    }
}

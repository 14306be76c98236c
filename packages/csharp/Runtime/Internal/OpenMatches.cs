#nullable enable
using System;
using System.Collections.Generic;

namespace Gamemesh.Internal
{
    /// <summary>The asynchronous matches that the game has open.</summary>
    internal sealed class OpenMatches
    {
        /// <summary>The most matches that a socket can watch.</summary>
        private const int MaxMatches = 50;

        /// <summary>In the order in which they were opened.</summary>
        private readonly List<GameMatch> _matches = new();

        /// <summary>
        /// The latest messages for matches that are not open. If the game closes and reopens a
        /// match between two watches, the server notices neither, and does not send these again.
        /// </summary>
        private readonly List<MatchSnapshot> _missed = new();

        public event Action? Changed;

        public IReadOnlyList<string> Ids => _matches.ConvertAll(match => match.Id);

        public GameMatch? Find(string id) => _matches.Find(match => match.Id == id);

        /// <summary>
        /// A game may never close its matches, so the oldest one that has ended makes room.
        /// </summary>
        public void Add(GameMatch match)
        {
            _matches.RemoveAll(known => known.Id == match.Id);
            if (_matches.Count == MaxMatches)
            {
                var ended = _matches.Find(known => !known.IsPlaying) ?? throw new GamemeshException(
                    "too_many_matches",
                    $"A session can follow {MaxMatches} matches at once. Close one of them first.");
                _matches.Remove(ended);
            }

            _matches.Add(match);
            Changed?.Invoke();
        }

        public void KeepMissed(MatchSnapshot snapshot)
        {
            _missed.RemoveAll(known => known.Id == snapshot.Id);
            _missed.Add(snapshot);
            if (_missed.Count > MaxMatches)
            {
                _missed.RemoveAt(0);
            }
        }

        public MatchSnapshot? TakeMissed(string id)
        {
            var missed = _missed.Find(known => known.Id == id);
            _missed.RemoveAll(known => known.Id == id);
            return missed;
        }

        public void Remove(GameMatch match)
        {
            if (_matches.Remove(match))
            {
                Changed?.Invoke();
            }
        }
    }
}

#nullable enable
using System;
using System.Threading;

namespace Gamemesh.Internal
{
    /// <summary>
    /// Posts a session's events to the game's context, until the game disposes of the session.
    /// </summary>
    internal sealed class Dispatcher
    {
        private readonly SynchronizationContext _game;
        private volatile bool _isMuted;

        public Dispatcher(SynchronizationContext game)
        {
            _game = game;
        }

        public void Mute() => _isMuted = true;

        public void Post(Action work)
        {
            _game.Post(() =>
            {
                if (!_isMuted)
                {
                    work();
                }
            });
        }
    }
}

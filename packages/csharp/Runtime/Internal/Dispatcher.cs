#nullable enable
using System;
using System.Runtime.ExceptionServices;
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

        public bool IsMuted => _isMuted;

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

        /// <summary>
        /// Runs a handler within a posted callback. Its exception reaches the game in a separate
        /// callback, so that the remaining handlers still run.
        /// </summary>
        public void Run(Action handler)
        {
            try
            {
                if (!_isMuted)
                {
                    handler();
                }
            }
            catch (Exception error)
            {
                _game.Post(ExceptionDispatchInfo.Capture(error).Throw);
            }
        }
    }
}

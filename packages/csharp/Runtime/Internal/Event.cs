#nullable enable
using System;
using System.Collections.Generic;
using System.Threading;

namespace Gamemesh.Internal
{
    /// <summary>
    /// Posts each handler to the game's context separately, so a handler can throw or call the client without corrupting
    /// the client's state. Thread-safe.
    /// </summary>
    internal sealed class Event<T>
    {
        private readonly SynchronizationContext _game;
        private readonly List<Action<T>> _handlers = new();

        public Event(SynchronizationContext game) => _game = game;

        /// <summary>The current value, which a new handler receives first.</summary>
        public T? Value { get; private set; }
        public bool HasValue { get; private set; }

        public void Add(Action<T>? handler)
        {
            if (handler == null) return;
            lock (_handlers)
            {
                _handlers.Add(handler);
                if (HasValue) Post(handler, Value!);
            }
        }

        public void Remove(Action<T>? handler) { lock (_handlers) _handlers.Remove(handler!); }

        /// <summary>Raises the event without changing the current value.</summary>
        public void Raise(T value) { lock (_handlers) foreach (var handler in _handlers.ToArray()) Post(handler, value); }

        public void Set(T value)
        {
            lock (_handlers)
            {
                (Value, HasValue) = (value, true);
                Raise(value);
            }
        }

        public void Clear() { lock (_handlers) (Value, HasValue) = (default, false); }

        private void Post(Action<T> handler, T value) => _game.Post(() =>
        {
            lock (_handlers) if (!_handlers.Contains(handler)) return;
            handler(value);
        });
    }
}

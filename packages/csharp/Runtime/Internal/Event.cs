#nullable enable
using System;
using System.Collections.Generic;

namespace Gamemesh.Internal
{
    /// <summary>
    /// Posts each handler separately, so a handler can throw or call the client without corrupting
    /// its state. Thread-safe.
    /// </summary>
    internal sealed class Event<T>
    {
        private readonly List<Action<T>> _handlers = new();

        /// <summary>
        /// The handlers that <see cref="SetLatest"/> has posted, and that have not run yet.
        /// </summary>
        private readonly HashSet<Action<T>> _waiting = new();

        public Event(Dispatcher dispatcher)
        {
            Dispatcher = dispatcher;
        }

        public Dispatcher Dispatcher { get; }

        /// <summary>
        /// Runs before a handler gets the latest value, which can overtake other posted events.
        /// </summary>
        public Action? BeforeLatest { get; init; }

        /// <summary>The current value, which a new handler receives first.</summary>
        public T? Value { get; private set; }

        public bool HasValue { get; private set; }

        public bool HasHandlers
        {
            get
            {
                lock (_handlers)
                {
                    return _handlers.Count > 0;
                }
            }
        }

        public void Add(Action<T>? handler)
        {
            if (handler == null)
            {
                return;
            }

            lock (_handlers)
            {
                _handlers.Add(handler);

                // A pending delivery has the latest value already, and an older one must not follow
                // it.
                if (HasValue && !_waiting.Contains(handler))
                {
                    Post(handler, Value!);
                }
            }
        }

        public void Remove(Action<T>? handler)
        {
            lock (_handlers)
            {
                _handlers.Remove(handler!);
            }
        }

        /// <summary>Raises the event without changing the current value.</summary>
        public void Raise(T value)
        {
            lock (_handlers)
            {
                foreach (var handler in _handlers.ToArray())
                {
                    Post(handler, value);
                }
            }
        }

        public void Set(T value)
        {
            lock (_handlers)
            {
                Value = value;
                HasValue = true;
                Raise(value);
            }
        }

        /// <summary>
        /// Skips the values that a handler has fallen behind on, so that a paused game builds no
        /// backlog.
        /// </summary>
        public void SetLatest(T value)
        {
            lock (_handlers)
            {
                Value = value;
                HasValue = true;
                foreach (var handler in _handlers.ToArray())
                {
                    if (_waiting.Add(handler))
                    {
                        Dispatcher.Post(() => DeliverLatest(handler));
                    }
                }
            }
        }

        public void Clear()
        {
            lock (_handlers)
            {
                Value = default;
                HasValue = false;
            }
        }

        private void Post(Action<T> handler, T value) =>
            Dispatcher.Post(() => Deliver(handler, value));

        private void DeliverLatest(Action<T> handler)
        {
            T latest;
            lock (_handlers)
            {
                _waiting.Remove(handler);
                if (!HasValue)
                {
                    return;
                }

                latest = Value!;
            }

            BeforeLatest?.Invoke();
            Deliver(handler, latest);
        }

        private void Deliver(Action<T> handler, T value)
        {
            lock (_handlers)
            {
                if (!_handlers.Contains(handler) || Dispatcher.IsMuted)
                {
                    return;
                }
            }

            handler(value);
        }
    }
}

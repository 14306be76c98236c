#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;

namespace Gamemesh.Internal
{
    /// <summary>
    /// The moves that are in flight on one WebSocket. Each completes like an HTTP request, but can
    /// wait much longer. A saturated server keeps the move in its queue, so another copy would only
    /// add to its load. A server without the store rejects it.
    /// </summary>
    internal sealed class SocketMoves
    {
        /// <summary>
        /// How long a move waits for its response on a socket that still works. Pings detect a
        /// broken socket much sooner.
        /// </summary>
        private const int MoveSilenceMs = 30_000;

        private readonly Action<IJsonWritable> _send;

        /// <summary>
        /// The moves that are in flight, and those that this socket must not carry again, by update
        /// ID. The result is null if the socket has closed.
        /// </summary>
        private readonly Dictionary<string, TaskCompletionSource<MoveResponse?>> _pending = new();

        public SocketMoves(Action<IJsonWritable> send)
        {
            _send = send;
        }

        /// <summary>
        /// Returns null if the move has timed out on this socket or its server does not support the
        /// match, so that the retry takes another path.
        /// </summary>
        public Task<Json>? TrySend(MoveMessage move, CancellationToken cancellation) =>
            _pending.ContainsKey(move.UpdateId) ? null : SendAsync(move, cancellation);

        public void Receive(MoveResponse response)
        {
            if (_pending.TryGetValue(response.UpdateId, out var pending))
            {
                // During an upgrade, an HTTP request to the same load balancer can reach a server
                // that supports the match.
                if (response.Error?.Code != "match_unsupported")
                {
                    _pending.Remove(response.UpdateId);
                }

                pending.TrySetResult(response);
            }
        }

        public void Close()
        {
            foreach (var pending in _pending.Values.ToArray())
            {
                pending.TrySetResult(null);
            }
        }

        /// <summary>
        /// Returns the response's match. Every failure is a <see cref="GamemeshException"/>, even a
        /// cancellation.
        /// </summary>
        private async Task<Json> SendAsync(MoveMessage move, CancellationToken cancellation)
        {
            var pending = new TaskCompletionSource<MoveResponse?>();
            _pending[move.UpdateId] = pending;
            _send(move);

            var isDone = await Time.WaitAsync(pending.Task, MoveSilenceMs, cancellation);
            var response = isDone ? await pending.Task : null;
            if (response == null)
            {
                throw new GamemeshException("unreachable", "The socket delivered no response.");
            }

            return response.Error == null ? response.Match : throw response.Error;
        }
    }
}

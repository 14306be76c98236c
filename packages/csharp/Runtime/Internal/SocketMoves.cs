#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;

namespace Gamemesh.Internal
{
    /// <summary>
    /// The moves that are in flight on one WebSocket. Each completes like an HTTP request.
    /// </summary>
    internal sealed class SocketMoves
    {
        private readonly Action<IJsonWritable> _send;

        /// <summary>By update ID. The result is null if the socket has closed.</summary>
        private readonly Dictionary<string, TaskCompletionSource<MoveResponse?>> _pending = new();

        public SocketMoves(Action<IJsonWritable> send)
        {
            _send = send;
        }

        /// <summary>
        /// Returns the response's match. Every failure is a <see cref="GamemeshException"/>, even a
        /// cancellation.
        /// </summary>
        public async Task<Json> SendAsync(MoveMessage move, CancellationToken cancellation)
        {
            var pending = new TaskCompletionSource<MoveResponse?>();
            _pending[move.UpdateId] = pending;
            _send(move);

            var isDone = await Time.WaitAsync(pending.Task, Platform.AttemptTimeoutMs, cancellation);
            _pending.Remove(move.UpdateId);

            var response = isDone ? await pending.Task : null;
            if (response == null)
            {
                throw new GamemeshException("unreachable", "The socket delivered no response.");
            }

            return response.Error == null ? response.Match : throw response.Error;
        }

        public void Receive(MoveResponse response)
        {
            if (_pending.TryGetValue(response.UpdateId, out var pending))
            {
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
    }
}

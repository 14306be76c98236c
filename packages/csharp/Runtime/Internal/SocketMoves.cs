#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;
using System.Runtime.CompilerServices;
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

        /// <summary>A weak set, so that a long-lived socket does not keep every move.</summary>
        private readonly ConditionalWeakTable<MoveMessage, object?> _sent = new();

        public SocketMoves(Action<IJsonWritable> send)
        {
            _send = send;
        }

        /// <summary>
        /// Returns null if this socket has already carried the move, so that a retry never depends
        /// on the path that has just failed.
        /// </summary>
        public Task<Json>? TrySend(MoveMessage move, CancellationToken cancellation)
        {
            if (_sent.TryGetValue(move, out _))
            {
                return null;
            }

            _sent.Add(move, null);
            return SendAsync(move, cancellation);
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

        /// <summary>
        /// Returns the response's match. Every failure is a <see cref="GamemeshException"/>, even a
        /// cancellation.
        /// </summary>
        private async Task<Json> SendAsync(MoveMessage move, CancellationToken cancellation)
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
    }
}

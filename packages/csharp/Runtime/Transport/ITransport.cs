#nullable enable
using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;

namespace Gamemesh
{
    /// <summary>
    /// The client's access to the network. The client calls it from background threads, sets every
    /// deadline through the cancellation token, and treats any exception as a network failure.
    /// </summary>
    public interface ITransport
    {
        /// <summary>
        /// Sends one HTTP request. Returns the response whatever its status is, and does not retry.
        /// </summary>
        Task<TransportResponse> SendAsync(
            TransportRequest request,
            CancellationToken cancellationToken);

        /// <summary>Opens a WebSocket to a <c>ws</c> or <c>wss</c> URL.</summary>
        Task<IWebSocket> ConnectAsync(string url, CancellationToken cancellationToken);
    }

    /// <summary>
    /// An open WebSocket. The client has at most one read and one write in flight.
    /// </summary>
    public interface IWebSocket : IDisposable
    {
        /// <summary>The code with which the server closed the socket, if it has.</summary>
        int? CloseCode { get; }

        /// <summary>Sends a text message.</summary>
        Task SendAsync(string message, CancellationToken cancellationToken);

        /// <summary>
        /// Returns the next text message, or null once the server has closed the socket.
        /// </summary>
        Task<string?> ReceiveAsync(CancellationToken cancellationToken);

        /// <summary>Begins the closing handshake.</summary>
        Task CloseAsync(CancellationToken cancellationToken);
    }

    /// <summary>
    /// An HTTP request. Send <c>Body</c>, if there is one, as <c>application/json</c>.
    /// </summary>
    public sealed record TransportRequest(
        string Method,
        string Url,
        IReadOnlyDictionary<string, string> Headers,
        string? Body);

    /// <summary>
    /// An HTTP response. <c>RetryAfter</c> is the value of the <c>Retry-After</c> header.
    /// </summary>
    public sealed record TransportResponse(int Status, string Body, TimeSpan? RetryAfter);
}

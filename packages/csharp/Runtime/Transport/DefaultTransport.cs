#nullable enable
using System;
using System.IO;
using System.Net;
using System.Net.Http;
using System.Net.WebSockets;
using System.Text;
using System.Threading;
using System.Threading.Tasks;

namespace Gamemesh
{
    /// <summary>
    /// Uses <see cref="HttpClient"/> and <see cref="ClientWebSocket"/>, which WebGL does not have.
    /// </summary>
    public sealed class DefaultTransport : ITransport
    {
        private const int MaxMessageBytes = 8 * 1024 * 1024;
        private const int MaxConnectionsPerServer = 256;

        private static readonly HttpClient Http =
            new() { MaxResponseContentBufferSize = MaxMessageBytes };

        /// <inheritdoc/>
        public async Task<TransportResponse> SendAsync(
            TransportRequest request,
            CancellationToken cancellationToken)
        {
            var method = new HttpMethod(request.Method);
            using var message = new HttpRequestMessage(method, request.Url);

            // By default, Mono adds a round trip to each write, and queues a ping behind two
            // stalled requests.
            message.Headers.ExpectContinue = false;
            var servicePoint = ServicePointManager.FindServicePoint(message.RequestUri);
            servicePoint.ConnectionLimit = MaxConnectionsPerServer;

            foreach (var header in request.Headers)
            {
                message.Headers.TryAddWithoutValidation(header.Key, header.Value);
            }

            if (request.Body != null)
            {
                message.Content =
                    new StringContent(request.Body, Encoding.UTF8, "application/json");
            }

            using var response =
                await Http.SendAsync(message, cancellationToken).ConfigureAwait(false);
            var body = await response.Content.ReadAsStringAsync().ConfigureAwait(false);
            var retryAfter = response.Headers.RetryAfter?.Delta;
            return new TransportResponse((int)response.StatusCode, body, retryAfter);
        }

        /// <inheritdoc/>
        public async Task<IWebSocket> ConnectAsync(string url, CancellationToken cancellationToken)
        {
            var socket = new ClientWebSocket();
            try
            {
                await socket.ConnectAsync(new Uri(url), cancellationToken).ConfigureAwait(false);
            }
            catch
            {
                socket.Dispose();
                throw;
            }

            return new Socket(socket);
        }

        private sealed class Socket : IWebSocket
        {
            private readonly ClientWebSocket _socket;
            private readonly ArraySegment<byte> _buffer = new(new byte[4096]);

            public Socket(ClientWebSocket socket)
            {
                _socket = socket;
            }

            public int? CloseCode => (int?)_socket.CloseStatus;

            public Task SendAsync(string message, CancellationToken cancellationToken)
            {
                var bytes = new ArraySegment<byte>(Encoding.UTF8.GetBytes(message));
                return _socket.SendAsync(bytes, WebSocketMessageType.Text, true, cancellationToken);
            }

            public async Task<string?> ReceiveAsync(CancellationToken cancellationToken)
            {
                using var message = new MemoryStream();
                while (message.Length <= MaxMessageBytes)
                {
                    var part = await _socket
                        .ReceiveAsync(_buffer, cancellationToken)
                        .ConfigureAwait(false);
                    if (part.MessageType == WebSocketMessageType.Close)
                    {
                        return null;
                    }

                    message.Write(_buffer.Array!, 0, part.Count);
                    if (part.EndOfMessage)
                    {
                        return Encoding.UTF8.GetString(message.GetBuffer(), 0, (int)message.Length);
                    }
                }

                throw new InvalidDataException(
                    $"The server sent a message of more than {MaxMessageBytes} bytes.");
            }

            public Task CloseAsync(CancellationToken cancellationToken) =>
                _socket.CloseOutputAsync(WebSocketCloseStatus.NormalClosure, "", cancellationToken);

            public void Dispose() => _socket.Dispose();
        }
    }
}

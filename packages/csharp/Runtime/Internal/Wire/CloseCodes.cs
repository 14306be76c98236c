#nullable enable

namespace Gamemesh.Internal
{
    /// <summary>The WebSocket close codes in docs/reference/protocol.md.</summary>
    internal static class CloseCodes
    {
        public const int Normal = 1000;
        public const int MessageTooBig = 1009;
        public const int Restart = 1012;
        public const int InvalidMessage = 4400;
        public const int Unauthorized = 4401;
        public const int Forbidden = 4403;
        public const int NotFound = 4404;
        public const int Replaced = 4409;
        public const int Restored = 4410;
        public const int RateLimited = 4429;

        // Stand-ins: the connection broke, the server was silent, or the client itself failed.
        public const int Abnormal = 1006;
        public const int TimedOut = -1;
        public const int LocalFailure = 0;

        /// <summary>True if the client must not reconnect.</summary>
        public static bool IsFinal(int code) =>
            code is Normal or MessageTooBig or InvalidMessage or Forbidden or NotFound or Replaced
                or Restored;
    }
}

#nullable enable
using System;
using Gamemesh.Internal;

namespace Gamemesh
{
    /// <summary>
    /// Thrown when the server rejects a request, or when no server responds in time.
    /// </summary>
    public sealed class GamemeshException : Exception
    {
        /// <summary>Creates an exception that has no HTTP status.</summary>
        public GamemeshException(string code, string message, Exception? inner = null)
            : base(message, inner)
        {
            Code = code;
        }

        internal GamemeshException(string url, TransportResponse response, Problem problem)
            : this(
                problem.Detail ?? $"{url} is not a Gamemesh server.",
                problem,
                response.Status,
                response.RetryAfter ?? TimeSpan.Zero)
        {
        }

        internal GamemeshException(string message, Problem problem, int status, TimeSpan retryAfter)
            : base(message)
        {
            Code = problem.Code ?? "unexpected_response";
            Status = status;
            Limit = problem.Limit;
            RetryAfter = retryAfter;
            Problem = problem;
        }

        /// <summary>
        /// A stable code that you can branch on. It is a server error code, such as
        /// <c>illegal_move</c>, or one of <c>unreachable</c>, <c>unexpected_response</c>,
        /// <c>invalid_argument</c>, <c>ticket_timed_out</c>, <c>ticket_canceled</c>,
        /// <c>ticket_rejected</c>, <c>session_ended</c> and <c>outcome_unknown</c>.
        /// </summary>
        public string Code { get; }

        /// <summary>The HTTP status, if the error came from a server.</summary>
        public int? Status { get; }

        /// <summary>
        /// The name of the limit that rejected the last attempt, such as <c>player_moves</c>. Null
        /// if no limit caused the error. A newer server can send new names, so log the name, and
        /// branch on <see cref="Code"/>.
        /// </summary>
        public string? Limit { get; internal init; }

        /// <summary>How long to wait before trying again. Zero if the server did not say.</summary>
        public TimeSpan RetryAfter { get; }

        /// <summary>
        /// The ID of the failed request, which you can search for in the server's logs.
        /// </summary>
        public string? RequestId => Problem.RequestId;

        /// <summary>The server's problem document. Some codes add fields to it.</summary>
        public string? ProblemJson => Problem.Text;

        internal Problem Problem { get; } = Problem.None;

        // A cooldown can last minutes, so the game should show it instead of waiting. Failed rules
        // would fail again.
        internal bool IsTemporary =>
            Code is not ("invalid_argument" or "cooldown" or "rules_failed")
            && Status is null or >= 500 or 408 or 429;

        /// <summary>
        /// True for a temporary rejection that says that its attempt has changed nothing.
        /// </summary>
        internal bool ReportsNoChange => IsTemporary && Status switch
        {
            429 => true,
            503 => Code is not ("outcome_unknown" or "shutting_down" or "unexpected_response"),
            _ => false,
        };

        /// <summary>True if the failed attempt may still have changed something.</summary>
        internal bool MayHaveTakenEffect => IsTemporary && !ReportsNoChange;

        /// <summary>
        /// Returns an <c>outcome_unknown</c> error. It omits this error's message, which can say
        /// that nothing was changed.
        /// </summary>
        internal GamemeshException ToOutcomeUnknown()
        {
            var message = $"The request may have taken effect. Its last attempt failed with {Code}.";
            return new GamemeshException("outcome_unknown", message, this) { Limit = Limit };
        }

        /// <summary>
        /// Prefers a transient error, so that one wrong address does not stop the retries for the
        /// others.
        /// </summary>
        internal GamemeshException PreferTemporary(GamemeshException? previous)
        {
            if (previous == null || !previous.IsTemporary)
            {
                return this;
            }

            var isFromServer = Status != null;
            return IsTemporary && isFromServer ? this : previous;
        }
    }
}

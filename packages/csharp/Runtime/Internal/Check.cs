#nullable enable
using System;
using System.Linq;
using System.Text.RegularExpressions;

namespace Gamemesh.Internal
{
    /// <summary>Validates arguments before they are sent, because the server closes the socket on an invalid message.</summary>
    internal static class Check
    {
        private const int MaxJsonDepth = 31, MaxMetadataLength = 4096, MaxMetadataDepth = 8, MaxIntegerDigits = 21;
        private static readonly Regex Region = new(@"^[a-z0-9-]{1,32}\z");
        private static readonly Regex BearerToken = new(@"^[A-Za-z0-9_.~+/=-]{1,8192}\z");
        private static readonly Regex LoneSurrogate =
            new(@"[\uD800-\uDBFF](?![\uDC00-\uDFFF])|(?<![\uD800-\uDBFF])[\uDC00-\uDFFF]");

        public static void That(bool isValid, string name, string requirement)
        {
            if (!isValid) throw new ArgumentException($"{name} must {requirement}.", name);
        }

        public static bool IsRegion(string? name) => name != null && Region.IsMatch(name);

        public static bool IsToken(string? token) => token != null && BearerToken.IsMatch(token);

        /// <summary>Returns the URL without a trailing slash, or null if it cannot be a server's address.</summary>
        public static string? NormalizeUrl(string? url) =>
            Uri.TryCreate(url, UriKind.Absolute, out var uri) && uri.Scheme is "http" or "https"
                && uri.UserInfo + uri.Query + uri.Fragment == "" ? uri.AbsoluteUri.TrimEnd('/') : null;

        public static void UserId(string? id, string name) => That(
            id != null && id.Any(c => !char.IsWhiteSpace(c) && c != '\uFEFF') && id.Count(c => !char.IsLowSurrogate(c)) <= 128
                && !id.Any(char.IsControl) && !LoneSurrogate.IsMatch(id),
            name, "have 1 to 128 characters, not be blank, and have no control characters or lone surrogates");

        public static Json Json(string? text, string name, int maxLength)
        {
            var json = text?.Length <= maxLength ? Internal.Json.Parse(text!, MaxJsonDepth, IsStorable) : null;
            That(json != null, name, $"be valid JSON of at most {maxLength} characters and {MaxJsonDepth} levels");
            return json!;
        }

        public static Json Metadata(string text, string name)
        {
            var length = text.Length;
            var json = length > MaxMetadataLength ? null : Internal.Json.Parse(text, MaxMetadataDepth, value =>
            {
                if (value.Text is not { } number || !char.IsDigit(number[number.Length - 1])) return IsStorable(value);
                // The server applies the limit after it has written out exponents, as in 1e20.
                if (number.Any(char.IsLetter)) length += MaxIntegerDigits;
                var digits = number.TrimStart('-');
                return IsStorable(value) && (digits.Length <= MaxIntegerDigits || !digits.All(char.IsDigit));
            });
            That(json?.IsObject == true && length <= MaxMetadataLength, name, $"be a JSON object of at most {MaxMetadataLength} "
                + $"characters and {MaxMetadataDepth} levels, whose integers have at most {MaxIntegerDigits} digits");
            return json!;
        }

        private static bool IsStorable(Json value) => value.String is { } text
            ? !LoneSurrogate.IsMatch(text)
            : value.Text is null or "true" or "false" || Math.Abs(value.Double) <= double.MaxValue;
    }
}

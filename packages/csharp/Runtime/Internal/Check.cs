#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;
using System.Text.RegularExpressions;

namespace Gamemesh.Internal
{
    /// <summary>
    /// Validates arguments before they are sent, because the server closes the socket on an invalid
    /// message.
    /// </summary>
    internal static class Check
    {
        private const int MaxUrls = 32;
        private const int MaxUserIdLength = 128;
        private const int MaxChatLength = 500;
        private const int MaxJsonDepth = 31;
        private const int MaxMetadataLength = 4096;
        private const int MaxMetadataDepth = 8;
        private const int MaxIntegerDigits = 21;

        private static readonly Regex Region = new(@"^[a-z0-9-]{1,32}\z");
        private static readonly Regex BearerToken = new(@"^[A-Za-z0-9_.~+/=-]{1,8192}\z");
        private static readonly Regex LoneSurrogate =
            new(@"[\uD800-\uDBFF](?![\uDC00-\uDFFF])|(?<![\uD800-\uDBFF])[\uDC00-\uDFFF]");

        public static void That(bool isValid, string name, string requirement)
        {
            if (!isValid)
            {
                throw new ArgumentException($"{name} must {requirement}.", name);
            }
        }

        public static void NotNull(object? value, string name)
        {
            if (value == null)
            {
                throw new ArgumentNullException(name);
            }
        }

        public static bool IsRegion(string? name) => name != null && Region.IsMatch(name);

        public static bool IsToken(string? token) => token != null && BearerToken.IsMatch(token);

        /// <summary>Returns the normalized URLs.</summary>
        public static string[] Urls(IEnumerable<string> urls, string name)
        {
            NotNull(urls, name);
            var addresses = urls.Select(NormalizeUrl).ToArray();
            That(
                addresses.Length > 0 && addresses.Length <= MaxUrls && !addresses.Contains(null),
                name,
                $"have 1 to {MaxUrls} HTTP or HTTPS URLs without credentials, query or fragment");
            return addresses!;
        }

        /// <summary>
        /// Returns the URL without a trailing slash, or null if it cannot be a server's address.
        /// </summary>
        public static string? NormalizeUrl(string? url)
        {
            if (!Uri.TryCreate(url, UriKind.Absolute, out var uri))
            {
                return null;
            }

            var isHttp = uri.Scheme is "http" or "https";
            var isPlain = uri.UserInfo == "" && uri.Query == "" && uri.Fragment == "";
            return isHttp && isPlain ? uri.AbsoluteUri.TrimEnd('/') : null;
        }

        public static void UserId(string? id, string name)
        {
            That(
                id != null && IsUserId(id),
                name,
                $"have 1 to {MaxUserIdLength} characters, not be blank, "
                    + "and have no control characters or lone surrogates");
        }

        public static void ChatText(string? text, string name)
        {
            That(
                text != null
                    && CountCodePoints(text) is > 0 and <= MaxChatLength
                    && !LoneSurrogate.IsMatch(text),
                name,
                $"have 1 to {MaxChatLength} characters and no lone surrogates");
        }

        public static Json Json(string? text, string name, int maxLength)
        {
            var scalars = new List<Json>();
            var json = text != null && text.Length <= maxLength
                ? JsonParser.Parse(text, MaxJsonDepth, scalars)
                : null;

            That(
                json != null && scalars.All(IsStorable),
                name,
                $"be valid JSON of at most {maxLength} characters and {MaxJsonDepth} levels");
            return json!;
        }

        public static Json? OptionalJson(string? text, string name, int maxLength) =>
            text == null ? null : Json(text, name, maxLength);

        public static Json Metadata(string text, string name)
        {
            var scalars = new List<Json>();
            var json = text.Length <= MaxMetadataLength
                ? JsonParser.Parse(text, MaxMetadataDepth, scalars)
                : null;

            // The server applies the limit after it has written out exponents, as in 1e20.
            var storedLength = text.Length + scalars.Count(HasExponent) * MaxIntegerDigits;
            var isValid = json != null
                && json.IsObject
                && storedLength <= MaxMetadataLength
                && scalars.All(value => IsStorable(value) && !IsOversizedInteger(value));

            That(
                isValid,
                name,
                $"be a JSON object of at most {MaxMetadataLength} characters "
                    + $"and {MaxMetadataDepth} levels, "
                    + $"whose integers have at most {MaxIntegerDigits} digits");
            return json!;
        }

        private static bool IsUserId(string id)
        {
            var isBlank = id.All(c => char.IsWhiteSpace(c) || c == '\uFEFF');
            return !isBlank
                && CountCodePoints(id) <= MaxUserIdLength
                && !id.Any(char.IsControl)
                && !LoneSurrogate.IsMatch(id);
        }

        private static int CountCodePoints(string text) =>
            text.Count(c => !char.IsLowSurrogate(c));

        private static bool IsStorable(Json value) => value.Kind switch
        {
            JsonKind.String => !LoneSurrogate.IsMatch(value.AsString()),
            JsonKind.Number => Math.Abs(value.AsDouble()) <= double.MaxValue,
            _ => true,
        };

        private static bool HasExponent(Json value) =>
            value.Kind == JsonKind.Number && value.ToString().Any(char.IsLetter);

        private static bool IsOversizedInteger(Json value)
        {
            var digits = value.ToString().TrimStart('-');
            return digits.Length > MaxIntegerDigits && digits.All(char.IsDigit);
        }
    }
}

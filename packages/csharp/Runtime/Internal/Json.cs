#nullable enable
using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using System.Text.RegularExpressions;

namespace Gamemesh.Internal
{
    /// <summary>
    /// An immutable JSON value that keeps its source text, so that a game can parse its state with its own serializer.
    /// Reading a missing or mistyped field returns a default value, so an unexpected message cannot throw.
    /// </summary>
    internal sealed class Json
    {
        public static readonly Json Null = new("null", 0, 4);
        private static readonly Regex NeedsEscape = new(@"[""\\\x00-\x1f]");

        private readonly string _source;
        private readonly int _start;
        private int _end;
        private List<Json>? _items;
        private Dictionary<string, Json>? _fields;

        private Json(string source, int start, int end) => (_source, _start, _end) = (source, start, end);

        public Json this[string name] => _fields != null && _fields.TryGetValue(name, out var field) ? field : Null;
        public IEnumerable<Json> Items => _items ?? Enumerable.Empty<Json>();
        public bool Exists => _source[_start] != 'n';
        public bool IsTrue => _source[_start] == 't';
        public bool IsObject => _fields != null;
        /// <summary>The source text, or null for a JSON null.</summary>
        public string? Text => Exists ? ToString() : null;
        public string? String =>
            _source[_start] == '"' ? Regex.Unescape(_source.Substring(_start + 1, _end - _start - 2)) : null;
        public string[] Strings => Items.Select(item => item.String ?? "").ToArray();
        public long Long => long.TryParse(Text, NumberStyles.Integer, CultureInfo.InvariantCulture, out var n) ? n : 0;
        public double Double =>
            double.TryParse(Text, NumberStyles.Float, CultureInfo.InvariantCulture, out var n) ? n : double.NaN;

        public override string ToString() => _source.Substring(_start, _end - _start);

        /// <summary>Returns null if the text is not JSON, is too deep, or has a key or scalar that is not allowed.</summary>
        public static Json? Parse(string text, int maxDepth = 512, Func<Json, bool>? isAllowed = null)
        {
            const string space = " \t\r\n", digits = "0123456789";
            var at = 0;
            var root = ReadValue(0);
            return at == text.Length ? root : null;

            Json? ReadValue(int depth)
            {
                SkipAll(space);
                var value = new Json(text, at, at);
                var isScalar = !Skip("[{");
                if (!(isScalar ? SkipScalar() : depth < maxDepth && ReadMembers(value, depth))) return null;
                value._end = at;
                SkipAll(space);
                return isScalar && isAllowed?.Invoke(value) == false ? null : value;
            }

            bool ReadMembers(Json parent, int depth)
            {
                if (text[at - 1] == '{') parent._fields = new();
                else parent._items = new();
                var end = parent.IsObject ? "}" : "]";
                SkipAll(space);
                if (Skip(end)) return true;
                do
                {
                    if (ReadValue(depth + 1) is not { } item) return false;
                    if (!parent.IsObject) parent._items!.Add(item);
                    else if (item.String is { } key && Skip(":") && ReadValue(depth + 1) is { } field)
                        parent._fields![key] = field;
                    else return false;
                } while (Skip(","));
                return Skip(end);
            }

            bool SkipScalar()
            {
                if (Skip("\"")) return SkipRestOfString();
                if (SkipWord("true") || SkipWord("false") || SkipWord("null")) return true;
                Skip("-");
                if (!(Skip("0") || SkipAll(digits)) || (Skip(".") && !SkipAll(digits))) return false;
                if (!Skip("eE")) return true;
                Skip("+-");
                return SkipAll(digits);
            }

            bool SkipRestOfString()
            {
                const string hex = digits + "abcdefABCDEF";
                while (!Skip("\""))
                {
                    if (at == text.Length || text[at] < ' ') return false;
                    if (text[at++] != '\\' || Skip("\"\\/bfnrt")) continue;
                    if (!(Skip("u") && Skip(hex) && Skip(hex) && Skip(hex) && Skip(hex))) return false;
                }
                return true;
            }

            bool Skip(string anyOf) => Advance(at < text.Length && anyOf.IndexOf(text[at]) >= 0, 1);
            bool SkipWord(string word) => Advance(string.CompareOrdinal(text, at, word, 0, word.Length) == 0, word.Length);

            bool SkipAll(string anyOf)
            {
                var start = at;
                while (Skip(anyOf)) { }
                return at > start;
            }

            bool Advance(bool isMatch, int length)
            {
                if (isMatch) at += length;
                return isMatch;
            }
        }

        /// <summary>Writes an object, and omits the fields whose value is null.</summary>
        public static string Write(params (string Name, object? Value)[] fields) =>
            "{" + string.Join(",", fields.Where(f => f.Value != null).Select(f => $"{Format(f.Name)}:{Format(f.Value!)}")) + "}";

        private static string Format(object value) => value switch
        {
            string text => '"' + NeedsEscape.Replace(text, found => $"\\u{(int)found.Value[0]:x4}") + '"',
            bool flag => flag ? "true" : "false",
            IEnumerable<string> items => "[" + string.Join(",", items.Select(Format)) + "]",
            _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
        };
    }
}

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
        private static readonly Regex Token = new(
            @"\G[ \t\r\n]*(""(?>(?:[^""\\\x00-\x1f]+|\\[""\\/bfnrt]|\\u[0-9a-fA-F]{4})*)""" +
            @"|-?(?:0|[1-9][0-9]*)(?:\.[0-9]+)?(?:[eE][+-]?[0-9]+)?|true|false|null|[\[\]{}:,]|\z)");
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
        public static Json? Parse(string text, int maxDepth = 64, Func<Json, bool>? isAllowed = null)
        {
            var position = 0;
            try
            {
                var value = ReadValue(Next(), 0);
                return Next().Length == 0 ? value : null;
            }
            catch (FormatException) { return null; }

            Group Next()
            {
                var token = Token.Match(text, position).Groups[1];
                position = token.Success ? token.Index + token.Length : throw new FormatException();
                return token;
            }

            char First(Group token) => token.Length > 0 ? text[token.Index] : throw new FormatException();

            Json ReadValue(Group token, int depth)
            {
                var value = new Json(text, token.Index, position);
                if (First(token) is ']' or '}' or ':' or ',') throw new FormatException();
                if (First(token) == '{') value._fields = new();
                else if (First(token) == '[') value._items = new();
                else return isAllowed?.Invoke(value) == false ? throw new FormatException() : value;
                if (depth >= maxDepth) throw new FormatException();
                var isFirst = true;
                for (token = Next(); First(token) != (value.IsObject ? '}' : ']'); token = Next(), isFirst = false)
                {
                    if (!isFirst) token = First(token) == ',' ? Next() : throw new FormatException();
                    var item = ReadValue(token, depth + 1);
                    if (value._items != null) value._items.Add(item);
                    else if (item.String is { } key && First(Next()) == ':') value._fields![key] = ReadValue(Next(), depth + 1);
                    else throw new FormatException();
                }
                value._end = position;
                return value;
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

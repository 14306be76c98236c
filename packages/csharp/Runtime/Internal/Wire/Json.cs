#nullable enable
using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using System.Text.RegularExpressions;

namespace Gamemesh.Internal
{
    internal enum JsonKind
    {
        Null,
        True,
        False,
        Number,
        String,
        Array,
        Object,
    }

    /// <summary>
    /// An immutable JSON value that keeps its source text, so that a game can parse its state with
    /// its own serializer. Reading a missing or mistyped field returns a default value, so an
    /// unexpected message cannot throw.
    /// </summary>
    internal sealed class Json
    {
        public static readonly Json Null = new(JsonKind.Null, "null", 0, 4);

        private readonly string _source;
        private readonly int _start;
        private readonly int _length;
        private readonly List<Json>? _items;
        private readonly Dictionary<string, Json>? _fields;

        public Json(
            JsonKind kind,
            string source,
            int start,
            int end,
            List<Json>? items = null,
            Dictionary<string, Json>? fields = null)
        {
            Kind = kind;
            _source = source;
            _start = start;
            _length = end - start;
            _items = items;
            _fields = fields;
        }

        public JsonKind Kind { get; }
        public bool Exists => Kind != JsonKind.Null;
        public bool IsTrue => Kind == JsonKind.True;
        public bool IsObject => Kind == JsonKind.Object;
        public IEnumerable<Json> Items => _items ?? Enumerable.Empty<Json>();

        /// <summary>The source text, or null for a JSON null.</summary>
        public string? Text => Exists ? ToString() : null;

        public Json this[string name] =>
            _fields != null && _fields.TryGetValue(name, out var value) ? value : Null;

        /// <summary>True if the field is present, even if it is null.</summary>
        public bool Has(string name) => _fields?.ContainsKey(name) ?? false;

        public string? AsString()
        {
            if (Kind != JsonKind.String)
            {
                return null;
            }

            // Every JSON escape has the same meaning in a regular expression.
            return Regex.Unescape(_source.Substring(_start + 1, _length - 2));
        }

        public string[] AsStrings() => Items.Select(item => item.AsString() ?? "").ToArray();

        public long AsLong()
        {
            var culture = CultureInfo.InvariantCulture;
            return long.TryParse(Text, NumberStyles.Integer, culture, out var number) ? number : 0;
        }

        public long? AsOptionalLong() => Exists ? AsLong() : (long?)null;

        public double AsDouble()
        {
            var culture = CultureInfo.InvariantCulture;
            var isNumber = double.TryParse(Text, NumberStyles.Float, culture, out var number);
            return isNumber ? number : double.NaN;
        }

        public DateTimeOffset? AsTime()
        {
            var culture = CultureInfo.InvariantCulture;
            var isTime = DateTimeOffset.TryParse(AsString(), culture, default, out var time);
            return isTime ? time : (DateTimeOffset?)null;
        }

        public override string ToString() => _source.Substring(_start, _length);
    }
}

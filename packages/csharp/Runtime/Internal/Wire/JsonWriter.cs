#nullable enable
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using System.Text.RegularExpressions;

namespace Gamemesh.Internal
{
    /// <summary>
    /// A request body or a socket message. Each one writes its own fields, because IL2CPP can strip
    /// members that only reflection uses.
    /// </summary>
    internal interface IJsonWritable
    {
        void WriteTo(JsonWriter writer);
    }

    /// <summary>Writes one JSON object, and omits the fields whose value is null.</summary>
    internal sealed class JsonWriter
    {
        private static readonly Regex NeedsEscape = new(@"[""\\\x00-\x1f]");

        private readonly List<string> _fields = new();

        public static string Serialize(IJsonWritable value)
        {
            var writer = new JsonWriter();
            value.WriteTo(writer);
            return writer.ToString();
        }

        public void Write(string name, bool value) => WriteRaw(name, value ? "true" : "false");

        public void Write(string name, long? value) =>
            WriteRaw(name, value?.ToString(CultureInfo.InvariantCulture));

        public void Write(string name, Json? value) => WriteRaw(name, value?.ToString());

        public void Write(string name, string? value)
        {
            if (value != null)
            {
                WriteRaw(name, Quote(value));
            }
        }

        public void Write(string name, IEnumerable<string>? values)
        {
            if (values != null)
            {
                WriteRaw(name, "[" + string.Join(",", values.Select(Quote)) + "]");
            }
        }

        public void Write(string name, IReadOnlyDictionary<string, double> values)
        {
            var nested = new JsonWriter();
            foreach (var entry in values)
            {
                nested.WriteRaw(entry.Key, entry.Value.ToString(CultureInfo.InvariantCulture));
            }

            WriteRaw(name, nested.ToString());
        }

        public override string ToString() => "{" + string.Join(",", _fields) + "}";

        private void WriteRaw(string name, string? json)
        {
            if (json != null)
            {
                _fields.Add(Quote(name) + ":" + json);
            }
        }

        private static string Quote(string text)
        {
            var escaped = NeedsEscape.Replace(text, found => $"\\u{(int)found.Value[0]:x4}");
            return "\"" + escaped + "\"";
        }
    }
}

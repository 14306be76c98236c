#nullable enable
using System.Collections.Generic;

namespace Gamemesh.Internal
{
    /// <summary>
    /// A strict JSON parser. Each Read method returns null if the text is invalid.
    /// </summary>
    internal sealed class JsonParser
    {
        private const string Whitespace = " \t\r\n";
        private const string Digits = "0123456789";
        private const string HexDigits = Digits + "abcdefABCDEF";

        private readonly string _text;
        private readonly List<Json>? _scalars;
        private int _position;

        private JsonParser(string text, List<Json>? scalars)
        {
            _text = text;
            _scalars = scalars;
        }

        private bool IsAtEnd => _position == _text.Length;

        /// <summary>
        /// Returns null if the text is not JSON or is too deep. Adds every key and scalar value to
        /// <paramref name="scalars"/>, even those that a repeated key replaces.
        /// </summary>
        public static Json? Parse(string text, int maxDepth = 512, List<Json>? scalars = null)
        {
            var parser = new JsonParser(text, scalars);
            var root = parser.ReadValue(maxDepth);
            return parser.IsAtEnd ? root : null;
        }

        private Json? ReadValue(int levelsLeft)
        {
            SkipAll(Whitespace);
            if (IsAtEnd)
            {
                return null;
            }

            var value = _text[_position] switch
            {
                '{' or '[' when levelsLeft == 0 => null,
                '{' => ReadObject(levelsLeft - 1),
                '[' => ReadArray(levelsLeft - 1),
                '"' => ReadString(),
                't' => ReadKeyword("true", JsonKind.True),
                'f' => ReadKeyword("false", JsonKind.False),
                'n' => ReadKeyword("null", JsonKind.Null),
                _ => ReadNumber(),
            };
            SkipAll(Whitespace);
            return value;
        }

        private Json? ReadObject(int levelsLeft)
        {
            var start = _position;
            var fields = new Dictionary<string, Json>();
            SkipOne("{");
            SkipAll(Whitespace);

            while (!SkipOne("}"))
            {
                if (fields.Count > 0 && !SkipOne(","))
                {
                    return null;
                }

                var key = ReadValue(levelsLeft)?.AsString();
                if (key == null || !SkipOne(":"))
                {
                    return null;
                }

                var value = ReadValue(levelsLeft);
                if (value == null)
                {
                    return null;
                }

                fields[key] = value;
            }

            return new Json(JsonKind.Object, _text, start, _position, fields: fields);
        }

        private Json? ReadArray(int levelsLeft)
        {
            var start = _position;
            var items = new List<Json>();
            SkipOne("[");
            SkipAll(Whitespace);

            while (!SkipOne("]"))
            {
                if (items.Count > 0 && !SkipOne(","))
                {
                    return null;
                }

                var item = ReadValue(levelsLeft);
                if (item == null)
                {
                    return null;
                }

                items.Add(item);
            }

            return new Json(JsonKind.Array, _text, start, _position, items);
        }

        private Json? ReadString()
        {
            var start = _position;
            SkipOne("\"");

            while (!SkipOne("\""))
            {
                if (IsAtEnd || _text[_position] < ' ')
                {
                    return null;
                }

                var isEscape = _text[_position] == '\\';
                _position++;
                if (isEscape && !SkipEscapeCode())
                {
                    return null;
                }
            }

            return FinishScalar(JsonKind.String, start);
        }

        private Json? ReadNumber()
        {
            var start = _position;
            SkipOne("-");
            if (!SkipOne("0") && !SkipAll(Digits))
            {
                return null;
            }

            if (SkipOne(".") && !SkipAll(Digits))
            {
                return null;
            }

            if (SkipOne("eE"))
            {
                SkipOne("+-");
                if (!SkipAll(Digits))
                {
                    return null;
                }
            }

            return FinishScalar(JsonKind.Number, start);
        }

        private Json? ReadKeyword(string keyword, JsonKind kind)
        {
            var start = _position;
            if (string.CompareOrdinal(_text, start, keyword, 0, keyword.Length) != 0)
            {
                return null;
            }

            _position += keyword.Length;
            return FinishScalar(kind, start);
        }

        private Json FinishScalar(JsonKind kind, int start)
        {
            var scalar = new Json(kind, _text, start, _position);
            _scalars?.Add(scalar);
            return scalar;
        }

        private bool SkipEscapeCode()
        {
            if (!SkipOne("u"))
            {
                return SkipOne("\"\\/bfnrt");
            }

            for (var count = 0; count < 4; count++)
            {
                if (!SkipOne(HexDigits))
                {
                    return false;
                }
            }

            return true;
        }

        /// <summary>Returns false if the next character is not one of these.</summary>
        private bool SkipOne(string characters)
        {
            if (!IsAt(characters))
            {
                return false;
            }

            _position++;
            return true;
        }

        /// <summary>Returns false if there was nothing to skip.</summary>
        private bool SkipAll(string characters)
        {
            var start = _position;
            while (IsAt(characters))
            {
                _position++;
            }

            return _position > start;
        }

        private bool IsAt(string characters) =>
            !IsAtEnd && characters.IndexOf(_text[_position]) >= 0;
    }
}

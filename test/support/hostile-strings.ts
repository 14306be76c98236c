import * as fc from 'fast-check'

const LAST_CODE_POINT = 0x10ffff

/** Characters that delimit our keys and IDs, or that begin an escape in one of our formats. */
const DELIMITERS = [' ', ':', '/', '.', ',', '|', '%', '"', '\\', '\n', '\u2028', '\ufeff']
/** The code points at which UTF-8 changes its length or its rules. */
const BOUNDARIES = [0, 0x7f, 0x80, 0x7ff, 0x800, 0xd800, 0xdbff, 0xdc00, 0xdfff, 0xfffd, 0xffff, 0x10000]
/** Encoders switch to another code path, or to a longer length prefix, near these lengths. */
const LENGTHS = [0, 16, 32, 48, 64, 128, 256]

const character = fc.oneof(
  fc.nat({ max: 0x1f }).map((code) => String.fromCodePoint(code)),
  fc.constantFrom(...DELIMITERS),
  fc.constantFrom(...BOUNDARIES, LAST_CODE_POINT).map((code) => String.fromCodePoint(code)),
  fc.nat({ max: LAST_CODE_POINT }).map((code) => String.fromCodePoint(code)),
)

const length = fc
  .tuple(fc.constantFrom(...LENGTHS), fc.integer({ min: -2, max: 2 }))
  .map(([boundary, offset]) => Math.max(0, boundary + offset))

/**
 * Generates any string, including one with lone surrogates.
 * Most are a run of letters with a few hostile characters in it.
 */
export const hostileString: fc.Arbitrary<string> = fc.oneof(
  { weight: 1, arbitrary: fc.constantFrom('', '__proto__', 'constructor') },
  {
    weight: 19,
    arbitrary: fc
      .tuple(fc.string({ unit: character, maxLength: 4 }), length, fc.nat())
      .map(([hostile, total, position]) => {
        const letters = 'a'.repeat(Math.max(0, total - hostile.length))
        const index = position % (letters.length + 1)
        return letters.slice(0, index) + hostile + letters.slice(index)
      }),
  },
)

/** A decoder that takes NUL for the end of a string reads the next byte as a type or a length. */
const nulAndControl = fc.nat({ max: 0x1f }).map((code) => String.fromCodePoint(0, code))

/** Generates strings for a field with a limit, which are often as long as the field allows. Some have only letters. */
export function hostileStringUpTo(maxLength: number): fc.Arbitrary<string> {
  const total = fc.oneof(
    length.map((boundary) => Math.min(boundary, maxLength)),
    fc.integer({ min: maxLength - 1, max: maxLength }),
    fc.nat({ max: maxLength }),
  )
  // A repeated multibyte character reaches the limits that count bytes.
  const filler = fc.oneof({ weight: 4, arbitrary: fc.constantFrom('a', 'b', 'c') }, character)
  const insertions = fc.array(fc.tuple(fc.oneof(character, nulAndControl), fc.nat()), { maxLength: 4 })

  return fc.tuple(total, filler, insertions).map(([units, fill, hostileParts]) => {
    const parts = Array.from({ length: units }, () => fill)
    for (const [part, position] of hostileParts) parts.splice(position % (units + 1), 0, part)
    return parts.join('').slice(0, units)
  })
}

// The requirements for JSON that comes from a player. The API's schemas, tests and local play all apply these.
import { MatchRejectedError } from './errors.ts'

type Requirement = readonly [isMet: (json: string) => boolean, message: string]

/** Some game engines cannot parse a lone surrogate, so storing one would break the live feed for those games. */
export const NO_LONE_SURROGATES: Requirement = [
  // `JSON.stringify` escapes a surrogate only if it is unpaired.
  (json) => !json.replaceAll('\\\\', '').includes('\\ud'),
  'must not contain lone surrogates',
]

/** Rules often use a player's input as a key, and `object['__proto__']` is the prototype of every object. */
export const NO_PROTO: Requirement = [
  (json) => !/(?:^|[^\\])"__proto__"/.test(json),
  'must not contain "__proto__" as a key or a string',
]

export function atMostBytes(maxBytes: number): Requirement {
  return [(json) => Buffer.byteLength(json) <= maxBytes, `must be at most ${maxBytes} bytes of JSON`]
}

/** Rejects what the API would not pass to the rules. */
export function serializeInput(name: string, maxBytes: number, value: unknown): string {
  const json: string | undefined = JSON.stringify(value)
  if (json === undefined) throw new MatchRejectedError('invalid_request', `${name} is required`)

  for (const [isMet, message] of [NO_LONE_SURROGATES, atMostBytes(maxBytes), NO_PROTO])
    if (!isMet(json)) throw new MatchRejectedError('invalid_request', `${name} ${message}`)
  return json
}

import { createHash, createHmac } from 'node:crypto'
import { v5 } from 'uuid'

/** Crockford's base32 has no I, L, O or U, so a code is easy to read aloud. */
const ALPHABET = '0123456789ABCDEFGHJKMNPQRSTVWXYZ'
const CODE_LENGTH = 8
const CODE = new RegExp(`^[${ALPHABET}]{${CODE_LENGTH}}$`)
const MATCH_ID_NAMESPACE = '6f1d3c52-8a47-4e0b-9b65-2c7e5d90a1f3'

/** Derives a code from a random ID. */
export function createCode(randomId: string): string {
  const bytes = createHash('sha256').update(randomId).digest().subarray(0, CODE_LENGTH)
  return withHyphen([...bytes].map((byte) => ALPHABET[byte % ALPHABET.length]).join(''))
}

/** Returns the canonical form of a code that a player typed, or undefined if the input is not a code. */
export function parseCode(input: string): string | undefined {
  const characters = input.toUpperCase().replace(/[-\s]/g, '').replace(/[IL]/g, '1').replaceAll('O', '0')
  return CODE.test(characters) ? withHyphen(characters) : undefined
}

/**
 * The match ID follows from the code, so no lookup table is needed. Spectators know the ID, and could try every code
 * offline if the ID did not also depend on a key.
 */
export function lobbyMatchId(key: string, code: string): string {
  return v5(createHmac('sha256', key).update(`lobby ${code}`).digest('hex'), MATCH_ID_NAMESPACE)
}

function withHyphen(characters: string): string {
  return `${characters.slice(0, CODE_LENGTH / 2)}-${characters.slice(CODE_LENGTH / 2)}`
}

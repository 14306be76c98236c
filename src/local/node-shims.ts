// What the engine needs from Node. `scripts/build-web.js` substitutes this file, so the engine has no browser code.
import { hmac } from '@noble/hashes/hmac.js'
import { sha256 } from '@noble/hashes/sha2.js'

const encoder = new TextEncoder()

export const Buffer = { byteLength: (value: string) => encoder.encode(value).length }

export const types = {
  isDate: (value: unknown) => value instanceof Date,
  isMap: (value: unknown) => value instanceof Map,
  isSet: (value: unknown) => value instanceof Set,
}

/** Supports only the calls that `drawRandom` makes. Web Crypto has no synchronous HMAC. */
export function createHmac(_algorithm: 'sha256', key: string) {
  function digest(message: string) {
    const bytes = hmac(sha256, encoder.encode(key), encoder.encode(message))
    const readUIntBE = (offset: number, length: number) =>
      bytes.subarray(offset, offset + length).reduce((sum, byte) => sum * 256 + byte, 0)
    return { readUIntBE }
  }

  return { update: (message: string) => ({ digest: () => digest(message) }) }
}

/** The engine calls these only for game servers, and for longer move IDs than the client's. */
function unavailable(): never {
  throw new Error('local play does not have this function of node:crypto')
}

export { unavailable as createHash, unavailable as timingSafeEqual }

import { createHash } from 'node:crypto'

const SHOWN_DIGITS = 16

/** The trace hash of levels that keep no trace. */
export function resultHash(result: object): string {
  return createHash('sha256').update(JSON.stringify(result), 'utf8').digest('hex').slice(0, SHOWN_DIGITS)
}

// A match in a queue with `max_state_kib: 64` has 40 KiB of state when the studio lowers the setting, or rolls back to
// a release without it. Under the new limit, every move would fail, and the players could not even see the game. The
// same would happen on the old servers while a higher limit rolls out. So a match's limit only ever rises: each event
// stores the queue's limit in the row if it is higher, and every server uses the higher of the row's limit and its own.
import { MAX_RULES_STATE_BYTES, MAX_STATE_BYTES, MAX_VIEW_BYTES, type MatchConfig } from '../match-config.ts'
import type { Match } from '../match.ts'
import { toJson, TooLargeError } from './to-json.ts'

export const MAX_STATE_KIB_RANGE = `an integer from ${MAX_STATE_BYTES / 1024} to ${MAX_RULES_STATE_BYTES / 1024}`

/** Checks the setting in local play and in tests, which have no queue file. */
export function isValidMaxStateKib(kib: number): boolean {
  return Number.isInteger(kib) && kib * 1024 >= MAX_STATE_BYTES && kib * 1024 <= MAX_RULES_STATE_BYTES
}

/** Apply this before every call of the rules. */
export function raiseStateLimit<M extends Match>(match: M, queue: MatchConfig | undefined): M {
  const { maxStateBytes = MAX_STATE_BYTES } = queue ?? {}
  return maxStateBytes > (match.maxStateBytes ?? MAX_STATE_BYTES) ? { ...match, maxStateBytes } : match
}

const CEILING_BYTES = { state: MAX_RULES_STATE_BYTES, view: MAX_VIEW_BYTES }
const HOW_TO_SHRINK = { state: 'move its history to the log', view: 'omit what the player does not need' }

/** Serializes a state or a view. If it is too large, the error says whether `max_state_kib` can help. */
export function toLimitedJson(
  name: 'state' | 'view',
  value: unknown,
  maxStateBytes = MAX_STATE_BYTES,
): string {
  const ceilingBytes = CEILING_BYTES[name]
  try {
    return toJson(name, value, Math.min(maxStateBytes, ceilingBytes))
  } catch (error) {
    if (!(error instanceof TooLargeError)) throw error

    const remedy =
      maxStateBytes < ceilingBytes
        ? `make it smaller, or raise the queue's max_state_kib, which allows a ${name} of up to ${ceilingBytes / 1024} KiB`
        : `max_state_kib cannot allow a larger ${name}, so make it smaller (for example, ${HOW_TO_SHRINK[name]})`
    throw new TooLargeError(`${error.message}; ${remedy}`)
  }
}

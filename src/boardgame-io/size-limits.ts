// Many games store a move's arguments without checking them. Suppose that Ann pads hers until the state is almost full.
// Bob's ordinary move is then the one that exceeds the limit. If the server rejected it, Bob would lose on time. He
// would also lose if his view were too large to send. The adapter cannot tell who has filled the state, so it checks
// these limits before the server does, and ends such a match without a winner.
import { MAX_STATE_BYTES, MAX_VIEW_BYTES } from '../backend/matches/match-config.ts'

/** Stays free while the match runs, so that `ctx.gameover` still fits. */
const RESERVED_BYTES = 256

interface Output {
  readonly state: object
  /** Undefined while the match runs. */
  readonly result: unknown
  readonly computeViews: () => readonly unknown[]
}

/** Returns what is too large and how to fix that, or undefined if everything fits. */
export function findOverflow({ state, result, computeViews }: Output, maxStateBytes: number) {
  if (!fits(state, result ? maxStateBytes : maxStateBytes - RESERVED_BYTES))
    return `the state outgrew ${maxStateBytes / 1_024} KiB. Raise the queue's max_state_kib, lower the "undo" option, or check the arguments that moves store.`

  // Once the game is decided, a view can no longer change the winner.
  if (result)
    return fits(result, MAX_STATE_BYTES)
      ? undefined
      : `the result outgrew ${MAX_STATE_BYTES / 1_024} KiB. Put less in ctx.gameover.`

  const maxViewBytes = Math.min(maxStateBytes, MAX_VIEW_BYTES)
  return computeViews().every((view) => fits(view, maxViewBytes - RESERVED_BYTES))
    ? undefined
    : `a view outgrew ${maxViewBytes / 1_024} KiB. Return less from playerView, or raise the queue's max_state_kib, which allows a view of up to ${MAX_VIEW_BYTES / 1_024} KiB.`
}

/**
 * Like the server, it also limits the number of values, including those that JSON omits. It stops early, because
 * `cells[move] = 1` can create an array of any length.
 */
function fits(root: unknown, maxBytes: number): boolean {
  const ancestors: object[] = []
  let valueCount = 0
  let characterCount = 0

  // A replacer could count these, but it would disable V8's fast serializer.
  function mayFit(original: unknown): boolean {
    const value = hasToJson(original) ? original.toJSON('') : original
    if (typeof value === 'string') characterCount += value.length
    if (++valueCount > maxBytes || characterCount > maxBytes) return false
    if (typeof value !== 'object' || value === null) return true
    if (ancestors.includes(value))
      throw new TypeError("The game's data has a circular reference, which JSON cannot store.")

    ancestors.push(value)
    const items = Array.isArray(value) ? value : Object.values(value)
    for (const item of items) if (!mayFit(item)) return false
    ancestors.pop()
    return true
  }

  return mayFit(root) && byteLength(root) <= maxBytes
}

function hasToJson(value: unknown): value is { toJSON(key: string): unknown } {
  return typeof value === 'object' && value !== null && typeof Object(value).toJSON === 'function'
}

export function byteLength(value: unknown): number {
  return utf8Length(JSON.stringify(value))
}

/** The rules have neither `Buffer` nor `TextEncoder`. `encodeURI` writes three characters for each byte. */
function utf8Length(json: string): number {
  return json.replace(/[^ -~]+/g, (characters) => '.'.repeat(encodeURI(characters).length / 3)).length
}

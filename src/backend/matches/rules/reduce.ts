import { createHmac } from 'node:crypto'
import { z } from 'zod'
import { parseWithEscapedKeys } from '../../../base/exact-json.ts'
import { matchTimeMs } from './match-clock.ts'
import { RulesRejectedError } from '../errors.ts'
import { closeMatch } from '../life-cycle.ts'
import { MAX_STATE_BYTES } from '../match-config.ts'
import { type Match, type RulesMatch, withState } from '../match.ts'
import { currentMembers, leaveMatch } from '../roster.ts'
import type { MatchEvent, Rules, RulesContext } from './rules.ts'

/** A timer that keeps rescheduling itself must not write more often than a player can. */
const MIN_TIMER_DELAY_MS = 200
const RANDOM_BYTES = 6

const rejection = z.object({ error: z.string(), reject: z.array(z.string()).optional() })
const outcome = z.strictObject({
  state: z.unknown().refine((state) => state !== undefined, 'is required'),
  timerAtMs: z.number().nullish(),
  result: z.unknown().optional(),
  error: z.undefined().optional(),
  remove: z.array(z.string()).optional(),
  backfill: z.boolean().optional(),
})

/** Calls the studio's `reduce`, and returns the changed match. Throws `illegal_move` if it returns an error. */
export function reduce(
  rules: Rules,
  match: RulesMatch,
  event: MatchEvent,
  nowMs: number,
  updateId = '',
): Match {
  const context: RulesContext = {
    players: currentMembers(match).map(({ userId, team, skill, dataJson = 'null' }) => ({
      userId,
      team,
      skill,
      data: parseWithEscapedKeys(dataJson),
    })),
    nowMs: matchTimeMs(match),
    random: createRandom(match),
  }

  const returned = checkSynchronous(rules.reduce(parseWithEscapedKeys(match.stateJson), event, context))
  const { error, reject } = rejection.safeParse(returned).data ?? {}
  if (error !== undefined) throw new RulesRejectedError(error, reject)
  const parsed = outcome.safeParse(returned)
  if (!parsed.success)
    throw new Error(`reduce must return {state} or {error}: ${z.prettifyError(parsed.error)}`)

  const { state, timerAtMs, result = null, remove = [], backfill = match.backfill } = parsed.data
  let next: Match = {
    ...withState(match, toJson('state', state), updateId),
    backfill,
    timerAtMs:
      timerAtMs === undefined ? match.timerAtMs : scheduleTimer(timerAtMs, event, matchTimeMs(match)),
  }
  for (const userId of remove) next = leaveMatch(next, userId, nowMs, true)
  return result === null ? next : closeMatch(next, 'finished', nowMs, toJson('result', result))
}

/** Calls the studio's `view`, and returns its result as JSON. */
export function view(rules: Rules, { stateJson }: Match, userId: string): string {
  return toJson('view', checkSynchronous(rules.view(parseWithEscapedKeys(stateJson), userId)) ?? null)
}

function scheduleTimer(requestedAtMs: number | null, event: MatchEvent, nowMs: number): number | undefined {
  if (requestedAtMs === null) return undefined
  // Only a timer's own successor is delayed. Otherwise, frequent moves could postpone a fixed deadline forever.
  return event.type === 'timer' ? Math.max(requestedAtMs, nowMs + MIN_TIMER_DELAY_MS) : requestedAtMs
}

/** The numbers depend only on the match's secret and its state version, so every attempt at an event draws the same ones. */
function createRandom({ rulesSecret, stateVersion }: RulesMatch): () => number {
  let count = 0
  return () =>
    createHmac('sha256', rulesSecret)
      .update(`${stateVersion} ${count++}`)
      .digest()
      .readUIntBE(0, RANDOM_BYTES) /
    256 ** RANDOM_BYTES
}

function checkSynchronous(value: unknown): unknown {
  if (typeof Object(value).then !== 'function') return value
  // An unhandled rejection would stop the server.
  Promise.resolve(value).catch(() => {})
  throw new Error('the function returned a promise, but it must be synchronous')
}

function toJson(name: string, value: unknown): string {
  const json: string | undefined = JSON.stringify(value)
  if (json === undefined) throw new Error(`the ${name} is not a JSON value`)
  const bytes = Buffer.byteLength(json)
  if (bytes > MAX_STATE_BYTES)
    throw new Error(`the ${name} is ${bytes} bytes of JSON, but the limit is ${MAX_STATE_BYTES} bytes`)
  return json
}

import { BoundedMap } from '../../../base/bounded-map.ts'
import { errorMessage } from '../../../base/errors.ts'
import { parseWithEscapedKeys } from '../../../base/exact-json.ts'
import { fnv1a } from '../../../base/rng.ts'
import type { Runtime } from '../../../base/runtime-port.ts'
import type { MatchConfigs } from '../match-config.ts'
import { isRunningWithRules, type Match } from '../match.ts'
import { findMember } from '../roster.ts'
import { drawRandom } from './calls.ts'
import { viewTimeMs } from './match-clock.ts'
import { RulesFailedError } from './queue-rules.ts'
import { reduceCall } from './reduce.ts'
import type { RulesEvent } from './rules.ts'

/** One summary of each bug must fit in a mesh message. */
export const MAX_BUGS = 20
const MAX_MATCHES_PER_BUG = 5
const KEEP_MS = 24 * 3_600_000
const MAX_DRAWS = 10_000
/** Only a call that throws reports how many numbers it drew. */
const ASSUMED_DRAWS = 1_000

const SOURCE_LINE = /[^\s(]+:\d+(?=\)?$)/gm
/** An invalid result has no source line, so the start of Gamemesh's own message identifies the bug. */
const INVALID_PART = /^(reduce|timerAtMs|"turn"|"to"|the (state|result|summary|task|rules ran))/

/** An event of `reduce`, or a call of `view` or `spectate`. */
export type RulesStep =
  | RulesEvent
  | { readonly type: 'view'; readonly userId: string }
  | { readonly type: 'spectate' }

export interface RecentFailure {
  /** The same on every server that has the same rules. */
  readonly bugId: string
  /** The match as the call saw it. */
  readonly match: Match
  readonly step: RulesStep
  readonly message: string
  readonly source: string | undefined
  readonly drawCount: number
  readonly atMs: number
  /** Caches `serializeCall`. */
  callJson?: string
}

/** Keeps a few failed calls of each bug in memory, so that a frequent bug cannot evict a rare one. */
export class RecentFailures {
  readonly #byBug = new BoundedMap<string, RecentFailure[]>(MAX_BUGS)
  readonly #queues: MatchConfigs
  readonly #runtime: Pick<Runtime, 'wallNowMs'>

  constructor(queues: MatchConfigs, runtime: Pick<Runtime, 'wallNowMs'>) {
    this.#queues = queues
    this.#runtime = runtime
    for (const [queue, { rules }] of queues)
      rules?.onReplaced?.(() => this.#drop(({ match }) => match.queue === queue))
  }

  add(match: Match, step: RulesStep, error: unknown): void {
    const message = errorMessage(error)
    const { rulesStack = '', drawCount = ASSUMED_DRAWS } = error instanceof RulesFailedError ? error : {}
    // A player can vary a message, but not these lines. The caller's line separates bugs that share an `assert` helper.
    const [source, caller] = rulesStack.match(SOURCE_LINE) ?? []
    const digest = this.#queues.get(match.queue)?.rules?.digest
    const bugId = String(
      fnv1a(`${digest} ${step.type} ${source ?? INVALID_PART.exec(message)?.[0]} ${caller}`),
    )

    const kept = this.#byBug.get(bugId) ?? []
    this.#byBug.setAsNewest(bugId, kept)
    if (kept.some((failure) => failure.match.matchId === match.matchId)) return

    // The first match stays, so that even during a flood, an operator has time to fetch the call that the console lists.
    if (kept.length === MAX_MATCHES_PER_BUG) kept.splice(1, 1)
    kept.push({ bugId, match, step, message, source, drawCount, atMs: this.#runtime.wallNowMs() })
  }

  /** Returns the first failure of each bug, in one match or in any. The servers' statistics call this every few seconds. */
  list(matchId?: string): RecentFailure[] {
    this.#drop(({ atMs }) => this.#runtime.wallNowMs() - atMs > KEEP_MS)
    return [...this.#byBug.values()].flatMap(
      (kept) => kept.find(({ match }) => matchId === undefined || match.matchId === matchId) ?? [],
    )
  }

  erase(userId: string): void {
    this.#drop(({ match }) => findMember(match, userId) !== undefined)
  }

  #drop(shouldDrop: (failure: RecentFailure) => boolean): void {
    for (const [bugId, failures] of this.#byBug) {
      const kept = failures.filter((failure) => !shouldDrop(failure))
      if (kept.length > 0) this.#byBug.set(bugId, kept)
      else this.#byBug.delete(bugId)
    }
  }
}

/** Returns the argument of `replayCall`. It has this event's random numbers, because the secret would reveal all later ones. */
export function serializeCall({ match, step, drawCount }: RecentFailure): string {
  const common = { event: step, state: parseWithEscapedKeys(match.stateJson), nowMs: viewTimeMs(match) }
  if (step.type === 'view' || step.type === 'spectate' || !isRunningWithRules(match))
    return JSON.stringify(common)

  const { queue, playersJson, settingsJson, previousSummaryJson, seed } = reduceCall(match, step)
  return JSON.stringify({
    ...common,
    queue,
    players: parseWithEscapedKeys(playersJson),
    left: match.members.flatMap(({ userId, departure }) => (departure ? userId : [])),
    settings: parseWithEscapedKeys(settingsJson),
    previousSummary: parseWithEscapedKeys(previousSummaryJson),
    random: Array.from({ length: Math.min(drawCount, MAX_DRAWS) }, (_, index) => drawRandom(seed, index)),
  })
}

import { errorMessage } from '../../../base/errors.ts'
import { parseWithEscapedKeys } from '../../../base/exact-json.ts'
import { fnv1a } from '../../../base/rng.ts'
import type { Runtime } from '../../../base/runtime-port.ts'
import { type MatchConfigs, MAX_STATE_BYTES } from '../match-config.ts'
import { isRunningWithRules, type Match, stateLength } from '../match.ts'
import { findMember } from '../roster.ts'
import { drawRandom } from './calls.ts'
import { viewTimeMs } from './match-clock.ts'
import { RulesFailedError } from './queue-rules.ts'
import { reduceCall } from './reduce.ts'
import type { RulesEvent } from './rules.ts'

/** One summary of each bug must fit in a mesh message. */
export const MAX_LISTED_BUGS = 20
export const MAX_FAILURES = 500
/** Fewer failures are kept if their states exceed the default limit. */
const MAX_STATE_CHARACTERS = MAX_FAILURES * MAX_STATE_BYTES
const KEEP_MS = 24 * 3_600_000
const MAX_DRAWS = 10_000
/** Only a call that throws reports how many numbers it drew. */
const DEFAULT_DRAW_COUNT = 1_000

const SOURCE_LINE = /[^\s(]+:\d+(?=\)?$)/gm
/** An invalid result has no source line, so the start of Gamemesh's own message identifies the bug. */
const VALIDATION_ERROR_PREFIX = /^(reduce|timerAtMs|"turn"|"to"|the (state|result|summary|task|rules ran))/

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

/** Keeps the first failed call of each bug in each match, in memory. */
export class RecentFailures {
  /** Oldest first. */
  #failures: RecentFailure[] = []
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
    const { rulesStack = '', drawCount = DEFAULT_DRAW_COUNT } = error instanceof RulesFailedError ? error : {}
    // The studio's top two stack frames identify a bug, because a player can vary the message.
    const [source, caller] =
      rulesStack.match(SOURCE_LINE)?.filter((line) => !line.includes('node_modules')) ?? []
    const digest = this.#queues.get(match.queue)?.rules?.digest
    const bugId = String(
      fnv1a(`${digest} ${step.type} ${source ?? VALIDATION_ERROR_PREFIX.exec(message)?.[0]} ${caller}`),
    )

    if (this.#failures.some((kept) => kept.bugId === bugId && kept.match.matchId === match.matchId)) return
    this.#failures.push({ bugId, match, step, message, source, drawCount, atMs: this.#runtime.wallNowMs() })
    while (this.#isOverfull()) this.#evictOne()
  }

  /**
   * Returns the first failure of each bug, optionally in one match.
   * The statistics call this often, which expires old failures.
   */
  list(matchId?: string): RecentFailure[] {
    const oldestMs = this.#runtime.wallNowMs() - KEEP_MS
    this.#drop(({ atMs }) => atMs < oldestMs)
    const failures = this.#failures.filter(({ match }) => matchId === undefined || match.matchId === matchId)
    const bugs = groupByBug(failures).flatMap(([first]) => first ?? [])

    // Distinct lines come first, so that a broken helper with many callers cannot fill the list.
    const byLine = Map.groupBy(bugs, ({ source }) => source)
    const rank = (bug: RecentFailure) => byLine.get(bug.source)?.indexOf(bug) ?? 0
    return bugs.sort((a, b) => rank(a) - rank(b)).slice(0, MAX_LISTED_BUGS)
  }

  erase(userId: string): void {
    this.#drop(({ match }) => findMember(match, userId) !== undefined)
  }

  #isOverfull(): boolean {
    const characters = this.#failures.reduce((sum, { match }) => sum + stateLength(match), 0)
    return this.#failures.length > MAX_FAILURES || characters > MAX_STATE_CHARACTERS
  }

  /**
   * The most frequent bug makes room, so a flood evicts only itself.
   * Its first match stays, because the console links to it.
   */
  #evictOne(): void {
    const [first, second = first] = groupByBug(this.#failures).reduce((a, b) => (b.length > a.length ? b : a))
    this.#drop((failure) => failure === second)
  }

  #drop(shouldDrop: (failure: RecentFailure) => boolean): void {
    this.#failures = this.#failures.filter((failure) => !shouldDrop(failure))
  }
}

function groupByBug(failures: readonly RecentFailure[]): RecentFailure[][] {
  return [...Map.groupBy(failures, ({ bugId }) => bugId).values()]
}

/**
 * Returns the argument of `replayCall`.
 * It has this event's random numbers, because the secret would reveal all later ones.
 */
export function serializeCall({ match, step, drawCount }: RecentFailure): string {
  const common = {
    event: step,
    state: parseWithEscapedKeys(match.stateJson),
    nowMs: viewTimeMs(match),
    maxStateKib: match.maxStateBytes && match.maxStateBytes / 1024,
  }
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

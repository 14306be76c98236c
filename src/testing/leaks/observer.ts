import { LOG_TOO_LARGE } from '../../backend/matches/rules/calls.ts'
import { checkOutcome, type Outcome } from '../../backend/matches/rules/outcome.ts'
import { HIDDEN_ERROR } from '../../backend/matches/rules/reduce.ts'
import type {
  CallResult,
  ReduceCall,
  Returned,
  RulesCall,
  RulesRunner,
} from '../../backend/matches/rules/rules-runner.ts'
import type { RulesPlayer } from '../../backend/matches/rules/rules.ts'
import { parseWithEscapedKeys } from '../../base/exact-json.ts'
import type { RandomStream } from '../../base/rng.ts'
import { pick } from '../playtest/choices.ts'
import { RulesBugError } from '../rules-bug.ts'
import { runWithCpuLimit, TIMEOUT_FAILURE } from '../test-runner.ts'
import { replaceAt } from './json-paths.ts'
import { readSecrets, type Secret, type SecretGroup } from './secrets.ts'

/** An event that a test match has sent to the rules. */
export interface PlayedEvent {
  readonly call: ReduceCall
  readonly returned: Returned
  /** The values that these fields keep if the outcome omits them. */
  readonly previous: {
    readonly turn: readonly string[]
    readonly summary: unknown
    readonly timerAtMs: number | null
  }
}

/** A player can also spectate their own match, so they get both views. */
interface Views {
  readonly view: unknown
  readonly spectate: unknown
}

/** Everything that reaches a player after an event. That includes the timer, because players see when it fires. */
export type Received = Views & PlayedEvent['previous'] & { readonly log: readonly unknown[] }

/** One run of the event. */
export interface World {
  readonly call: ReduceCall
  /** A changed state can be one that no real game reaches, so a failure is not a bug. */
  readonly hasFailed?: true
  /** The message with which the rules rejected the event. */
  readonly error?: string
  /** Absent unless the player is still in a running match, because the end of a game may reveal everything. */
  readonly after?: { readonly stateJson: string; readonly received: Received }
}

export type MoveLister = (viewJson: string, userId: string, nowMs: number) => unknown[]

export interface ObservedRules {
  readonly runner: RulesRunner
  readonly hasSpectate: boolean
  readonly listMoves: MoveLister | undefined
}

/** Runs one event in any world, and reports what one player would receive there. */
export class Observer {
  readonly userId: string
  readonly real: World
  /** What the player must not know in the real world, before and after the event. */
  readonly secretsBefore: readonly SecretGroup[]
  readonly secretsAfter: readonly SecretGroup[]
  /** How many random numbers the event drew in the real world. */
  readonly drawCount: number
  readonly #rules: ObservedRules
  readonly #previous: PlayedEvent['previous']
  readonly #memberIds: readonly string[]
  readonly #nowMs: number
  readonly #maxStateBytes: number | undefined
  readonly #viewsByState = new Map<string, Views | undefined>()

  constructor(rules: ObservedRules, { call, returned, previous }: PlayedEvent, userId: string) {
    const event = JSON.parse(call.eventJson)
    this.userId = userId
    this.drawCount = returned.drawCount ?? 0
    this.#rules = rules
    this.#previous = event.type === 'timer' ? { ...previous, timerAtMs: null } : previous
    this.#memberIds = memberIds(call)
    this.#nowMs = call.nowMs
    this.#maxStateBytes = call.maxStateBytes

    // The rules cannot say what was secret from a player who was not in the match yet.
    const isNewcomer = event.type === 'start' || (event.type === 'join' && event.userId === userId)
    this.real = this.#toWorld(call, returned)
    this.secretsBefore = isNewcomer ? [] : this.#realSecrets(call.stateJson)
    this.secretsAfter = this.real.after ? this.#realSecrets(this.real.after.stateJson) : []
  }

  play(call: ReduceCall): World {
    return this.#toWorld(call, this.#run(call))
  }

  /** Like `play`, but it saves the time that the views take, because it only reports whether the event was accepted. */
  attempt(call: ReduceCall): Omit<World, 'after'> {
    const result = this.#run(call)
    return 'json' in result && result.stateJson !== undefined ? { call } : this.#toWorld(call, result)
  }

  /** Replaces the move with a random one that `moves` lists for its sender. Returns undefined if there is none. */
  withListedMove(call: ReduceCall, random: RandomStream): ReduceCall | undefined {
    const { listMoves } = this.#rules
    const { type, userId } = JSON.parse(call.eventJson)
    if (type !== 'move' || !listMoves) return undefined

    const view = this.#view(call.stateJson, userId)
    try {
      const move = pick(
        random,
        view === undefined ? [] : listMoves(JSON.stringify(view), userId, this.#nowMs),
      )
      if (move === undefined) return undefined
      return { ...call, eventJson: replaceAt(call.eventJson, [{ path: ['move'], to: JSON.stringify(move) }]) }
    } catch (error) {
      // As with `reduce`, a failure in a changed state is not a bug.
      if (error instanceof RulesBugError) return undefined
      throw error
    }
  }

  /** Returns undefined if the rules fail. */
  views(stateJson: string): Views | undefined {
    if (!this.#viewsByState.has(stateJson)) {
      const view = this.#view(stateJson, this.userId)
      const spectate = this.#rules.hasSpectate ? this.#view(stateJson, undefined) : null
      this.#viewsByState.set(
        stateJson,
        view === undefined || spectate === undefined ? undefined : { view, spectate },
      )
    }
    return this.#viewsByState.get(stateJson)
  }

  /** Returns an error if the export fails. */
  secrets(stateJson: string, userId = this.userId): SecretGroup[] | RulesBugError {
    const result = this.#run({ isSecrets: true, stateJson, userId, nowMs: this.#nowMs })
    if ('json' in result) return readSecrets(stateJson, JSON.parse(result.json))
    return 'failure' in result ? new RulesBugError(`secrets failed: ${result.failure}`, result.stack) : []
  }

  /**
   * Returns the named secrets that this player knows and others do not, such as their role. Those that are hidden from
   * the most players come first.
   */
  privateKnowledge(): Secret[] {
    const stateJson = this.real.after?.stateJson ?? this.real.call.stateJson
    const namedSecretsOf = (userId: string) => {
      const groups = this.secrets(stateJson, userId)
      const named = Array.isArray(groups) ? groups.flatMap(({ keys, secrets }) => (keys ? secrets : [])) : []
      return named.filter(({ path }) => Number.isNaN(Number(path.at(-1))))
    }

    const byPath = Map.groupBy(this.#memberIds.flatMap(namedSecretsOf), ({ path }) => String(path))
    for (const { path } of namedSecretsOf(this.userId)) byPath.delete(String(path))
    return [...byPath.values()].sort((a, b) => b.length - a.length).flatMap((same) => same.slice(0, 1))
  }

  #toWorld(call: ReduceCall, result: CallResult): World {
    if (!('json' in result) || result.logJson === LOG_TOO_LARGE) return { call, hasFailed: true }

    const { json, stateJson, resultJson, logJson = '[]' } = result
    const { error, drawCount, ...fields } = JSON.parse(json)
    // A server hides the message of a move that has drawn a random number, so that message cannot leak anything.
    if (typeof error === 'string') return { call, error: drawCount > 0 ? HIDDEN_ERROR : error }

    const outcome = validOutcome({ ...fields, state: stateJson, log: JSON.parse(logJson) })
    if (!outcome) return { call, hasFailed: true }
    if (resultJson !== undefined || outcome.remove?.includes(this.userId)) return { call }

    const views = this.views(outcome.state)
    if (!views) return { call, hasFailed: true }
    return { call, after: { stateJson: outcome.state, received: this.#receive(outcome, views) } }
  }

  #realSecrets(stateJson: string): SecretGroup[] {
    const secrets = this.secrets(stateJson)
    if (secrets instanceof RulesBugError) throw secrets
    return secrets
  }

  /** A task never reaches a player, and neither does the part of `turn` that names someone who has left. */
  #receive(outcome: Outcome, views: Views): Received {
    const { turn, summary, timerAtMs, log = [], remove = [] } = { ...this.#previous, ...outcome }

    return {
      ...views,
      log: log.filter(({ to }) => to?.includes(this.userId) ?? true).map(({ data }) => data),
      turn: [...new Set(turn)].filter(
        (userId) => this.#memberIds.includes(userId) && !remove.includes(userId),
      ),
      summary,
      timerAtMs,
    }
  }

  #view(stateJson: string, userId: string | undefined): unknown {
    const result = this.#run({ stateJson, userId, nowMs: this.#nowMs, maxStateBytes: this.#maxStateBytes })
    return 'json' in result ? parseWithEscapedKeys(result.json) : undefined
  }

  /** Other failures in a second world are ignored, but thousands of timeouts would take hours. */
  #run(call: RulesCall): CallResult {
    const { result } = runWithCpuLimit(this.#rules.runner, call)
    if ('failure' in result && result.failure === TIMEOUT_FAILURE)
      throw new RulesBugError(
        'the rules timed out during the leak check; look for a loop that never ends in a state that "secrets" allows, such as one with the same card twice',
      )
    return result
  }
}

export function memberIds({ playersJson }: ReduceCall): string[] {
  return JSON.parse(playersJson).map(({ userId }: RulesPlayer) => userId)
}

function validOutcome(returned: object): Outcome | undefined {
  try {
    return checkOutcome(returned)
  } catch {
    return undefined
  }
}

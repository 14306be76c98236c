import { isRunningWithRules, type Match } from '#src/backend/matches/match.ts'
import { Tally, type Violation } from '#src/lab/simulator/world/trace.ts'
import type { FleetWorld } from '../fleet-world.ts'
import type { FleetRule } from '../rules.ts'
import type { TaskEvent } from './task-rules.ts'

const OUTCOMES = ['requested', 'repeated', 'replaced', 'canceled', 'taken over', 'answered'] as const

/** What a series of runs must reach to be a meaningful test of tasks. */
export const TASK_SITUATIONS = ['live', 'async'].flatMap((queue) =>
  OUTCOMES.map((outcome) => `${queue} task ${outcome}`),
)

interface ExpectedTask {
  readonly input: string
  /** Comes from the first row that is committed while the task is pending. */
  id?: string | undefined
  attempt: number
}

/**
 * Derives each match's pending task from its committed events, so that a row which loses or keeps a task
 * cannot hide that.
 */
export class TaskHistory {
  readonly violations: Violation[] = []
  readonly situations = new Tally()
  /** The keys are match IDs. */
  readonly pending = new Map<string, ExpectedTask>()
  commits = 0
  readonly #world: FleetWorld
  readonly #eventCounts = new Map<string, number>()
  readonly #answeredIds = new Set<string>()

  constructor(world: FleetWorld) {
    this.#world = world
    world.matches.onCommit = (table, _key, row) => {
      if (table === 'matches' && row) this.#commit(JSON.parse(row.data))
    }
  }

  fail(rule: FleetRule, detail: string): void {
    this.#world.trace.add('checker', `${rule}: ${detail}`)
    this.violations.push({ rule, detail })
  }

  #commit(match: Match): void {
    const { matchId } = match
    // A task that is pending when its match expires was never answered.
    if (match.status === 'ended' && match.endReason === 'expired') return
    if (!isRunningWithRules(match)) return void this.pending.delete(matchId)

    const events: readonly TaskEvent[] = JSON.parse(match.stateJson)
    for (const { answered, requested } of events.slice(this.#eventCounts.get(matchId))) {
      if (answered) this.#answer(match, answered)
      if (requested !== undefined) this.#request(match, requested)
    }
    this.#eventCounts.set(matchId, events.length)
    this.commits += 1

    const expected = this.pending.get(matchId)
    if (!expected || !match.task) return
    if (match.task.attempt > expected.attempt) this.#count(match, 'taken over')
    expected.id ??= match.task.id
    expected.attempt = match.task.attempt
  }

  #answer(match: Match, { task, answer }: NonNullable<TaskEvent['answered']>): void {
    const expected = this.pending.get(match.matchId)
    const detail = JSON.stringify({ expected, task, answer })
    if (this.#answeredIds.has(answer.id)) this.fail('a task was answered twice', detail)
    else if (!expected || answer.id !== expected.id || task !== expected.input || answer.task !== task)
      this.fail('an answer was applied to another task', detail)

    this.#answeredIds.add(answer.id)
    this.pending.delete(match.matchId)
    this.#count(match, 'answered')
  }

  #request(match: Match, input: string | null): void {
    const previous = this.pending.get(match.matchId)
    if (previous?.input === input) return this.#count(match, 'repeated')
    if (previous) this.#count(match, input === null ? 'canceled' : 'replaced')
    if (input === null) return void this.pending.delete(match.matchId)

    this.pending.set(match.matchId, { input, attempt: 1 })
    this.#count(match, 'requested')
  }

  #count({ queue }: Match, outcome: (typeof OUTCOMES)[number]): void {
    this.situations.add(`${queue} task ${outcome}`)
  }
}

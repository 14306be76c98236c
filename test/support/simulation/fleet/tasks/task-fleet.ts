import { FIRST_TASK_RETRY_MS } from '#src/backend/matches/tasks/task.ts'
import { between, type RandomStream } from '#src/base/rng.ts'
import { directRules } from '#support/direct-rules.ts'
import { testQueues } from '#support/memory-matches.ts'
import { type FleetPlan, pick, type TaskEnding } from '../fleet-plan.ts'
import { createServers, type FleetServer, NO_STUDIO, type Sabotage } from '../fleet-server.ts'
import { type FleetResult, type FleetWorld, matchResult } from '../fleet-world.ts'
import { WorldFaults } from '../world-faults.ts'
import { TaskHistory } from './task-history.ts'
import { createHook, HOOK_ERRORS } from './task-hook.ts'
import { TaskPlayer } from './task-player.ts'
import { TASK_RULES } from './task-rules.ts'

const PLAYERS = 16
const STARTUP_MS = 4_000
/** The players arrive during twice this time, so some matches start before the faults, and others under them. */
const HEAD_START_MS = 5_000
/** Allows time for a reminder that is delayed because every member was connected, and for the sweep. */
const FINISH_MS = 90_000

/** The other faults are those of the seed. */
export function taskPlan(taskEnding: TaskEnding): Partial<FleetPlan> {
  return {
    taskEnding,
    sessionSettings: { policy: 'resume', ttlMs: 0 },
    retentionMs: 0,
    regionCount: 1,
    crashes: [
      { atMs: 0, point: 'after insert match', passes: 0 },
      { atMs: 6_000, point: 'after write reminder', passes: 0 },
      { atMs: 11_000, point: 'before write state', passes: 0 },
      { atMs: 17_000, point: 'after write state', passes: 0 },
    ],
  }
}

/** Plays live and asynchronous matches with tasks under faults, and then waits for every pending task's answer. */
export class TaskFleet {
  readonly #world: FleetWorld
  readonly #ending: TaskEnding
  readonly #random: RandomStream
  readonly #history: TaskHistory
  readonly #servers: readonly FleetServer[]
  readonly #players: readonly TaskPlayer[]
  #isHealed = false

  constructor(world: FleetWorld, ending: TaskEnding, sabotage: Sabotage) {
    const rules = directRules(TASK_RULES)
    world.expectedErrors = HOOK_ERRORS
    this.#world = world
    this.#ending = ending
    this.#random = world.random('tasks')
    this.#history = new TaskHistory(world)
    this.#servers = createServers(world, sabotage, {
      ...NO_STUDIO,
      queues: testQueues({ name: 'live', rules }, { name: 'async', rules, isAsync: true }),
      onTask: (runtime) => createHook(world, runtime, () => !this.#isHealed),
    })

    const origins = this.#servers.map(({ origin }) => origin)
    this.#players = Array.from(
      { length: PLAYERS },
      (_, index) => new TaskPlayer(world, `player-${index}`, origins),
    )
  }

  async run(faultWindowMs: number): Promise<FleetResult> {
    for (const server of this.#servers) server.start()
    for (const [index, player] of this.#players.entries()) {
      const delayMs = STARTUP_MS + between(this.#random, 0, 2 * HEAD_START_MS)
      this.#world.scheduler.after(delayMs, () => void player.play(index % 2 === 0 ? 'live' : 'async'))
    }
    await this.#runFor(STARTUP_MS + HEAD_START_MS)

    const faults = new WorldFaults(this.#world, this.#servers, this.#players)
    faults.begin()
    await this.#runFor(faultWindowMs)

    faults.heal()
    this.#isHealed = true
    this.#stopPlaying()
    // Delayed requests and writes can still add a task or an attempt.
    await this.#runFor(this.#world.plan.database.latestMs)
    await this.#expectAnswers()
    return this.#report()
  }

  /** Any request for a match takes over its overdue task, which would hide a lost reminder. */
  #stopPlaying(): void {
    for (const player of this.#players) {
      player.hasStopped = true
      if (this.#ending === 'players disconnect') player.disconnect()
    }
    if (this.#ending !== 'one server remains') return

    const survivor = pick(
      this.#random,
      this.#servers.filter(({ isLost }) => !isLost),
    )
    this.#world.trace.add('world', `only ${survivor.name} remains`)
    for (const server of this.#servers) if (server !== survivor) server.lose()
    // After a restart, it can learn of a task only from the store.
    survivor.simProcess?.kill()
  }

  async #expectAnswers(): Promise<void> {
    const { pending, violations } = this.#history
    const attempt = Math.max(1, ...pending.values().map((task) => task.attempt))
    await this.#runFor(FINISH_MS + FIRST_TASK_RETRY_MS * 2 ** attempt, () => pending.size === 0)
    if (violations.length > 0) return
    for (const [matchId, task] of pending)
      this.#history.fail('a pending task was never answered', `${matchId}: ${JSON.stringify(task)}`)
  }

  /** Stops early once `isDone` returns true, or at the first violation. */
  async #runFor(durationMs: number, isDone = () => false): Promise<void> {
    await this.#world.runFor(durationMs, () => this.#history.violations.length > 0 || isDone())
  }

  #report(): FleetResult {
    const { commits, situations, violations } = this.#history
    return matchResult(commits, violations, situations.counts())
  }
}

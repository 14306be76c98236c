import { between } from '#src/base/rng.ts'
import { directRules } from '#support/direct-rules.ts'
import { testQueues } from '#support/memory-matches.ts'
import { type FleetPlan, pick } from '../fleet-plan.ts'
import { createServers, type FleetServer, NO_STUDIO, type Sabotage } from '../fleet-server.ts'
import { type FleetResult, type FleetWorld, matchResult } from '../fleet-world.ts'
import { WorldFaults } from '../world-faults.ts'
import { LogHistory } from './log-history.ts'
import { LogPlayer } from './log-player.ts'
import { LOG_RULES } from './log-rules.ts'

const QUEUE = 'log'
const PLAYERS = 4
const START_MS = 60_000
/** Allows time to recover, and to play a whole match. */
const FINISH_MS = 180_000

/** The other faults are those of the seed. */
export const LOG_PLAN: Partial<FleetPlan> = {
  testsLog: true,
  sessionSettings: { policy: 'resume', ttlMs: 0 },
  retentionMs: 0,
  crashes: [
    { atMs: 1_000, point: 'after write log chunk', passes: 0 },
    { atMs: 6_000, point: 'before write log chunk', passes: 0 },
    { atMs: 10_000, point: 'after write state', passes: 0 },
    { atMs: 14_000, point: 'after write log chunk', passes: 0 },
  ],
}

/** Plays one match with a log under faults, and checks that each player gets exactly their committed entries. */
export class LogFleet {
  readonly #world: FleetWorld
  readonly #history: LogHistory
  readonly #servers: readonly FleetServer[]
  readonly #players: readonly LogPlayer[]

  constructor(world: FleetWorld, sabotage: Sabotage) {
    const rules = directRules(LOG_RULES)
    const queues = testQueues({ name: QUEUE, teams: PLAYERS, minPlayers: PLAYERS, rules })
    this.#world = world
    this.#history = new LogHistory(world)
    this.#servers = createServers(world, sabotage, { ...NO_STUDIO, queues })

    const origins = this.#servers.map(({ origin }) => origin)
    this.#players = Array.from(
      { length: PLAYERS },
      (_, index) => new LogPlayer(world, this.#history, `player-${index}`, origins),
    )
  }

  async run(faultWindowMs: number): Promise<FleetResult> {
    for (const server of this.#servers) server.start()
    for (const player of this.#players) void player.play(QUEUE)
    await this.#runFor(START_MS, () => this.#history.version > 0)

    const faults = new WorldFaults(this.#world, this.#servers, this.#players)
    const isDone = () => this.#players.every((player) => player.isDone)
    faults.begin()
    this.#scheduleLeave(faultWindowMs)
    await this.#runFor(faultWindowMs, isDone)

    faults.heal()
    await this.#runFor(FINISH_MS, isDone)
    if (this.#history.violations.length === 0) this.#checkPlayers()
    return this.#report()
  }

  #scheduleLeave(faultWindowMs: number): void {
    const random = this.#world.random('leave')
    const leaver = pick(random, this.#players)
    this.#world.scheduler.after(between(random, 0.3, 1) * faultWindowMs, () => (leaver.wantsToLeave = true))
  }

  #checkPlayers(): void {
    for (const { name, entries, isDone } of this.#players) {
      if (isDone) this.#history.check(name, 'the whole game', { after: 0, through: Infinity, entries })
      else this.#history.fail('a player is stuck after the faults ended', name)
    }
  }

  /** Stops early once `isDone` returns true, or at the first violation. */
  async #runFor(durationMs: number, isDone: () => boolean): Promise<void> {
    await this.#world.runFor(durationMs, () => this.#history.violations.length > 0 || isDone())
  }

  #report(): FleetResult {
    const { version, situations, violations } = this.#history
    return matchResult(version, violations, situations.counts())
  }
}

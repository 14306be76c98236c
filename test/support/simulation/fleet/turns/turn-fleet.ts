import { between, type RandomStream } from '#src/base/rng.ts'
import { GOOD_LINKS } from '#src/lab/simulator/world/links.ts'
import type { Violation } from '#src/lab/simulator/world/trace.ts'
import { directRules } from '#support/direct-rules.ts'
import { testQueues } from '#support/memory-matches.ts'
import { DATA_CENTERS } from '../database/sites.ts'
import { type FleetPlan, pick, type TotalOutage } from '../fleet-plan.ts'
import { createServers, type FleetServer, NO_STUDIO, type Sabotage } from '../fleet-server.ts'
import { type FleetResult, type FleetWorld, matchResult } from '../fleet-world.ts'
import type { FleetRule } from '../rules.ts'
import { TurnPlayer } from './turn-player.ts'
import { TURN_MS, TURN_RULES, type TurnState } from './turn-rules.ts'

const QUEUE = 'turns'
const MATCHES = 4
const STARTUP_MS = 4_000
const OUTAGES_MS = [4_000, 8_000, 20_000, 70_000]
/** The short intervals make the store or the cluster flap. */
const INTERVALS_MS = [1_000, 6_000, 12_000]
/** The longest time from an event to its commit when there is no fault. */
const COMMIT_MS = 500

/** The plan of a run in which timed matches go through these outages, in order. */
export function turnsPlan(...totalOutages: TotalOutage[]): Partial<FleetPlan> {
  return { totalOutages, links: GOOD_LINKS, sessionSettings: { policy: 'resume', ttlMs: 0 }, retentionMs: 0 }
}

export function turnsResult(states: readonly TurnState[], violations: Violation[]): FleetResult {
  const turns = states.reduce((sum, { turn }) => sum + turn, 0)
  return matchResult(turns, violations)
}

/**
 * Checks that an outage of the whole store or cluster costs no turn, and that the match clock runs at all other times.
 */
export class TurnFleet {
  readonly #world: FleetWorld
  readonly #outages: readonly TotalOutage[]
  readonly #servers: readonly FleetServer[]
  readonly #random: RandomStream
  readonly #states = new Map<string, TurnState>()
  readonly #violations: Violation[] = []
  #phase: 'before the faults' | 'faults' | 'nobody moves' = 'before the faults'

  constructor(world: FleetWorld, outages: readonly TotalOutage[], sabotage: Sabotage) {
    const queues = testQueues({ name: QUEUE, rules: directRules(TURN_RULES) })
    this.#world = world
    this.#outages = outages
    this.#servers = createServers(world, sabotage, { ...NO_STUDIO, queues })
    this.#random = world.random('total outages')
    world.matches.onCommit = (table, key, row) => {
      const state = table === 'matches' && row && JSON.parse(JSON.parse(row.data).stateJson)
      // A write that only records a connection has no new event.
      if (state && state.turn !== this.#states.get(key)?.turn) this.#checkEvent(key, state)
    }
  }

  async run(): Promise<FleetResult> {
    const origins = this.#servers.map(({ origin }) => origin)
    const players = Array.from(
      { length: 2 * MATCHES },
      (_, index) => new TurnPlayer(this.#world, `player-${index}`, origins),
    )
    for (const server of this.#servers) server.start()
    await this.#runFor(STARTUP_MS)
    for (const player of players) void player.play(QUEUE)
    await this.#runFor(TURN_MS)

    this.#phase = 'faults'
    for (const outage of this.#outages) {
      const recover = this.#inject(outage)
      await this.#runFor(pick(this.#random, OUTAGES_MS))
      recover()
      await this.#runFor(pick(this.#random, INTERVALS_MS))
    }
    await this.#runFor(2 * TURN_MS)

    this.#phase = 'nobody moves'
    for (const player of players) player.hasStopped = true
    await this.#runFor(2 * TURN_MS)
    return this.#report()
  }

  /** Returns the function that ends the outage. */
  #inject(outage: TotalOutage): () => void {
    const { queue, health, scheduler } = this.#world
    const processes = this.#servers.flatMap(({ simProcess }) => simProcess ?? [])
    this.#world.fault(outage)

    switch (outage) {
      case 'store stall':
        return queue.stall()
      case 'store outage':
        for (const site of DATA_CENTERS) health.out.add(site)
        return () => health.out.clear()
      case 'cluster freeze':
        for (const simProcess of processes) simProcess.pause()
        return () => processes.forEach((simProcess) => simProcess.resume())
      default:
        for (const server of this.#servers) server.powerOff()
        return () => {
          for (const server of this.#servers)
            scheduler.after(between(this.#random, 0, Math.min(...INTERVALS_MS)), () => server.start())
        }
    }
  }

  #checkEvent(matchId: string, state: TurnState): void {
    const { trueMs, plan } = this.#world
    const previous = this.#states.get(matchId)
    const detail = `${matchId}: ${JSON.stringify(previous)}, then ${JSON.stringify(state)}`
    this.#states.set(matchId, state)

    if (previous && state.nowMs < previous.nowMs) this.#fail('match time decreased', detail)
    if (this.#phase === 'before the faults' && Math.abs(trueMs - state.nowMs) > plan.skewMs + COMMIT_MS)
      this.#fail('match time drifted without a fault', detail)
    if (this.#phase !== 'nobody moves' && state.event === 'timer') this.#fail('an outage cost a turn', detail)
  }

  #report(): FleetResult {
    const states = [...this.#states.values()]
    const timedOut = states.filter(({ event }) => event === 'timer').length
    if (timedOut < MATCHES) this.#fail('a timer did not fire after the faults ended', JSON.stringify(states))

    return turnsResult(states, this.#violations)
  }

  #runFor(durationMs: number): Promise<void> {
    const { scheduler } = this.#world
    return scheduler.runUntil(scheduler.nowMs + durationMs)
  }

  #fail(rule: FleetRule, detail: string): void {
    this.#world.trace.add('checker', `${rule}: ${detail}`)
    this.#violations.push({ rule, detail })
  }
}

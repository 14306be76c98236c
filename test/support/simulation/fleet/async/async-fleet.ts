import { ASYNC_MATCH_TTL_MS, MAX_IDLE_MS } from '#src/backend/matches/async/async-match.ts'
import { DOWNTIME_KEY, type DowntimeRow } from '#src/backend/matches/async/downtime.ts'
import { ASYNC_POLICY } from '#src/backend/matches/policy.ts'
import { shardName, SHARDS, topicName } from '#src/backend/matches/reminders/reminders.ts'
import type { RandomStream } from '#src/base/rng.ts'
import { directRules } from '#support/direct-rules.ts'
import { testQueues } from '#support/memory-matches.ts'
import type { StatementName } from '../database/faults.ts'
import { ALL_REPLICAS } from '../database/sites.ts'
import { type AsyncPlan, type FleetPlan, pick } from '../fleet-plan.ts'
import { createServers, type FleetServer, NO_STUDIO, type Sabotage } from '../fleet-server.ts'
import { type FleetResult, type FleetWorld, matchResult } from '../fleet-world.ts'
import { WorldFaults } from '../world-faults.ts'
import { AsyncHistory, TOLERANCE_MS } from './async-history.ts'
import { AsyncPlayer, QUEUE } from './async-player.ts'
import { AsyncReceiver } from './async-receiver.ts'
import { ASYNC_RULES, DAY_MS } from './async-rules.ts'

const PLAYERS = 4
const NIGHTS_MS = [DAY_MS, DAY_MS, DAY_MS, DAY_MS, 4 * DAY_MS]
/** Nobody plays on these days. A player who opens a match fires its timer, which would hide a lost reminder. */
const QUIET_DAY_INTERVAL = 3
const DOWNTIME_SHARE = 0.35
/** On these days, the cluster stops in the middle of the faults, with reminders and retries pending. */
const ABRUPT_END_SHARE = 0.35
const RECEIVER_FAILURE_SHARES = [0, 0.3, 1]
/** The receiver fails for longer than the other faults last, because a turn's notification is delayed. */
const RECEIVER_RECOVERY_MS = 15_000
/** Allows time for the servers to restart and find each other, and for the sweeps to catch up. */
const SETTLE_MS = 60_000
/** Allows time for a cooldown as well. */
const FINISH_MS = 120_000

/** Each day, a server crashes at a few of these. A crash after a reminder falls between the reminder and its write. */
const CRASH_STATEMENTS: readonly StatementName[] = [
  'write reminder',
  'write reminder',
  'create ticket',
  'claim ticket',
  'insert match',
  'seat claim',
  'write state',
  'write pool',
  'write downtime',
  'write cursor',
  'call webhook',
]
const CRASHES_PER_DAY = 2

/** The other faults are those of the seed. */
export function asyncPlan(asyncMatches: AsyncPlan): Partial<FleetPlan> {
  const sessionSettings = { policy: 'resume', ttlMs: 0 } as const
  return { asyncMatches, sessionSettings, retentionMs: 0, regionCount: 1, crashes: [], loss: undefined }
}

/**
 * Plays asynchronous matches for a short time each day, under the seed's faults.
 * Running servers tick too often to simulate whole days, so the rest of each day is skipped while they restart.
 */
export class AsyncFleet {
  readonly #world: FleetWorld
  readonly #plan: AsyncPlan
  readonly #random: RandomStream
  readonly #history: AsyncHistory
  readonly #receiver: AsyncReceiver
  readonly #servers: readonly FleetServer[]
  readonly #players: readonly AsyncPlayer[]

  constructor(world: FleetWorld, plan: AsyncPlan, sabotage: Sabotage) {
    this.#world = world
    this.#plan = plan
    this.#random = world.random('days')
    this.#history = new AsyncHistory(world)
    this.#receiver = new AsyncReceiver(world, this.#history)

    const teams = pick(this.#random, [2, 2, 3])
    const queue = { name: QUEUE, isAsync: true, teams, minPlayers: teams, webhook: 'http://studio' } as const
    this.#servers = createServers(world, sabotage, {
      ...NO_STUDIO,
      queues: testQueues({ ...queue, rules: directRules(ASYNC_RULES) }),
      webhooks: (simProcess) => this.#receiver.client(simProcess),
    })

    const origins = this.#servers.map(({ origin }) => origin)
    const codes: string[] = []
    this.#players = Array.from(
      { length: PLAYERS },
      (_, index) => new AsyncPlayer(world, this.#history, `player-${index}`, origins, codes),
    )
  }

  /** The players play for `faultWindowMs` each day. */
  async run(faultWindowMs: number): Promise<FleetResult> {
    const { days, endsWithAbsence } = this.#plan
    for (const server of this.#servers) server.start()
    await this.#runFor(SETTLE_MS, () => this.#downtimeRow.latest !== undefined && this.#hasCursors)

    for (let day = 1; day <= days && !this.#hasFailed; day++) {
      await this.#playUnderFaults(day, faultWindowMs)
      if (this.#random.next() >= ABRUPT_END_SHARE) await this.#settle()

      const nightMs = pick(this.#random, NIGHTS_MS)
      if (this.#random.next() < DOWNTIME_SHARE) this.#skipDowntime(nightMs)
      else this.#skipUptime(nightMs)
    }
    await this.#settle()

    if (endsWithAbsence) await this.#returnAfterMonths()
    return this.#report()
  }

  get #hasFailed(): boolean {
    return this.#history.violations.length > 0
  }

  get #downtimeRow() {
    return this.#world.matches.row('match_values', DOWNTIME_KEY)
  }

  /**
   * A cluster that is up for a day has stored its cursors. Without one, a sweep would miss what was due before a skip.
   */
  get #hasCursors(): boolean {
    const shards = [
      topicName(QUEUE, ASYNC_POLICY, 'deadlines'),
      topicName(QUEUE, ASYNC_POLICY, 'webhooks'),
    ].flatMap((topic) => Array.from({ length: SHARDS }, (_, shard) => shardName(topic, shard)))
    return shards.every((shard) => this.#world.matches.row('match_cursors', shard).latest !== undefined)
  }

  async #playUnderFaults(day: number, durationMs: number): Promise<void> {
    const random = this.#random
    const faults = new WorldFaults(this.#world, this.#servers, this.#players, `faults of day ${day}`)
    faults.begin()
    this.#receiver.failureShare = pick(random, RECEIVER_FAILURE_SHARES)
    for (let crash = 0; crash < CRASHES_PER_DAY; crash++) {
      const point = `${pick(random, ['before', 'after'])} ${pick(random, CRASH_STATEMENTS)}`
      this.#world.crashes.arm(point, pick(random, [0, 1, 2]))
    }

    if (day % QUIET_DAY_INTERVAL !== 0) for (const player of this.#players) player.arrive()
    await this.#runFor(durationMs)

    for (const player of this.#players) player.depart()
    faults.heal()
  }

  /** Checks the timers and the webhooks while nobody is connected, and then the lists. */
  async #settle(): Promise<void> {
    await this.#runFor(FINISH_MS, () => this.#players.every(({ isIdle }) => isIdle))

    const duties = this.#history.duties()
    const areDone = () => duties.every(({ isDone }) => isDone())
    await this.#runFor(RECEIVER_RECOVERY_MS, areDone)
    this.#receiver.failureShare = 0

    await this.#runFor(SETTLE_MS, areDone)
    if (!areDone()) this.#skipUptime(TOLERANCE_MS)
    await this.#runFor(SETTLE_MS, areDone)
    if (this.#hasFailed) return
    for (const { rule, detail, isDone } of duties) if (!isDone()) this.#history.fail(rule, detail)

    await this.#runForEachPlayer((player) => player.readList())
  }

  /** Every match ends and then expires from the store. The tickets outlive them, and must still be usable. */
  async #returnAfterMonths(): Promise<void> {
    for (const absenceMs of [MAX_IDLE_MS, DAY_MS, ASYNC_MATCH_TTL_MS]) {
      this.#skipUptime(absenceMs + TOLERANCE_MS)
      await this.#settle()
    }
    await this.#runForEachPlayer(async (player) => {
      const ticket = await player.requestSeat({ queue: QUEUE, lobby: 'new' })
      if (ticket.status !== 'matched')
        this.#history.fail('a player was not matched after the faults ended', JSON.stringify(ticket))
    })
  }

  async #runForEachPlayer(act: (player: AsyncPlayer) => Promise<unknown>): Promise<void> {
    const busy = new Set(this.#players)
    for (const player of this.#players) void act(player).then(() => busy.delete(player))
    const stuck = () => this.#players.filter((player) => busy.has(player) || !player.isIdle)

    await this.#runFor(FINISH_MS, () => stuck().length === 0)
    if (this.#hasFailed) return
    for (const { name } of stuck()) this.#history.fail('a player is stuck after the faults ended', name)
  }

  #skipDowntime(durationMs: number): void {
    this.#world.fault('cluster shutdown', String(durationMs))
    this.#history.downtimeMs += durationMs
    this.#skip(durationMs)
  }

  /** A cluster that is up keeps renewing the downtime row. The other work of that time is done after the skip. */
  #skipUptime(durationMs: number): void {
    const { scheduler, trace, matches } = this.#world
    trace.add('world', `idle for ${durationMs}`)
    // The checker would otherwise date a half-finished write to the end of the skip.
    matches.settleAll(scheduler.nowMs)
    this.#skip(durationMs)

    const { latest } = this.#downtimeRow
    if (!latest) return
    const row: DowntimeRow = JSON.parse(latest.data)
    const data = JSON.stringify({ ...row, aliveAtMs: row.aliveAtMs + durationMs })
    this.#downtimeRow.commit(
      { ...latest, data },
      scheduler.nowMs,
      ALL_REPLICAS.map(() => scheduler.nowMs),
    )
  }

  #skip(durationMs: number): void {
    this.#world.matches.skippedMs += durationMs
    for (const server of this.#servers) {
      server.simProcess?.kill()
      server.clock.skip(durationMs)
    }
  }

  /** Stops early once `isDone` returns true, or at the first violation. */
  async #runFor(durationMs: number, isDone = () => false): Promise<void> {
    await this.#world.runFor(durationMs, () => this.#hasFailed || isDone())
  }

  #report(): FleetResult {
    const { commits, situations, violations } = this.#history
    return matchResult(commits, violations, situations.counts())
  }
}

import { hasStarted, type Match } from '#src/backend/matches/match.ts'
import { Tally } from '#src/lab/simulator/world/trace.ts'
import { type MatchPlan, pick } from '../fleet-plan.ts'
import { createServers, type FleetServer, type Sabotage } from '../fleet-server.ts'
import type { FleetResult, FleetWorld } from '../fleet-world.ts'
import { WorldFaults } from '../world-faults.ts'
import { MatchClient, type MatchRun } from './match-client.ts'
import { MatchHistory, rowId } from './match-history.ts'
import { type PlayerProfile, SimPlayer } from './sim-player.ts'
import { SimStudio } from './sim-studio.ts'
import type { FleetRule } from '../rules.ts'

/** The time that all servers need to restart and discover the available regions after fault injection stops. */
const CONVERGE_MS = 15_000
/**
 * Allows time for an idle server to poll twice, at 30-second intervals. The first poll finds a match, and the second
 * poll detects that the match's failover was abandoned.
 */
const FINISH_MS = 75_000
/**
 * Allows time for the sweep's lag and for one retry of a webhook. Retries also slow down the longer the faults last.
 */
const DELIVERY_MS = 60_000
/** Longer than a match's maximum duration plus the largest clock jump, so that every reminder becomes due. */
const LAST_SHUTDOWN_MS = 4 * 3_600_000
const STEP_MS = 1_000

/** The queue of each group of players, and the size of the group. A group of two is a party. */
const GROUPS = [
  ...Array.from({ length: 5 }, () => ['duel', 1] as const),
  ...Array.from({ length: 8 }, () => ['arena', 1] as const),
  ...[2, 2, 1, 1].map((size) => ['squad', size] as const),
]
/** These players arrive after the cluster has converged, so each of them must be matched. */
const LATE_GROUPS = [
  ['duel', 1],
  ['duel', 1],
  ['squad', 2],
  ['squad', 1],
  ['squad', 1],
] as const
/**
 * The groups of a run with open seats. The players of the queue `room` are friends, and they outnumber a lobby's seats.
 */
const OPEN_SEAT_GROUPS = [
  ...Array.from({ length: 6 }, () => ['room', 1] as const),
  ...[2, 2, 1, 1, 1, 1, 1].map((size) => ['table', size] as const),
]
const LATE_OPEN_SEAT_GROUPS = ['room', 'room', 'table', 'table'].map((queue) => [queue, 1] as const)

/** Runs matchmaking under the seed's faults. Checks that matchmaking makes progress after fault injection stops. */
export class MatchFleet {
  readonly #run: MatchRun
  readonly #plan: MatchPlan
  readonly #studio: SimStudio
  readonly #servers: readonly FleetServer[]
  readonly #players: SimPlayer[] = []

  constructor(world: FleetWorld, plan: MatchPlan, sabotage: Sabotage) {
    this.#run = { world, history: new MatchHistory(world), responses: new Tally(), isHealed: false }
    this.#plan = plan
    this.#studio = new SimStudio(this.#run, plan)
    this.#servers = createServers(world, sabotage, this.#studio)
  }

  async run(faultWindowMs: number): Promise<FleetResult> {
    const { world, history, responses } = this.#run
    const { scheduler } = world
    for (const server of this.#servers) server.start()
    const faults = new WorldFaults(
      world,
      this.#servers,
      this.#addPlayers(this.#plan.openSeats ? OPEN_SEAT_GROUPS : GROUPS, 'early'),
    )
    faults.begin()
    const { shutdown } = this.#plan
    if (shutdown)
      scheduler.at(shutdown.atMs, () => {
        world.fault('cluster shutdown', String(shutdown.forMs))
        this.#shutDown(shutdown.forMs)
      })
    if (world.plan.erasureIntervalMs > 0) void this.#erasePlayers()
    await this.#runFor(faultWindowMs)
    faults.heal()
    this.#run.isHealed = true
    await this.#runFor(CONVERGE_MS)
    await this.#runFor(this.#studio.backoffEndsAtMs - scheduler.nowMs)
    await this.#checkProgress()
    await this.#checkDeliveries(DELIVERY_MS + faultWindowMs)
    history.finish()
    const counts = responses.counts()
    const operations = Object.values(counts).reduce((sum, count) => sum + count, 0)
    return {
      operations,
      responded: operations - (counts['unknown'] ?? 0),
      responses: counts,
      sessions: 0,
      deleted: 0,
      relocations: 0,
      matchmaking: history.situations.counts(),
      violations: history.violations,
    }
  }

  /** Stops early once `isDone` returns true, or at the first violation. */
  async #runFor(durationMs: number, isDone = () => false): Promise<void> {
    const { world, history } = this.#run
    const endMs = world.scheduler.nowMs + durationMs
    while (world.scheduler.nowMs < endMs && history.violations.length === 0 && !isDone())
      await world.scheduler.runUntil(Math.min(endMs, world.scheduler.nowMs + STEP_MS))
  }

  async #checkProgress(): Promise<void> {
    const { history } = this.#run
    this.#studio.availableRegions = this.#servers.flatMap(({ isMain, isLost, region }) =>
      isMain || isLost ? [] : region,
    )
    const latecomers = this.#addPlayers(this.#plan.openSeats ? LATE_OPEN_SEAT_GROUPS : LATE_GROUPS, 'late')
    const isBusy = (player: SimPlayer) =>
      !player.hasDisappeared && (!player.isIdle || (latecomers.includes(player) && !player.ticket))
    await this.#runFor(FINISH_MS, () => !this.#players.some(isBusy))
    if (history.violations.length > 0) return
    for (const { name, ticket } of this.#players.filter(isBusy))
      history.fail('a player is stuck after the faults ended', `${name}: ${JSON.stringify(ticket)}`)
    for (const { name, ticket } of latecomers)
      if (ticket?.status !== 'matched') history.fail('a player was not matched after the faults ended', name)
  }

  /**
   * Some webhooks are due only hours from now, such as those of matches that nobody ends. A shutdown skips that time.
   */
  async #checkDeliveries(timeoutMs: number): Promise<void> {
    const { history } = this.#run
    const { receiver, queues } = this.#studio
    const undelivered = () =>
      [...history.matches.values()].filter(
        (match) =>
          hasStarted(match) && queues.get(match.queue)?.webhook && !receiver.hasAccepted(match.matchId),
      )
    const expectNone = async (rule: FleetRule, list: () => Match[]) => {
      await this.#runFor(timeoutMs, () => list().length === 0)
      if (history.violations.length === 0) for (const { matchId } of list()) history.fail(rule, matchId)
    }
    await expectNone('a result was delivered late', () =>
      undelivered().filter((match) => receiver.isDueSoon(match)),
    )
    if (undelivered().length > 0) this.#shutDown(LAST_SHUTDOWN_MS)
    await expectNone('a result was never delivered', undelivered)
  }

  #addPlayers(groups: readonly (readonly [queue: string, size: number])[], pool: string): SimPlayer[] {
    const friends = { userIds: new Set<string>() }
    const profiles = groups.flatMap(([queue, size], group) => {
      const party = Array.from({ length: size }, (_, member) => `${pool}-${queue}-${group}-${member}`)
      return party.map((userId): PlayerProfile => ({
        userId,
        queue,
        pool,
        party,
        hasSocket: group % 3 !== 1,
        ...(queue === 'room' && { friends }),
      }))
    })
    const players = profiles.map((profile) => new SimPlayer(this.#run, this.#studio, profile))
    this.#players.push(...players)
    for (const player of players) void player.play()
    return players
  }

  /** Kills every server, and advances the server clocks and the database's TTL clock. */
  #shutDown(forMs: number): void {
    const { world } = this.#run
    world.matches.skippedMs += forMs
    for (const server of this.#servers) {
      server.simProcess?.kill()
      server.clock.skip(forMs)
    }
  }

  async #erasePlayers(): Promise<void> {
    const { world, history } = this.#run
    const client = new MatchClient(this.#run, 'eraser')
    const erase = async (userId: string) => {
      const before = history.tickets.get(userId)
      history.erasedUsers.add(userId)
      const { code } = await client.send({ method: 'DELETE', path: `/api/users/${userId}` })
      const after = history.tickets.get(userId)
      const { expiresAtMs = 0 } = world.matches.row('tickets', userId).latest ?? {}
      const isExpired = expiresAtMs <= world.scheduler.nowMs + world.matches.skippedMs
      if (code === 'ok' && before && after && rowId(before) === rowId(after) && !isExpired)
        history.fail('an erasure did not delete a ticket', userId)
    }
    while (!this.#run.isHealed) {
      void erase(pick(client.random, this.#players).name)
      await client.pause(0, 2 * world.plan.erasureIntervalMs)
    }
  }
}

import { between, integerBelow, type RandomStream } from '#src/base/rng.ts'
import { within } from '#src/base/runtime-port.ts'
import type { Allocation, AllocationRequest, Allocator, WebhookClient } from '#src/backend/matches/ports.ts'
import type { Queue, Queues } from '#src/backend/matchmaking/queue.ts'
import type { SimProcess } from '../../world/sim-process.ts'
import { type MatchPlan, pick } from '../fleet-plan.ts'
import type { Studio } from '../fleet-server.ts'
import { sizedRules } from '../guests.ts'
import { ALLOCATION_WAIT_MS, ALLOCATOR_TIMEOUT_MS, SERVER_TIMEOUT_MS } from './hosting-history.ts'
import type { MatchRun } from './match-client.ts'
import { LOBBY_MIN_PLAYERS, LOBBY_SEATS } from './sim-friend.ts'
import { SimGameServer } from './sim-game-server.ts'
import { SimReceiver } from './sim-receiver.ts'
import { SIM_RULES } from './sim-rules.ts'

/** With the last two faults, a game server starts, but Gamemesh may never receive the allocator's response. */
export const ALLOCATOR_FAULTS = [
  'fails',
  'rejects',
  'starts a server that never gets ready',
  'fails after starting a server',
  'is slow',
] as const
type AllocatorFault = (typeof ALLOCATOR_FAULTS)[number]

/** The longest that a queue backs off after a 429, in addition to `Retry-After`. */
const MAX_QUEUE_BACKOFF_MS = 30_000
/** A run starts only a few lobbies, so their allocations fail often in every plan. */
const LOBBY_FAILURE_SHARE = 0.7
const WEBHOOK_RETRY_PERIOD_MS = 24 * 3_600_000

/** Simulates a game studio's queues, allocator, game servers and webhook receiver. The allocator is not idempotent. */
export class SimStudio implements Studio {
  readonly queues: Queues
  readonly gameServers = new Map<string, SimGameServer>()
  readonly receiver: SimReceiver
  /** The time by which every queue has stopped backing off. */
  backoffEndsAtMs = 0
  /** The regions that every server should consider available. Undefined until the cluster has converged. */
  availableRegions: readonly string[] | undefined
  readonly #run: MatchRun
  readonly #plan: MatchPlan
  readonly #random: RandomStream

  constructor(run: MatchRun, plan: MatchPlan) {
    this.#run = run
    this.#plan = plan
    this.#random = run.world.random('allocator')
    this.receiver = new SimReceiver(run, plan.receiverFailureShare)
    // Delivery is not guaranteed after a shutdown that outlasts the retries.
    const hasWebhook = (plan.shutdown?.forMs ?? 0) < WEBHOOK_RETRY_PERIOD_MS
    const duel: Queue = {
      name: 'duel',
      digest: 'digest00',
      teams: 2,
      teamSize: 1,
      minPlayers: 2,
      skill: [100, 600],
      latencyMs: [60, 300],
      widenMs: 1_500,
      timeoutMs: 8_000,
      ticketsBy: 'player',
      allowsLobbies: plan.hasRematches ?? false,
      backfill: false,
      backfillsPrivate: false,
      rules: undefined,
      allocator: undefined,
      allocatorTimeoutMs: ALLOCATOR_TIMEOUT_MS,
      allocationWaitMs: ALLOCATION_WAIT_MS,
      serverTimeoutMs: SERVER_TIMEOUT_MS,
      webhook: hasWebhook ? 'http://receiver' : undefined,
      awayMs: undefined,
      maxDurationMs: plan.maxDurationMs,
    }
    const arena = { ...duel, name: 'arena', allocator: 'http://allocator/{region}' }
    const squad = { ...arena, name: 'squad', teamSize: 2, minPlayers: 3, webhook: undefined }
    const table: Queue = {
      ...(plan.openSeats === 'game_server' ? arena : duel),
      name: 'table',
      teamSize: 3,
      backfill: true,
      allowsRejoin: plan.allowsRejoin,
      ...(plan.openSeats === 'rules' && sizedRules(run.world, SIM_RULES)),
    }
    const room = {
      ...table,
      name: 'room',
      teams: LOBBY_SEATS,
      teamSize: 1,
      minPlayers: LOBBY_MIN_PLAYERS,
      allowsLobbies: true,
    }
    const queues = plan.openSeats ? [table, room] : [duel, arena, squad]
    this.queues = new Map(queues.map((queue) => [queue.name, queue]))
  }

  allocator(simProcess: SimProcess): Allocator {
    const { world, history } = this.#run
    const { scheduler, crashes } = world
    const send = (request: AllocationRequest) =>
      new Promise<Allocation>((resolve, reject) => {
        if (!simProcess.isAlive || crashes.pass(simProcess, 'before', 'call allocator')) return
        const isFull = this.#drawShortage()
        const fault = isFull ? undefined : this.#drawFault(request)
        const delayMs = () => between(this.#random, 1, fault === 'is slow' ? 2 * ALLOCATOR_TIMEOUT_MS : 100)
        scheduler.after(delayMs(), () => {
          history.allocated(request)
          this.#checkRegion(request)
          const allocation = isFull ? this.#noCapacity() : this.#allocate(request, fault)
          simProcess.arm(delayMs(), () => (allocation ? resolve(allocation) : reject(new Error(fault))))
        })
        crashes.pass(simProcess, 'after', 'call allocator')
      })
    return {
      allocate: async (_url, request, deadline) => {
        const allocation = await within(deadline, 'the allocator call', send(request))
        if (allocation.kind !== 'no_capacity') return allocation
        history.hosting.sawNoCapacity(request.match_id, request.epoch)
        const endsAtMs = scheduler.nowMs + allocation.retryAfterMs + MAX_QUEUE_BACKOFF_MS
        this.backoffEndsAtMs = Math.max(this.backoffEndsAtMs, endsAtMs)
        return allocation
      },
    }
  }

  webhooks(simProcess: SimProcess): WebhookClient {
    return this.receiver.client(simProcess)
  }

  #drawShortage(): boolean {
    const { atMs = Infinity, forMs = 0, share = 0 } = this.#plan.shortage ?? {}
    const { nowMs } = this.#run.world.scheduler
    return !this.#run.isHealed && atMs <= nowMs && nowMs < atMs + forMs && this.#random.next() < share
  }

  #drawFault({ queue }: AllocationRequest) {
    const share = queue === 'room' ? LOBBY_FAILURE_SHARE : this.#plan.allocatorFailureShare
    if (this.#run.isHealed || this.#random.next() >= share) return undefined
    const fault = pick(this.#random, ALLOCATOR_FAULTS)
    this.#run.world.fault(`allocator ${fault}`)
    return fault
  }

  #noCapacity(): Allocation {
    this.#run.world.fault('allocator has no capacity')
    return { kind: 'no_capacity', retryAfterMs: 1_000 * integerBelow(this.#random, 3) }
  }

  /** Returns undefined if the request fails. */
  #allocate(request: AllocationRequest, fault: AllocatorFault | undefined): Allocation | undefined {
    if (fault === 'fails') return undefined
    if (fault === 'rejects') return { kind: 'rejected' }
    if (fault === 'starts a server that never gets ready') return { kind: 'starting' }
    const server = `game${this.gameServers.size}`
    const gameServer = new SimGameServer(this.#run, server, request)
    const callsReady = this.#random.next() < this.#plan.slowStartShare
    this.gameServers.set(server, gameServer)
    void gameServer.host(callsReady)
    if (fault === 'fails after starting a server') return undefined
    return callsReady ? { kind: 'starting' } : { kind: 'ready', server }
  }

  #checkRegion({ match_id: matchId, epoch, region, teams }: AllocationRequest): void {
    const { history } = this.#run
    if (!this.availableRegions || epoch > 1) return
    history.count('region checked')
    const requests = teams.flat().map(({ user_id: userId }) => history.tickets.get(userId)?.request)
    const worstMs = (name: string) =>
      Math.max(...requests.map((request) => request?.latenciesMs[name] ?? Infinity))
    if (
      !this.availableRegions.includes(region) ||
      this.availableRegions.some((other) => worstMs(other) < worstMs(region))
    )
      history.fail('a match did not start in the best available region', `${matchId}: ${region}`)
  }
}

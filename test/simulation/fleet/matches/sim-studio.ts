import { between, type RandomStream } from '../../../../src/base/rng.ts'
import { within } from '../../../../src/base/runtime-port.ts'
import type { AllocationRequest, Allocator } from '../../../../src/backend/matches/ports.ts'
import type { Queue, Queues } from '../../../../src/backend/matches/queue.ts'
import type { SimProcess } from '../../world/sim-process.ts'
import { type MatchPlan, pick } from '../fleet-plan.ts'
import type { Studio } from '../fleet-server.ts'
import { MatchClient, type MatchRun } from './match-client.ts'
import type { UpdateLog } from './match-history.ts'

/**
 * The allocator's faults. With `fails`, no game server starts. With the other faults, a game server starts, but
 * Gamemesh may never receive its address.
 */
export const ALLOCATOR_FAULTS = ['fails', 'fails after starting a server', 'is slow'] as const

const ALLOCATOR_TIMEOUT_MS = 1_000
const SAVES_PER_MATCH = 3
const CUT_OFF_SHARE = 0.5
/** The fraction of game servers that keep saving state after their players are gone. */
const ZOMBIE_SHARE = 0.5

/** Simulates a game studio's queues, allocator and game servers. The allocator is not idempotent. */
export class SimStudio implements Studio {
  readonly queues: Queues
  readonly gameServers = new Map<string, GameServer>()
  /** The regions that every server should consider available. Undefined until the cluster has converged. */
  availableRegions: readonly string[] | undefined
  readonly #run: MatchRun
  readonly #plan: MatchPlan
  readonly #random: RandomStream

  constructor(run: MatchRun, plan: MatchPlan) {
    this.#run = run
    this.#plan = plan
    this.#random = run.world.random('allocator')
    const duel: Queue = {
      name: 'duel',
      teams: 2,
      teamSize: 1,
      minPlayers: 2,
      skill: [100, 600],
      latencyMs: [60, 300],
      widenMs: 1_500,
      timeoutMs: 8_000,
      ticketsBy: 'player',
      allocator: undefined,
      allocatorTimeoutMs: ALLOCATOR_TIMEOUT_MS,
      maxDurationMs: plan.maxDurationMs,
    }
    const arena = { ...duel, name: 'arena', allocator: 'http://allocator/{region}' }
    const squad = { ...arena, name: 'squad', teamSize: 2, minPlayers: 3 }
    this.queues = new Map([duel, arena, squad].map((queue) => [queue.name, queue]))
  }

  allocator(simProcess: SimProcess): Allocator {
    const { scheduler, crashes } = this.#run.world
    const send = (request: AllocationRequest) =>
      new Promise((resolve, reject) => {
        if (!simProcess.isAlive || crashes.pass(simProcess, 'before', 'call allocator')) return
        const fault = this.#drawFault()
        const delayMs = () => between(this.#random, 1, fault === 'is slow' ? 2 * ALLOCATOR_TIMEOUT_MS : 100)
        scheduler.after(delayMs(), () => {
          this.#run.history.allocated(request)
          this.#checkRegion(request)
          const server = fault === 'fails' ? undefined : this.#startGameServer(request)
          simProcess.arm(delayMs(), () =>
            fault?.startsWith('fails') ? reject(new Error(fault)) : resolve(server),
          )
        })
        crashes.pass(simProcess, 'after', 'call allocator')
      })
    return { allocate: (_url, request, deadline) => within(deadline, 'the allocator call', send(request)) }
  }

  #drawFault() {
    if (this.#run.isHealed || this.#random.next() >= this.#plan.allocatorFailureShare) return undefined
    const fault = pick(this.#random, ALLOCATOR_FAULTS)
    this.#run.world.fault(`allocator ${fault}`)
    return fault
  }

  #startGameServer(request: AllocationRequest): string {
    const name = `game${this.gameServers.size}`
    const gameServer = new GameServer(this.#run, name, request)
    this.gameServers.set(name, gameServer)
    void gameServer.host()
    return name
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

class GameServer {
  isReachable = true
  readonly #run: MatchRun
  readonly #client: MatchClient
  readonly #request: AllocationRequest

  constructor(run: MatchRun, name: string, request: AllocationRequest) {
    this.#run = run
    this.#client = new MatchClient(run, name, { token: request.server_token, epoch: request.epoch })
    this.#request = request
  }

  /**
   * Checks that the player received the same join token as this game server, and that no other player received that
   * token.
   */
  checkToken(userId: string, token: string | undefined): void {
    const { history } = this.#run
    history.count('join token checked')
    const owners = this.#request.teams.flat().filter((member) => member.join_token === token)
    if (owners.map((member) => member.user_id).join() !== userId)
      history.fail('a game server rejected a join token', `${this.#request.match_id}: ${userId}`)
  }

  async host(): Promise<void> {
    await this.#play()
    this.isReachable = false
  }

  async #play(): Promise<void> {
    const client = this.#client
    const { match_id: matchId, epoch } = this.#request
    let state = (this.#request.state ?? []) as UpdateLog
    for (let saves = 0; saves === 0 || state.length < SAVES_PER_MATCH; saves++) {
      await client.pause(saves === 0 ? 0 : 700, 1_200)
      if (this.isReachable && client.misbehaves(CUT_OFF_SHARE)) {
        this.isReachable = false
        if (client.random.next() >= ZOMBIE_SHARE) return
      }
      const { code, match } = await client.update(matchId, state, ['superseded'])
      // Some game servers try to end the match even after their save was rejected.
      if (code !== 'ok' && client.random.next() < 0.5) return
      if (code !== 'ok') break
      state = match?.state ?? state
    }
    const end = { method: 'POST', path: `/game/matches/${matchId}/end`, body: { result: epoch } } as const
    for (;;) {
      const { code, match } = await client.send(end, ['superseded', 'match_not_running'])
      if (match && match.epoch !== epoch)
        this.#run.history.fail('an old epoch ended a match', `${matchId} ${epoch}`)
      if (code !== 'unknown' && code !== 'match_not_running') return
      await client.pause(200, 1_000)
    }
  }
}

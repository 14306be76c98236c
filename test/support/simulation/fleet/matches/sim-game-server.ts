import type { AllocationRequest } from '#src/backend/matches/ports.ts'
import { pick } from '../fleet-plan.ts'
import { SERVER_TIMEOUT_MS } from './hosting-history.ts'
import { MatchClient, type MatchResponse, type MatchRun } from './match-client.ts'
import { type MatchView, toLog, type UpdateLog } from './match-history.ts'

const SAVES_PER_MATCH = 3
const HEARTBEAT_INTERVAL_MS = SERVER_TIMEOUT_MS / 3
const LONGEST_START_MS = 2_500

/**
 * The probability of each action, while faults are being injected. All but the first two are drawn before each save.
 */
const ACTION_PROBABILITIES = {
  readyAtOnce: 0.4,
  readyTwice: 0.3,
  crash: 0.15,
  freeze: 0.2,
  playWithoutSaving: 0.15,
  removeMember: 0.05,
}

/** The game server of one epoch. */
export class SimGameServer {
  /** False while the game server is frozen, and after it has stopped. It then sends no heartbeats. */
  isReachable = true
  readonly #run: MatchRun
  readonly #name: string
  readonly #client: MatchClient
  readonly #request: AllocationRequest
  #hasStopped = false
  /** The members who have not left, as of the last heartbeat. */
  #members: readonly string[]
  /** The players who connected although the allocation request does not list them. */
  readonly #lateMembers = new Set<string>()

  constructor(run: MatchRun, name: string, request: AllocationRequest) {
    this.#run = run
    this.#name = name
    this.#client = new MatchClient(run, name, { token: request.server_token, epoch: request.epoch })
    this.#request = request
    this.#members = request.teams.flat().map((member) => member.user_id)
  }

  /**
   * Checks that the player received the same join token as this game server, and that no other player received that
   * token.
   */
  checkToken(userId: string, token: string | undefined): void {
    const { history } = this.#run
    history.count('join token checked')
    const members = this.#request.teams.flat()
    if (members.some((member) => member.user_id === userId)) this.#checkOwner(userId, token, members)
    else if (this.isReachable && !this.#lateMembers.has(userId)) void this.#admit(userId, token)
  }

  /** Reads the match, because a player who was backfilled appears only in its `members`. */
  async #admit(userId: string, token: string | undefined): Promise<void> {
    const { history } = this.#run
    const { match_id: matchId } = this.#request
    this.#lateMembers.add(userId)
    const { match } = await this.#client.send({ method: 'GET', path: `/game/matches/${matchId}` }, [
      'superseded',
    ])
    if (!match) return void this.#lateMembers.delete(userId)
    if (match.left.includes(userId)) return
    this.#checkOwner(userId, token, match.members ?? [])
    this.#members = [...this.#members, userId]
    history.count('late member admitted')
  }

  #checkOwner(userId: string, token: string | undefined, members: NonNullable<MatchView['members']>): void {
    const { history } = this.#run
    const owners = members.filter((member) => member.join_token === token)
    if (owners.map((member) => member.user_id).join() !== userId)
      history.fail('a game server rejected a join token', `${this.#request.match_id}: ${userId}`)
  }

  async host(callsReady: boolean): Promise<void> {
    if (!callsReady || (await this.#start())) {
      void this.#sendHeartbeats()
      if (await this.#play()) await this.#end()
    }
    this.isReachable = false
    this.#hasStopped = true
  }

  /** Resolves to false if the match no longer needs this game server. */
  async #start(): Promise<boolean> {
    const client = this.#client
    const { history } = this.#run
    const { match_id: matchId } = this.#request
    if (!client.misbehaves(ACTION_PROBABILITIES.readyAtOnce)) await client.pause(200, LONGEST_START_MS)
    const stored = history.matches.get(matchId)
    const isStarting = stored?.status === 'placing' && stored.wait.step === 'starting'
    const ready = () => this.#postUntilKnown('ready', { server: this.#name })
    const { code, match } = await ready()
    if (code === 'superseded') history.count('ready superseded')
    if (code !== 'ok') return false
    history.count(isStarting ? 'ready after the 202' : 'ready before the 202')
    if (match?.server !== this.#name)
      history.fail('an acknowledged ready was lost', `${matchId}: ${this.#name}`)
    if (client.misbehaves(ACTION_PROBABILITIES.readyTwice) && (await ready()).code === 'ok')
      history.count('ready repeated')
    return true
  }

  async #sendHeartbeats(): Promise<void> {
    for (;;) {
      await this.#client.pause(HEARTBEAT_INTERVAL_MS, HEARTBEAT_INTERVAL_MS)
      if (this.#hasStopped) return
      if (this.isReachable) void this.#sendHeartbeat()
    }
  }

  async #sendHeartbeat(): Promise<void> {
    const { history } = this.#run
    const { match_id: matchId, epoch } = this.#request
    const sentMs = history.nowMs
    const { code, match } = await this.#post('heartbeat')
    if (code === 'ok') history.hosting.heartbeatAcknowledged(matchId, epoch, sentMs)
    this.#members = this.#members.filter((userId) => !match?.left.includes(userId))
  }

  /** Resolves to true if the game server goes on to send its result. */
  async #play(): Promise<boolean> {
    const client = this.#client
    let state = (this.#request.state ?? []) as UpdateLog
    if (this.#run.world.plan.matches?.openSeats) void client.openBackfill(this.#request.match_id)
    for (let saves = 0; saves === 0 || state.length < SAVES_PER_MATCH; saves++) {
      await client.pause(saves === 0 ? 0 : 700, 1_200)
      if (client.misbehaves(ACTION_PROBABILITIES.crash)) return false
      if (client.misbehaves(ACTION_PROBABILITIES.freeze)) await this.#freeze()
      else if (client.misbehaves(ACTION_PROBABILITIES.playWithoutSaving))
        await client.pause(SERVER_TIMEOUT_MS, 2 * SERVER_TIMEOUT_MS)
      if (this.#members.length === 0) return true
      if (client.misbehaves(ACTION_PROBABILITIES.removeMember))
        await this.#remove(pick(client.random, this.#members))
      const { code, match } = await client.update(this.#request.match_id, state, ['superseded'])
      // Some game servers try to end the match even after their save was rejected.
      if (code !== 'ok') return client.random.next() < 0.5
      state = match?.state ? toLog(match.state) : state
    }
    return true
  }

  /** The game server resumes at about the time that it is replaced, so its next save races with the failover. */
  async #freeze(): Promise<void> {
    this.isReachable = false
    await this.#client.pause(SERVER_TIMEOUT_MS, 2.5 * SERVER_TIMEOUT_MS)
    this.isReachable = true
  }

  async #remove(userId: string): Promise<void> {
    const { history } = this.#run
    if ((await this.#post('leave', { user_id: userId })).code !== 'ok') return
    history.count('member removed by the game server')
    history.leaveAcknowledged(this.#request.match_id, userId)
  }

  async #end(): Promise<void> {
    const { history } = this.#run
    const { match_id: matchId, epoch } = this.#request
    const { code, match } = await this.#postUntilKnown('end', { result: this.#name })
    if (match && match.epoch !== epoch) history.fail('an old epoch ended a match', `${matchId} ${epoch}`)
    if (code === 'ok' || code === 'superseded') history.resultSent(matchId, this.#name, code === 'ok')
  }

  async #postUntilKnown(action: string, body: object): Promise<MatchResponse> {
    for (;;) {
      const response = await this.#post(action, body)
      if (response.code !== 'unknown' && response.code !== 'match_not_running') return response
      await this.#client.pause(200, 1_000)
    }
  }

  #post(action: string, body?: object): Promise<MatchResponse> {
    const path = `/game/matches/${this.#request.match_id}/${action}`
    // Only `ready` and heartbeats are accepted before the epoch is running.
    const early = action === 'ready' || action === 'heartbeat' ? [] : ['match_not_running']
    return this.#client.send({ method: 'POST', path, ...(body && { body }) }, ['superseded', ...early])
  }
}

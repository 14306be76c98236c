import { OperatingError } from '#src/base/errors.ts'
import { tryParseJson } from '#src/base/exact-json.ts'
import { between, type RandomStream } from '#src/base/rng.ts'
import { type Deadline, type Runtime, withDeadline, within } from '#src/base/runtime-port.ts'
import type { IncomingResponse, OutgoingRequest } from '#src/backend/regions/ports.ts'
import { SimClock } from '../../world/sim-clock.ts'
import { SimProcess, simRuntime } from '../../world/sim-process.ts'
import type { Tally } from '#src/lab/simulator/world/trace.ts'
import { pick } from '../fleet-plan.ts'
import type { FleetWorld } from '../fleet-world.ts'
import {
  type MatchHistory,
  type MatchView,
  SITUATIONS,
  type TicketView,
  type UpdateLog,
} from './match-history.ts'
import type { MatchSocket, MoveFields } from './match-socket.ts'

const TIMEOUT_MS = 3_000
const LATE_SHARE = 0.03
const DUPLICATE_SHARE = 0.05
/** The other moves keep HTTP covered for players who have a socket. */
const SOCKET_MOVE_SHARE = 0.75
const LONGEST_DELAY_MS = 8_000
const MAX_RESPONSE_BYTES = 64 * 1024

/** The state shared by the players and game servers of one simulation run. */
export interface MatchRun {
  readonly world: FleetWorld
  readonly history: MatchHistory
  readonly responses: Tally
  isHealed: boolean
}

interface MatchRequest {
  readonly method: OutgoingRequest['method']
  readonly path: string
  readonly body?: object
  /** Replaces HTTP for this attempt. A duplicate still uses HTTP. */
  readonly sendOnSocket?: (() => Promise<IncomingResponse | undefined>) | undefined
}

export interface MatchResponse {
  /** `ok`, a problem code, or `unknown` if the request may or may not have taken effect. */
  readonly code: string
  readonly ticket?: TicketView | undefined
  readonly match?: MatchView | undefined
  readonly sessionId?: string | undefined
  readonly retryAfterMs?: number
  /** The match's current state. The server returns it when an update conflicts. */
  readonly state?: UpdateLog | null | undefined
}

const RETRYABLE_CODES = ['unknown', 'rate_limited', 'match_not_running']
const UNKNOWN: MatchResponse = { code: 'unknown' }

/** Sends requests for one player or game server, and records every response. Some requests are sent late or twice. */
export class MatchClient {
  readonly simProcess: SimProcess
  readonly random: RandomStream
  /** The origin of the server that receives most requests. */
  preferredOrigin: string | undefined
  readonly #run: MatchRun
  readonly #runtime: Runtime
  readonly #host: { readonly token: string; readonly epoch: number } | undefined
  #updates = 0

  constructor(run: MatchRun, name: string, host?: { readonly token: string; readonly epoch: number }) {
    const { scheduler, seed } = run.world
    this.#run = run
    this.#host = host
    this.simProcess = new SimProcess(name, scheduler)
    if (!host) run.world.signIn(this.simProcess)
    this.#runtime = simRuntime({
      scheduler,
      seed,
      simProcess: this.simProcess,
      clock: new SimClock(scheduler),
    })
    this.random = this.#runtime.random('behavior')
  }

  /** Returns true with the given probability while faults are being injected. */
  misbehaves(probability: number): boolean {
    return !this.#run.isHealed && this.random.next() < probability
  }

  pause(shortestMs: number, longestMs: number): Promise<void> {
    return this.#runtime.sleep(between(this.random, shortestMs, longestMs))
  }

  anyOrigin(): string {
    const servers = [...this.#run.world.network.servers]
    // Clients avoid dead servers, as they would behind a load balancer.
    const alive = servers.flatMap(([origin, { simProcess }]) => (simProcess.isAlive ? origin : []))
    return alive.length > 0 ? pick(this.random, alive) : 'http://nowhere'
  }

  /** Sends a request. `expected` lists the allowed problem codes, and any other code is a violation. */
  async send(request: MatchRequest, expected: readonly string[] = []): Promise<MatchResponse> {
    const isLate = this.misbehaves(LATE_SHARE)
    if (isLate || this.misbehaves(DUPLICATE_SHARE)) {
      this.#run.world.injectedFaults.add(isLate ? 'late request' : 'late duplicate')
      const late = isLate ? request : { ...request, sendOnSocket: undefined }
      void this.pause(0, LONGEST_DELAY_MS).then(() => this.#sendOnce(late, expected))
    }
    return isLate ? UNKNOWN : this.#sendOnce(request, expected)
  }

  /** Appends one entry to the match state, and retries as the SDK does. Returns the final response. */
  async update(matchId: string, knownState: UpdateLog, expected: readonly string[]): Promise<MatchResponse> {
    const { history } = this.#run
    const call = { matchId, id: `${this.simProcess.name}.${++this.#updates}`, epoch: this.#host?.epoch }
    for (let state = knownState; ;) {
      const body = {
        state_version: state.length,
        state: [...state, call.id],
        update_id: `${call.id}.${state.length}`,
      }
      const request = { method: 'PUT', path: `/game/matches/${matchId}/state`, body } as const
      const response = await this.send(request, [...expected, ...RETRYABLE_CODES])
      const { code, match } = response
      // A guest who has left the match may no longer see its state, and has nothing to retry with.
      if (code === 'version_conflict' && !response.state && this.#hasLeft(matchId)) return response
      if (code === 'version_conflict') state = response.state ?? []
      else if (RETRYABLE_CODES.includes(code)) {
        history.count('update resent')
        await this.pause(200, 1_000)
      } else {
        if (match?.status === 'ended') history.count('update confirmed after the end')
        if (['ok', 'match_ended', 'superseded'].includes(code)) history.updated(call, code === 'ok')
        return response
      }
    }
  }

  openBackfill(matchId: string): Promise<MatchResponse> {
    const request = {
      method: 'PUT',
      path: `/game/matches/${matchId}/backfill`,
      body: { open: true },
    } as const
    return this.send(request, this.#host ? ['superseded', 'match_not_running'] : ['match_ended'])
  }

  /** Sends a move, and retries as the SDK does. Returns the final response. */
  async move(
    matchId: string,
    stateVersion: number,
    isIllegal: boolean,
    socket?: MatchSocket<MatchView>,
  ): Promise<MatchResponse> {
    const { history } = this.#run
    const { name } = this.simProcess
    const id = `${name}.${++this.#updates}`
    const fields = { move: { id, isIllegal }, state_version: stateVersion, update_id: id }
    const body = { user_id: name, ...fields }
    const request = { method: 'POST', path: `/game/matches/${matchId}/moves`, body } as const
    const final = ['match_ended', isIllegal ? 'illegal_move' : 'ok']
    // `forbidden` is not final, because a late duplicate can still be applied after the player has rejoined.
    const expected = [...final, 'forbidden', 'rate_limited', 'version_too_old']
    let sendOnSocket =
      socket?.isOpen && this.random.next() < SOCKET_MOVE_SHARE
        ? () => this.#moveOnSocket(socket, matchId, fields)
        : undefined

    for (;;) {
      const response = await this.send({ ...request, sendOnSocket }, expected)
      const { code } = response
      if (final.includes(code)) history.updated({ matchId, id, epoch: undefined }, code === 'ok')
      if (!RETRYABLE_CODES.includes(code)) return response
      history.count(sendOnSocket ? 'socket move resent over HTTP' : 'move resent')
      sendOnSocket = undefined
      await this.pause(200, 1_000)
    }
  }

  async #moveOnSocket(socket: MatchSocket<MatchView>, matchId: string, fields: MoveFields) {
    const response = await socket.move(matchId, fields)
    if (response?.status === 200)
      this.#run.history.sawMoveApplied(matchId, fields.update_id, JSON.parse(response.body))
    return response
  }

  #sendOverHttp({ method, path, body }: MatchRequest, { signal }: Deadline): Promise<IncomingResponse> {
    const origin = (this.random.next() < 0.6 ? this.preferredOrigin : undefined) ?? this.anyOrigin()
    const headers = {
      ...(body && { 'content-type': 'application/json' }),
      ...(path.startsWith('/api/') && this.#run.world.operatorHeaders),
      ...(this.#host && { authorization: `Bearer ${this.#host.token}` }),
    }
    return this.#run.world.network.client(this.simProcess).send({
      method,
      url: `${origin}${path}`,
      headers,
      ...(body && { body: JSON.stringify(body) }),
      signal,
      maxResponseBytes: MAX_RESPONSE_BYTES,
    })
  }

  async #sendOnce(request: MatchRequest, expected: readonly string[]): Promise<MatchResponse> {
    const { world, history, responses } = this.#run
    const { method, path, sendOnSocket } = request
    const { name } = this.simProcess
    const sentMs = world.scheduler.nowMs
    const received = await withDeadline(this.#runtime, TIMEOUT_MS, (deadline) =>
      sendOnSocket ? within(deadline, 'move', sendOnSocket()) : this.#sendOverHttp(request, deadline),
    ).catch((error: unknown) => {
      if (!(error instanceof OperatingError)) throw error
    })
    const response = received ? parseResponse(received) : UNKNOWN
    const { code, ticket, match } = response
    responses.add(code)
    if (received) history.sawMessage(name, received.body)
    const situation = SITUATIONS.find((known) => known === code)
    if (situation) history.count(situation)
    // Once a match row has expired, the match no longer exists and its server tokens are invalid.
    const isExpired =
      history.canRowsExpire && ['match_not_found', 'lobby_not_found', 'unauthorized'].includes(code)
    if (
      !['ok', 'unknown', ...expected].includes(code) &&
      !isExpired &&
      !this.#isForbiddenAfterLeaving(path, code)
    )
      history.fail('a request was rejected for no reason', `${name} ${method} ${path}: ${code}`)
    if (code === 'cooldown') history.sawCooldown(name)
    if (ticket) history.sawTicket(name, ticket, sentMs)
    if (match) history.sawMatch(match)
    return response
  }

  /** A guest's token says who sent a request, so a late one is rejected if its sender has left the match. */
  #isForbiddenAfterLeaving(path: string, code: string): boolean {
    if (!this.#run.world.plan.hasGuests || code !== 'forbidden') return false

    const [, matchId = ''] = /^\/game\/matches\/([^/]+)/.exec(path) ?? []
    return this.#hasLeft(matchId)
  }

  #hasLeft(matchId: string): boolean {
    const { members = [] } = this.#run.history.matches.get(matchId) ?? {}
    return members.some(({ userId, departure }) => userId === this.simProcess.name && departure)
  }
}

function parseResponse({ status, headers, body }: IncomingResponse): MatchResponse {
  if (status === 204) return { code: 'ok' }
  const json = Object(tryParseJson(body))
  const { ticket, state, session_id: sessionId } = json
  // In a successful response, `code` is the code of a lobby.
  const code = status < 400 ? 'ok' : json.code
  if (Object.keys(json).length === 0 || code === 'region_draining') return UNKNOWN
  if (status === 503 && code !== 'match_not_running') return UNKNOWN
  return {
    code,
    state,
    sessionId,
    retryAfterMs: 1_000 * Number(headers['retry-after'] ?? 0),
    ticket: 'number' in json ? json : ticket,
    match: 'match_id' in json ? json : undefined,
  }
}

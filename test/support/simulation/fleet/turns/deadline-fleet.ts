import type { Match } from '#src/backend/matches/match.ts'
import type { MatchStore } from '#src/backend/matches/ports.ts'
import { between, type RandomStream } from '#src/base/rng.ts'
import type { Violation } from '#src/lab/simulator/world/trace.ts'
import type { AcceptSocket } from '#src/platform/http/sockets.ts'
import { directRules } from '#support/direct-rules.ts'
import { testQueues } from '#support/memory-matches.ts'
import { withMethods } from '../../planted/planted-bug.ts'
import type { SimHttpServer } from '../../world/sim-http.ts'
import { SimProcess } from '../../world/sim-process.ts'
import { type Delay, type FleetPlan, pick } from '../fleet-plan.ts'
import {
  createServers,
  type FleetServer,
  NO_STUDIO,
  type Sabotage,
  type SabotagedServer,
} from '../fleet-server.ts'
import type { FleetResult, FleetWorld } from '../fleet-world.ts'
import type { FleetRule } from '../rules.ts'
import { turnsPlan, turnsResult } from './turn-fleet.ts'
import { TurnPlayer } from './turn-player.ts'
import { TURN_MS, TURN_RULES, type TurnState } from './turn-rules.ts'

const QUEUE = 'turns'
const MATCHES = 4
const TURNS = 4
const STARTUP_MS = 4_000
/** The players move, and each delay begins, at most this long before a deadline. */
const LAST_MOMENT_MS = 500
/** The opponent sends a request at most this long after a deadline. */
const OPPONENT_MS = 300
/** Code takes no time in the simulation, so a backlog needs slow event loop turns. */
const LONGEST_SLOW_TURN_MS = 400
const MAX_FLOOD_REQUESTS = 48
/** Overlapping stalls must stay shorter than an outage, which would stop the clock. */
const LONGEST_STALL_MS = 1_200
const MAX_RESPONSE_BYTES = 64 * 1024

/** A move that a server read before the deadline of its turn, and did not reject as overloaded or unavailable. */
interface TimelyMove {
  readonly server: string
  readonly leftMs: number
  readonly status: number
}

interface Turn {
  readonly matchId: string
  readonly state: TurnState
  readonly timelyMoves: TimelyMove[]
  /** The version of the row in which a timer ended this turn. */
  timerVersion?: number
}

/** The plan of a run in which players move at the last moment, and one of these delays hits each deadline. */
export function deadlinePlan(...delays: Delay[]): Partial<FleetPlan> {
  return { ...turnsPlan(), delays, skewMs: 0 }
}

/** Checks that a server applies a move that it read before the deadline before it fires the timer. */
export class DeadlineFleet {
  readonly #world: FleetWorld
  readonly #delays: readonly Delay[]
  readonly #servers: readonly FleetServer[]
  readonly #random: RandomStream
  readonly #attacker: SimProcess
  /** Keyed by match ID and turn number. */
  readonly #turns = new Map<string, Turn>()
  /** The server that committed each row, keyed by match ID and version. */
  readonly #writers = new Map<string, string>()

  constructor(world: FleetWorld, delays: readonly Delay[], sabotage: Sabotage) {
    const queues = testQueues({ name: QUEUE, rules: directRules(TURN_RULES) })
    const observed: Sabotage = {
      ...sabotage,
      http: (http, server) => this.#observeMoves(sabotage.http?.(http, server) ?? http, server),
      matches: (store, server) => this.#observeWrites(sabotage.matches?.(store, server) ?? store, server),
    }
    this.#world = world
    this.#delays = delays
    this.#servers = createServers(world, observed, { ...NO_STUDIO, queues })
    this.#random = world.random('deadlines')
    this.#attacker = new SimProcess('attacker', world.scheduler)
    world.matches.onCommit = (table, _key, row) => {
      if (table === 'matches' && row) this.#onCommit(JSON.parse(row.data), row.version)
    }
  }

  async run(): Promise<FleetResult> {
    const { scheduler } = this.#world
    const origins = this.#servers.map(({ origin }) => origin)
    const untilLastMoment = ({ nowMs }: TurnState) =>
      this.#until(nowMs + TURN_MS - between(this.#random, 0, LAST_MOMENT_MS))

    for (const server of this.#servers) server.start()
    await scheduler.runUntil(STARTUP_MS)
    for (let index = 0; index < 2 * MATCHES; index++)
      void new TurnPlayer(this.#world, `player-${index}`, origins, untilLastMoment).play(QUEUE)
    await scheduler.runUntil(STARTUP_MS + (TURNS + 1) * TURN_MS)

    const turns = [...this.#turns.values()]
    const lastStates = new Map(turns.map(({ matchId, state }) => [matchId, state]))
    return turnsResult(
      [...lastStates.values()],
      turns.flatMap((turn) => this.#check(turn)),
    )
  }

  #onCommit({ matchId, stateJson, members }: Match, version: number): void {
    const state: TurnState | null = JSON.parse(stateJson)
    if (!state || this.#turns.has(`${matchId} ${state.turn}`)) return
    this.#turns.set(`${matchId} ${state.turn}`, { matchId, state, timelyMoves: [] })

    const previous = this.#turns.get(`${matchId} ${state.turn - 1}`)
    if (previous && state.event === 'timer') previous.timerVersion = version

    const { scheduler } = this.#world
    const deadlineMs = state.nowMs + TURN_MS
    const opponent = members.find(({ userId }) => userId !== state.mover)
    const illegalMove = { user_id: opponent?.userId, move: 0, state_version: 0 }
    scheduler.after(this.#until(deadlineMs - between(this.#random, 0, LAST_MOMENT_MS)), () =>
      this.#inject(pick(this.#random, this.#delays)),
    )
    scheduler.after(this.#until(deadlineMs + between(this.#random, 0, OPPONENT_MS)), () =>
      this.#post(pick(this.#random, this.#servers), `/game/matches/${matchId}/moves`, illegalMove),
    )
  }

  #inject(delay: Delay): void {
    const { scheduler, queue } = this.#world
    this.#world.fault(delay)

    if (delay === 'slow store') {
      scheduler.after(between(this.#random, 0, LONGEST_STALL_MS), queue.stall())
      return
    }
    for (const server of this.#servers) {
      server.longestTurnMs = LONGEST_SLOW_TURN_MS
      // The server finds these requests invalid only after they have waited in the load shedder.
      const requests = between(this.#random, 0, MAX_FLOOD_REQUESTS)
      for (let sent = 0; sent < requests; sent++) this.#post(server, '/game/exit', {})
    }
  }

  #post({ origin }: FleetServer, path: string, body: object): void {
    void this.#world.network.client(this.#attacker).send({
      method: 'POST',
      url: origin + path,
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
      signal: new AbortController().signal,
      maxResponseBytes: MAX_RESPONSE_BYTES,
    })
  }

  #observeMoves(http: SimHttpServer, server: SabotagedServer): SimHttpServer {
    return {
      handle: async (request) => {
        const [, matchId] = /^\/game\/matches\/(.+)\/moves$/.exec(request.target) ?? []
        const recordStatus = matchId && this.#moveRead(server, matchId, JSON.parse(String(request.body)).move)
        const response = await http.handle(request)
        const { status, accept } = response
        if (recordStatus) recordStatus(status)
        return accept ? { ...response, accept: this.#observeSocket(accept, server) } : response
      },
    }
  }

  #observeSocket(accept: AcceptSocket, server: SabotagedServer): AcceptSocket {
    const statusRecorders = new Map<string, (status: number) => void>()
    return (socket) => {
      const send = (text: string) => {
        const { update_id: updateId, problem } = JSON.parse(text)
        statusRecorders.get(updateId)?.(problem?.status ?? 200)
        socket.send(text)
      }
      const listener = accept(withMethods(socket, { send }))

      return withMethods(listener, {
        message: (text) => {
          const { type, match_id: matchId, update_id: updateId, move } = JSON.parse(text)
          if (type === 'move') statusRecorders.set(updateId, this.#moveRead(server, matchId, move))
          return listener.message(text)
        },
      })
    }
  }

  /** Returns the function that records the status of the move's response. */
  #moveRead({ name, runtime }: SabotagedServer, matchId: string, move: number): (status: number) => void {
    const turn = this.#turns.get(`${matchId} ${move}`)
    // Match time never runs ahead of the server's wall time, so a pause can only add to the time that is left.
    const leftMs = turn ? turn.state.nowMs + TURN_MS - runtime.wallNowMs() : 0
    return (status) => {
      if (leftMs > 0 && status < 429) turn?.timelyMoves.push({ server: name, leftMs, status })
    }
  }

  #observeWrites(store: MatchStore, { name }: SabotagedServer): MatchStore {
    return withMethods(store, {
      compareAndSet: async (table, key, expected, row, deadline) => {
        const isApplied = await store.compareAndSet(table, key, expected, row, deadline)
        if (isApplied && table === 'matches') this.#writers.set(`${key} ${row.version}`, name)
        return isApplied
      },
    })
  }

  #check({ matchId, state, timelyMoves, timerVersion }: Turn): Violation[] {
    const timerServer = this.#writers.get(`${matchId} ${timerVersion}`)
    const rule: FleetRule = 'a timer overtook a move that its server had read in time'

    return timelyMoves
      .filter(({ server }) => server === timerServer)
      .map((move) => ({ rule, detail: `${matchId}, turn ${state.turn}: ${JSON.stringify(move)}` }))
  }

  #until(wallMs: number): number {
    return Math.max(0, wallMs - this.#world.trueMs)
  }
}

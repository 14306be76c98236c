import { isRunningWithRules, type Match } from '#src/backend/matches/match.ts'
import type { MatchStore } from '#src/backend/matches/ports.ts'
import { between, type RandomStream } from '#src/base/rng.ts'
import type { Violation } from '#src/lab/simulator/world/trace.ts'
import { testQueues } from '#support/memory-matches.ts'
import { withMethods } from '../../planted/planted-bug.ts'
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
import { isRejectedForLoad, sizedRules } from '../guests.ts'
import { type MoveResponse, type ObservedMove, observeMoves } from '../observe-moves.ts'
import type { FleetRule } from '../rules.ts'
import { turnsPlan, turnsResult } from './turn-fleet.ts'
import { TurnPlayer } from './turn-player.ts'
import { TURN_MS, TURN_RULES, type TurnState } from './turn-rules.ts'

const QUEUE = 'turns'
const MATCHES = 4
const TURNS = 4
/** Enough large moves to fill the window of the guests' reserves. */
const GUEST_MATCHES = 28
const GUEST_TURNS = 2
/** One in this many guests moves without a socket, and therefore uses the small window instead of a reserve. */
const OFFLINE_GUEST_INTERVAL = 5
/** In a run with guests, the store writes about three of their rows per second. */
const SLOW_BYTES_PER_MS = 400
/** A shorter wait stops no clock. */
const MIN_PAUSE_MS = 1_000
/** The servers' clocks drift by this much from the true time. */
const CLOCK_ERROR_MS = 30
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

/** A move that a server read before the deadline of its turn. */
interface TimelyMove extends MoveResponse {
  readonly server: string
  readonly leftMs: number
}

interface Turn {
  readonly matchId: string
  readonly state: TurnState
  readonly timelyMoves: TimelyMove[]
  /** The version of the row that began this turn. The next two fields come from that row. */
  readonly version: number
  readonly pausedMs: number
  /** In wall time. */
  readonly deadlineMs: number
  /** When any server first read the turn's move. */
  firstMoveAtMs?: number
}

/** The time from sending a statement to the store until its response. */
interface Statement {
  readonly sentAtMs: number
  endedAtMs: number
}

/** The plan of a run in which players move at the last moment, and one of these delays hits each deadline. */
export function deadlinePlan(...delays: Delay[]): Partial<FleetPlan> {
  return { ...turnsPlan(), delays, skewMs: 0 }
}

/** The plan of such a run with guests, whose moves fill their transfer windows. */
export function classroomPlan(): Partial<FleetPlan> {
  return { ...deadlinePlan('slow store'), hasGuests: true }
}

/**
 * Checks that a server applies a move that it read before the deadline before it fires the timer, and that the move's
 * wait counts for neither player.
 *
 * With guests, a whole class plays large matches on one server, and the store is slow. The moves therefore also wait in
 * the transfer windows of their address.
 */
export class DeadlineFleet {
  readonly #world: FleetWorld
  readonly #delays: readonly Delay[]
  readonly #servers: readonly FleetServer[]
  /** The servers that the players use. */
  readonly #playerServers: readonly FleetServer[]
  readonly #random: RandomStream
  readonly #attacker: SimProcess
  /** Keyed by match ID and turn number. */
  readonly #turns = new Map<string, Turn>()
  /** The write that committed each row, keyed by match ID and version. */
  readonly #writes = new Map<string, { readonly server: string; readonly sentAtMs: number }>()
  /** Keyed by server and match ID, in the order in which they were sent. */
  readonly #statements = new Map<string, Statement[]>()
  readonly #delayedMatchIds = new Set<string>()
  #isStoreSlow = false
  #storeFreeAtMs = 0

  constructor(world: FleetWorld, delays: readonly Delay[], sabotage: Sabotage) {
    const queues = testQueues({ name: QUEUE, ...sizedRules(world, TURN_RULES) })
    const observed: Sabotage = {
      ...sabotage,
      http: (http, server) =>
        observeMoves(sabotage.http?.(http, server) ?? http, (move) => this.#moveRead(server, move)),
      matches: (store, server) => this.#observeStore(sabotage.matches?.(store, server) ?? store, server),
    }
    this.#world = world
    this.#delays = delays
    this.#servers = createServers(world, observed, { ...NO_STUDIO, queues })
    this.#random = world.random('deadlines')
    this.#playerServers = world.plan.hasGuests ? [pick(this.#random, this.#servers)] : this.#servers
    this.#attacker = new SimProcess('attacker', world.scheduler)
    world.matches.onCommit = (table, _key, row) => {
      if (table === 'matches' && row) this.#onCommit(JSON.parse(row.data), row.version)
    }
  }

  async run(): Promise<FleetResult> {
    const { scheduler, plan } = this.#world
    const { hasGuests } = plan
    const origins = this.#playerServers.map(({ origin }) => origin)

    for (const server of this.#servers) server.start()
    await scheduler.runUntil(STARTUP_MS)
    for (let index = 0; index < 2 * (hasGuests ? GUEST_MATCHES : MATCHES); index++)
      this.#addPlayer(`player-${index}`, origins, hasGuests && index % OFFLINE_GUEST_INTERVAL === 0)

    // The matches start on a fast store, so that their first deadlines coincide.
    await scheduler.runUntil(STARTUP_MS + TURN_MS / 2)
    this.#isStoreSlow = hasGuests
    await scheduler.runUntil(STARTUP_MS + (hasGuests ? GUEST_TURNS + 1.5 : TURNS + 1) * TURN_MS)

    const turns = [...this.#turns.values()]
    const lastStates = new Map(turns.map(({ matchId, state }) => [matchId, state]))
    return turnsResult(
      [...lastStates.values()],
      turns.flatMap((turn) => [...this.#check(turn)]),
    )
  }

  #addPlayer(userId: string, origins: readonly string[], movesOffline: boolean): void {
    const player: TurnPlayer = new TurnPlayer(this.#world, userId, origins, (matchId, turn) => {
      const { deadlineMs = 0 } = this.#turns.get(`${matchId} ${turn}`) ?? {}
      const thinkingMs = this.#until(deadlineMs - between(this.#random, 0, LAST_MOMENT_MS))
      if (movesOffline)
        this.#world.scheduler.after(Math.max(0, thinkingMs - LAST_MOMENT_MS / 2), () =>
          player.disconnectFor(0),
        )
      return thinkingMs
    })
    void player.play(QUEUE)
  }

  #onCommit(match: Match, version: number): void {
    if (!isRunningWithRules(match)) return
    const { matchId, members } = match
    const { turn, mover, event, nowMs }: TurnState = JSON.parse(match.stateJson)
    if (this.#turns.has(`${matchId} ${turn}`)) return

    const state = { turn, mover, event, nowMs }
    const { pausedMs } = match.clock
    const deadlineMs = nowMs + TURN_MS + pausedMs
    this.#turns.set(`${matchId} ${turn}`, { matchId, state, version, pausedMs, deadlineMs, timelyMoves: [] })

    const { scheduler } = this.#world
    const opponent = members.find(({ userId }) => userId !== state.mover)
    const illegalMove = { user_id: opponent?.userId, move: 0, state_version: 0 }
    // The delays of a whole class would add up to an outage.
    if (this.#delayedMatchIds.size < MATCHES) this.#delayedMatchIds.add(matchId)
    if (this.#delayedMatchIds.has(matchId))
      scheduler.after(this.#until(deadlineMs - between(this.#random, 0, LAST_MOMENT_MS)), () =>
        this.#inject(pick(this.#random, this.#delays)),
      )
    scheduler.after(this.#until(deadlineMs + between(this.#random, 0, OPPONENT_MS)), () =>
      this.#post(pick(this.#random, this.#playerServers), `/game/matches/${matchId}/moves`, illegalMove),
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
      headers: { 'content-type': 'application/json', ...this.#world.operatorHeaders },
      body: JSON.stringify(body),
      signal: new AbortController().signal,
      maxResponseBytes: MAX_RESPONSE_BYTES,
    })
  }

  /** Returns the function that records the move's response. */
  #moveRead({ name, runtime }: SabotagedServer, { matchId, move }: ObservedMove) {
    const turn = this.#turns.get(`${matchId} ${String(move)}`)
    if (turn) turn.firstMoveAtMs ??= this.#world.trueMs
    // A pause that is not stored yet can only add to the time that is left.
    const leftMs = turn ? turn.deadlineMs - runtime.wallNowMs() : 0
    return (response: MoveResponse) => {
      if (leftMs > 0) turn?.timelyMoves.push({ server: name, leftMs, ...response })
    }
  }

  #observeStore(store: MatchStore, { name, runtime }: SabotagedServer): MatchStore {
    const record = <T>(key: string, send: () => Promise<T>) => {
      const statement = { sentAtMs: this.#world.trueMs, endedAtMs: Infinity }
      this.#statements.set(`${name} ${key}`, [...(this.#statements.get(`${name} ${key}`) ?? []), statement])
      return send().finally(() => (statement.endedAtMs = this.#world.trueMs))
    }

    const write: MatchStore['compareAndSet'] = async (table, key, expected, row, deadline) => {
      const sentAtMs = this.#world.trueMs
      if (table === 'matches' && this.#isStoreSlow) {
        this.#storeFreeAtMs = Math.max(this.#storeFreeAtMs, sentAtMs) + row.data.length / SLOW_BYTES_PER_MS
        await runtime.sleep(this.#until(this.#storeFreeAtMs))
      }

      const isApplied = await store.compareAndSet(table, key, expected, row, deadline)
      if (isApplied && table === 'matches')
        this.#writes.set(`${key} ${row.version}`, { server: name, sentAtMs })
      return isApplied
    }

    return withMethods(store, {
      read: (...args) => record(args[1], () => store.read(...args)),
      compareAndSet: (...args) => record(args[1], () => write(...args)),
    })
  }

  /** Returns for how much of the interval the server had a statement about the match in the store. */
  #timeInStoreMs(server: string, matchId: string, fromMs: number, toMs: number): number {
    let totalMs = 0
    let countedUntilMs = fromMs
    for (const { sentAtMs, endedAtMs } of this.#statements.get(`${server} ${matchId}`) ?? []) {
      const endMs = Math.min(endedAtMs, toMs)
      totalMs += Math.max(0, endMs - Math.max(sentAtMs, countedUntilMs))
      countedUntilMs = Math.max(countedUntilMs, endMs)
    }
    return totalMs
  }

  *#check(turn: Turn): Iterable<Violation<FleetRule>> {
    const { matchId, state, timelyMoves, firstMoveAtMs } = turn
    const next = this.#turns.get(`${matchId} ${state.turn + 1}`)
    const write = this.#writes.get(`${matchId} ${next?.version}`)
    if (!next || !write) return
    const describe = (what: object) => `${matchId}, turn ${state.turn}: ${JSON.stringify(what)}`

    if (next.state.event === 'timer') {
      for (const move of timelyMoves) {
        const detail = describe(move)
        if (move.status < 429 && move.server === write.server)
          yield { rule: 'a timer overtook a move that its server had read in time', detail }
        // A player's first move of a turn is their only one in flight.
        if (isRejectedForLoad(move) && move === timelyMoves[0])
          yield { rule: 'a timely move was rejected for load, and lost its turn', detail }
      }
    }

    // These runs have no outage, so only the wait of the event that ended the turn can explain a pause.
    const isMove = next.state.event === 'move'
    const waitedMs = write.sentAtMs - (isMove ? (firstMoveAtMs ?? write.sentAtMs) : turn.deadlineMs)
    const pausedMs = next.pausedMs - turn.pausedMs
    const detail = describe({ waitedMs, pausedMs })
    if (pausedMs > (waitedMs + CLOCK_ERROR_MS < MIN_PAUSE_MS ? 0 : waitedMs + CLOCK_ERROR_MS))
      yield { rule: 'a match was paused for longer than its move waited', detail }

    // The time in the store is part of a turn, including that of a read or an earlier write that the move waited for.
    const inStoreMs = this.#timeInStoreMs(write.server, matchId, write.sentAtMs - waitedMs, write.sentAtMs)
    if (isMove && next.deadlineMs - write.sentAtMs + inStoreMs < TURN_MS - MIN_PAUSE_MS - CLOCK_ERROR_MS)
      yield { rule: "a move's wait shortened the next turn", detail }
  }

  #until(wallMs: number): number {
    return Math.max(0, wallMs - this.#world.trueMs)
  }
}

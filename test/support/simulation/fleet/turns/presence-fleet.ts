import type { Match } from '#src/backend/matches/match.ts'
import { awayUserIds } from '#src/backend/matches/presence/presence.ts'
import type { Rules } from '#src/backend/matches/rules/rules.ts'
import { between, type RandomStream } from '#src/base/rng.ts'
import type { Violation } from '#src/lab/simulator/world/trace.ts'
import { directRules } from '#support/direct-rules.ts'
import { testQueues } from '#support/memory-matches.ts'
import { type FleetPlan, pick, type ServerFailure } from '../fleet-plan.ts'
import { createServers, type FleetServer, NO_STUDIO, type Sabotage } from '../fleet-server.ts'
import type { FleetResult, FleetWorld } from '../fleet-world.ts'
import type { FleetRule } from '../rules.ts'
import { turnsPlan, turnsResult } from './turn-fleet.ts'
import { TurnPlayer } from './turn-player.ts'
import { TURN_MS, TURN_RULES, type TurnState } from './turn-rules.ts'

const QUEUE = 'turns'
const PLAYERS = 12
const STARTUP_MS = 4_000
const AWAY_MS = 10_000
const FAILOVERS_MS = [300, 3_000, 12_000, 12_000]
const FAILURE_MS = 20_000
const CHURN_ROUNDS = 3
/** Covers a pause, the backoff of a write, and `AWAY_MS`. */
const SETTLE_MS = 45_000

interface PresenceState extends TurnState {
  readonly presence?: readonly { readonly type: 'away' | 'back'; readonly userId: string }[] | undefined
}

const RULES: Rules<PresenceState, number, TurnState> = {
  reduce(state, event, context) {
    if (state && (event.type === 'away' || event.type === 'back'))
      return { state: { ...state, presence: [...(state.presence ?? []), event] } }

    const outcome = TURN_RULES.reduce(state, event, context)
    return 'state' in outcome ? { ...outcome, state: { ...state, ...outcome.state } } : outcome
  },
  view: (state) => state,
}

export function presencePlan(serverFailure: ServerFailure): Partial<FleetPlan> {
  return { ...turnsPlan(), serverFailure }
}

/**
 * Checks that a failover costs no turn and causes no event.
 * Then players come and go during faults, and presence must converge.
 */
export class PresenceFleet {
  readonly #world: FleetWorld
  readonly #failure: ServerFailure
  readonly #servers: readonly FleetServer[]
  /** The players avoid a failed server, as the clients do. */
  readonly #origins: string[]
  readonly #players: readonly TurnPlayer[]
  readonly #random: RandomStream
  readonly #matches = new Map<string, Match>()
  readonly #violations: Violation[] = []
  #isChurning = false

  constructor(world: FleetWorld, failure: ServerFailure, sabotage: Sabotage) {
    const queues = testQueues({ name: QUEUE, rules: directRules(RULES), awayMs: AWAY_MS })
    this.#world = world
    this.#failure = failure
    this.#servers = createServers(world, sabotage, { ...NO_STUDIO, queues })
    this.#origins = this.#servers.map(({ origin }) => origin)
    this.#players = Array.from(
      { length: PLAYERS },
      (_, index) => new TurnPlayer(world, `player-${index}`, this.#origins),
    )
    this.#random = world.random('presence')
    world.matches.onCommit = (table, _key, row) => {
      if (table === 'matches' && row) this.#checkWrite(JSON.parse(row.data))
    }
  }

  async run(): Promise<FleetResult> {
    for (const server of this.#servers) server.start()
    await this.#runFor(STARTUP_MS)
    for (const player of this.#players) void player.play(QUEUE)
    await this.#runFor(between(this.#random, TURN_MS / 2, TURN_MS))

    await this.#failServer()

    this.#isChurning = true
    for (let round = 0; round < CHURN_ROUNDS; round++) {
      this.#scheduleChurn(round === CHURN_ROUNDS - 1)
      await this.#failServer()
    }
    await this.#runFor(SETTLE_MS)

    if (this.#matches.size < PLAYERS / 2) this.#fail('away does not match the sockets', 'a match is missing')
    for (const match of this.#matches.values()) this.#checkAway(match)
    return turnsResult([...this.#matches.values()].map(stateOf), this.#violations)
  }

  async #failServer(): Promise<void> {
    const server = pick(this.#random, this.#servers)
    const { simProcess, origin } = server
    this.#world.fault(this.#failure)
    this.#origins.splice(this.#origins.indexOf(origin), 1)

    const endFault = this.#world.faultLog.begin('impaired', [server])
    if (this.#failure === 'server freeze') simProcess?.pause()
    else if (this.#failure === 'server crash') simProcess?.kill()
    else void server.stop()

    for (const player of this.#players)
      if (player.origin === origin) player.disconnectFor(pick(this.#random, FAILOVERS_MS))
    await this.#runFor(FAILURE_MS)

    if (this.#failure === 'server freeze') simProcess?.resume()
    endFault()
    this.#origins.push(origin)
    await this.#runFor(STARTUP_MS)
  }

  #scheduleChurn(isLastRound: boolean): void {
    const { scheduler, queue } = this.#world
    const sometime = (action: () => void) => scheduler.after(between(this.#random, 0, FAILURE_MS), action)

    sometime(() => scheduler.after(between(this.#random, 0, AWAY_MS), queue.stall()))
    for (const player of this.#players) {
      const durationMs = pick(this.#random, [0, AWAY_MS, isLastRound ? Infinity : 3 * AWAY_MS])
      sometime(() => player.disconnectFor(durationMs))
    }
  }

  #checkWrite(match: Match): void {
    if (match.status !== 'running') return
    const { event, presence = [] } = stateOf(match)
    const detail = `${match.matchId}: ${match.stateJson}`
    this.#matches.set(match.matchId, match)

    if (!this.#isChurning && event === 'timer') this.#fail('a failover cost a turn', detail)
    if (!this.#isChurning && presence.length > 0) this.#fail('a failover made a member away', detail)

    for (const { userId, away = false } of match.members) {
      const types = presence.filter((one) => one.userId === userId).map(({ type }) => type)
      const alternates = types.every((type, index) => type === (index % 2 === 0 ? 'away' : 'back'))
      if (!alternates || away !== (types.at(-1) === 'away'))
        this.#fail('away and back do not alternate', detail)
    }
  }

  #checkAway(match: Match): void {
    const offline = match.members
      .map(({ userId }) => userId)
      .filter((userId) => this.#players.some((player) => player.userId === userId && !player.origin))
    // If nobody follows a match, no server can take over from one that has died.
    if (offline.length === match.members.length && this.#failure !== 'server freeze') return

    if (String(awayUserIds(match)) !== String(offline))
      this.#fail(
        'away does not match the sockets',
        `offline: ${String(offline)}; ${JSON.stringify(match.members)}`,
      )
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

function stateOf({ stateJson }: Match): PresenceState {
  return JSON.parse(stateJson)
}

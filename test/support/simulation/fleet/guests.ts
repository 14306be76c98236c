// Without authentication, a server has no player to charge, so no rate limit, byte budget or transfer window is on the
// path of a request. In a run with guests, the servers require tokens, and all players are guests at one address.
import type { AppDeps } from '#src/backend/app.ts'
import { GUEST_CLAIM } from '#src/backend/auth/guest-tokens.ts'
import { PlayerTokens } from '#src/backend/auth/player-tokens.ts'
import { MAX_RULES_STATE_BYTES } from '#src/backend/matches/match-config.ts'
import type { Match } from '#src/backend/matches/match.ts'
import { currentMembers } from '#src/backend/matches/roster.ts'
import type { Rules } from '#src/backend/matches/rules/rules.ts'
import { LimitError } from '#src/backend/admission/admission.ts'
import { MAX_MOVE_WAIT_MS } from '#src/backend/admission/deadlines.ts'
import type { ByteBudget } from '#src/base/byte-budget.ts'
import { errorMessage } from '#src/base/errors.ts'
import type { Runtime } from '#src/base/runtime-port.ts'
import type { Violation } from '#src/lab/simulator/world/trace.ts'
import { directRules } from '#support/direct-rules.ts'
import { withMethods } from '../planted/planted-bug.ts'
import type { SimHttpServer } from '../world/sim-http.ts'
import { AFTERMATH_MS, type Machine } from './fault-log.ts'
import type { FleetWorld } from './fleet-world.ts'
import { type MoveResponse, observeMoves } from './observe-moves.ts'
import type { FleetRule } from './rules.ts'

export const BUDGET_CHARGED = 'byte budget charged'
export const WINDOW_FULL = 'wait for a transfer window'

/** Almost the largest state, so that one move overdraws a guest's reserve. */
const PADDING = 'x'.repeat(MAX_RULES_STATE_BYTES - 8 * 1024)
const TOKEN_PREFIX = 'Bearer guest:'
/** These rejections have the code `overloaded`, but their cause is a race with another write. */
const CONFLICT = /^(write_conflicts|move_wait)$/
/** The load shedder drops a move whose sender had left before the server read it, which happens after a freeze. */
const SHEDDER = /^the sender disconnected/

/** A token is just its user's ID, because signatures would only slow the run down. */
export function guestAuthorization(userId: string): string {
  return TOKEN_PREFIX + userId
}

export function guestTokens(runtime: Runtime): PlayerTokens {
  const verify = (token: string) => ({ sub: token.split(':')[1], exp: 2 ** 40, [GUEST_CLAIM]: true })
  return new PlayerTokens({ verifiersFor: () => [verify] }, () => runtime.wallNowMs())
}

/** In a run with guests, pads each state. The views stay small, which keeps the trace readable. */
export function sizedRules<State, Move, View>(world: FleetWorld, rules: Rules<State, Move, View>) {
  if (!world.plan.hasGuests) return { rules: directRules(rules) }

  const padded: Rules<State, Move, View> = {
    reduce(state, event, context) {
      const outcome = rules.reduce(state, event, context)
      return 'state' in outcome ? { ...outcome, state: { ...outcome.state, padding: PADDING } } : outcome
    },
    view: (state, userId) => rules.view(state && { ...state, padding: undefined }, userId),
  }
  return { rules: directRules(padded), maxStateBytes: MAX_RULES_STATE_BYTES }
}

/** Removes the padding of `sizedRules`. */
export function withoutPadding(stateJson: string): string {
  return stateJson.length < PADDING.length ? stateJson : JSON.stringify(JSON.parse(stateJson), omitPadding)
}

function omitPadding(key: string, value: unknown): unknown {
  return key === 'padding' ? undefined : value
}

/** Checks that a member's only move in flight is not rejected for load, and counts what the budgets and windows do. */
export class GuestLimits {
  readonly violations: Violation<FleetRule>[] = []
  readonly #world: FleetWorld

  constructor(world: FleetWorld) {
    this.#world = world
  }

  /** Watches one process of the server. */
  watch(server: Machine, { rateLimiter, matches }: AppDeps, http: SimHttpServer): SimHttpServer {
    // The sockets already have these services, so copies of them would affect only HTTP.
    const openBudget = rateLimiter.openBudget.bind(rateLimiter)
    rateLimiter.openBudget = (...args) => {
      const budget = openBudget(...args)
      return budget && this.#counted(budget)
    }

    // A response without a limit does not say what has happened, so this keeps the cause of each player's latest error.
    const causes = new Map<string, string>()
    const move = matches.move.bind(matches)
    matches.move = (matchId, request, ...rest) => {
      const outcome = move(matchId, request, ...rest)
      outcome.catch((error: unknown) =>
        causes.set(request.userId, error instanceof LimitError ? error.limit : errorMessage(error)),
      )
      return outcome
    }
    return this.#checkMoves(server, http, causes)
  }

  #counted(budget: ByteBudget): ByteBudget {
    const { injectedFaults } = this.#world
    return withMethods(budget, {
      admit: (operation) => this.#counted(budget.admit(operation)),
      transfer(transfer, deadline) {
        // A window that has room starts the call synchronously.
        let hasWaited = false
        const call = () => {
          injectedFaults.add(BUDGET_CHARGED)
          if (hasWaited) injectedFaults.add(WINDOW_FULL)
          return transfer.call()
        }
        const result = budget.transfer({ ...transfer, call }, deadline)
        hasWaited = true
        return result
      },
    })
  }

  #checkMoves(server: Machine, http: SimHttpServer, causes: Map<string, string>): SimHttpServer {
    const world = this.#world
    const inFlight = new Set<{ readonly userId: string; readonly arrivedAtMs: number }>()

    return observeMoves(http, ({ matchId, headers, hasSenderLeft }) => {
      const move = {
        userId: headers['authorization']?.slice(TOKEN_PREFIX.length) ?? '',
        arrivedAtMs: world.trueMs,
      }
      // A move whose socket has closed gets no response.
      for (const other of inFlight)
        if (world.trueMs - other.arrivedAtMs > MAX_MOVE_WAIT_MS) inFlight.delete(other)
      const isOnlyMove = !inFlight.values().some(({ userId }) => userId === move.userId)
      inFlight.add(move)
      if (isOnlyMove) causes.delete(move.userId)

      return (response) => {
        if (!inFlight.delete(move) || !isOnlyMove || !isRejectedForLoad(response)) return
        const cause = causes.get(move.userId) ?? response.detail ?? ''
        if (CONFLICT.test(cause) || (SHEDDER.test(cause) && hasSenderLeft())) return
        const waitedMs = Math.round(world.trueMs - move.arrivedAtMs)
        if (waitedMs >= MAX_MOVE_WAIT_MS || !this.#isMember(matchId, move.userId)) return
        if (this.#mayHaveLostStore(server, move.arrivedAtMs)) return

        const rule = "a member's only move was rejected for load"
        const detail = `${server.name} rejected ${move.userId} after ${waitedMs} ms: ${cause}`
        world.trace.add('checker', `${rule}: ${detail}`)
        this.violations.push({ rule, detail })
      }
    })
  }

  #isMember(matchId: string, userId: string): boolean {
    const { data } = this.#world.matches.row('matches', matchId).latest ?? {}
    return (
      data !== undefined && currentMembers(JSON.parse(data) as Match).some((one) => one.userId === userId)
    )
  }

  #mayHaveLostStore(server: Machine, sinceMs: number): boolean {
    return (['impaired', 'store outage'] as const).some((kind) =>
      this.#world.faultLog.affected(kind, sinceMs - AFTERMATH_MS).includes(server),
    )
  }
}

/** A limit that the guests share counts as load. A player's own rate limit does not. */
export function isRejectedForLoad({ code, detail = '' }: MoveResponse): boolean {
  return code === 'overloaded' || (code === 'rate_limited' && detail.includes('address'))
}

import { assert } from '../../../base/errors.ts'
import { expireIfDue } from '../../sessions/decide.ts'
import type { ListPosition, SessionPage, StoreEvents, UserSessionsQuery } from '../../sessions/ports.ts'
import type { Session, SessionRules } from '../../sessions/session.ts'
import { boundedMap, type Call } from './call.ts'
import type { DerivedRows } from './derived-rows.ts'
import type { KeepAlives } from './keep-alives.ts'
import { conflicts, type Repair } from './repair.ts'
import type { AuthorityRow, PublicRow, TablePort } from './table-port.ts'
import type { NextState, Settled, UserAuthority } from './user-authority.ts'

const EXPIRIES_AT_ONCE = 8
const CHECKS_AT_ONCE = 32

interface SettlementDeps {
  readonly tables: TablePort
  readonly rules: SessionRules
  readonly keepAlives: KeepAlives
  readonly authority: UserAuthority
  readonly derived: DerivedRows
  readonly repair: Repair
  readonly events: StoreEvents
}

/** Reads of sessions. Each read ends a session that has expired, and repairs derived rows that it finds wrong. */
export class Settlement {
  readonly #parts: SettlementDeps

  constructor(parts: SettlementDeps) {
    this.#parts = parts
  }

  /** Writes the derived rows of sessions that this call has decided, and reports expiries. */
  async publish(decided: readonly Session[]): Promise<void> {
    const { events, derived } = this.#parts
    for (const session of decided) if (session.status === 'expired') events.sessionExpired()
    await Promise.all(decided.map((session) => derived.write(session)))
  }

  /** The session that a row of `sessions` names, by the authority. */
  async currentState(row: PublicRow, expiryNowMs: number, call: Call): Promise<Session> {
    return (await this.settle(row, expiryNowMs, this.#expireAt(expiryNowMs), call)).session
  }

  /** Like `currentState`; an active session changes by `next`. A session that the authority does not know is adopted first. */
  async settle(
    row: PublicRow,
    seenByMs: number,
    next: NextState,
    call: Call,
    isCurrent = false,
  ): Promise<Settled & { readonly session: Session }> {
    const { authority, repair } = this.#parts
    const { userId, sessionId, version: leastVersion = 0, startedAtMs } = row
    const request = { userId, sessionId, leastVersion, startedAtMs, seenByMs, next, isCurrent }
    let settled = await authority.settle(request, call)
    if (!settled) {
      await this.publish([await authority.adopt(row, call)])
      settled = await authority.settle(request, call)
      assert(settled, 'an adopted session is in the authority')
    }
    const { session } = settled.seen
    if (settled.isMine) await this.publish([session])
    else if (conflicts(row, session)) void repair.publicRow(row)
    return { ...settled, session }
  }

  /** A page of the user's sessions. The list gives their order. A filtered page may be short and not be the last. */
  async listOfUser(query: UserSessionsQuery, expiryNowMs: number, call: Call): Promise<SessionPage> {
    const { tables, keepAlives, rules } = this.#parts
    const { userId, status, limit, after } = query
    const listed = await call.read(() => tables.readUserPage(userId, limit + 1, after))
    const positions = listed.slice(0, limit)
    if (positions.length === 0) return { sessions: [] }
    const known = await this.#sessionsAt(userId, positions, call)
    const seen = await keepAlives.lastSeenAll(known, expiryNowMs, call)
    const settled = await boundedMap(seen, EXPIRIES_AT_ONCE, async (each) => {
      if (!expireIfDue(each, expiryNowMs, rules)) return each.session
      return (await this.#settleKnown(each.session, expiryNowMs, call)) ?? each.session
    })
    const sessions = settled.filter((session) => status === undefined || session.status === status)
    const next = positions.at(-1)
    return listed.length > limit && next ? { sessions, next } : { sessions }
  }

  async #sessionsAt(userId: string, positions: readonly ListPosition[], call: Call): Promise<Session[]> {
    const { tables, repair } = this.#parts
    const ids = positions.map((position) => position.sessionId)
    const view = await call.read(() => tables.readUserSessions(userId, ids, 'plain'))
    const byId = new Map(view.rows.map(({ session }) => [session.sessionId, session]))
    return positions.flatMap((position) => {
      const session = byId.get(position.sessionId)
      if (!session || session.startedAtMs === position.startedAtMs) return session ?? []
      void repair.stray({ userId, ...position })
      return []
    })
  }

  /** The sessions of some entries in a region's list of active sessions, without those that do not belong there. */
  async checkListed(
    region: string,
    entries: readonly (ListPosition & { readonly userId: string })[],
    expiryNowMs: number,
    call: Call,
  ): Promise<Session[]> {
    const { repair, derived } = this.#parts
    const checked = await boundedMap(entries, CHECKS_AT_ONCE, async (entry) => {
      const { userId, sessionId } = entry
      const session = await this.#settleKnown({ userId, sessionId }, expiryNowMs, call)
      if (!session) return []
      if (session.startedAtMs === entry.startedAtMs && session.lastMove?.from === region) {
        derived.repair(session)
        return []
      }
      if (session.startedAtMs !== entry.startedAtMs || session.region !== region) {
        void repair.stray({ ...entry, region })
        return []
      }
      if (session.status !== 'active') derived.repair(session)
      return [session]
    })
    return checked.flat()
  }

  /** Checks a session during the repair sweep. */
  async check({ session }: AuthorityRow, expiryNowMs: number, call: Call): Promise<void> {
    const { tables, repair } = this.#parts
    const current = (await this.#settleKnown(session, expiryNowMs, call)) ?? session
    const row = await call.read(() => tables.readPublicRow(session.sessionId, 'plain'))
    if (row && !conflicts(row, current)) return
    await repair.publicRow(row ?? { sessionId: session.sessionId, userId: session.userId })
  }

  /** The session, ended if it has expired. `undefined`: the authority has no such session. */
  async #settleKnown(
    { userId, sessionId, version = 0 }: { userId: string; sessionId: string; version?: number },
    expiryNowMs: number,
    call: Call,
  ): Promise<Session | undefined> {
    const next = this.#expireAt(expiryNowMs)
    const request = { userId, sessionId, leastVersion: version, seenByMs: expiryNowMs, next }
    const settled = await this.#parts.authority.settle(request, call)
    if (settled?.isMine) await this.publish([settled.seen.session])
    return settled?.seen.session
  }

  #expireAt(expiryNowMs: number): NextState {
    return (seen) => expireIfDue(seen, expiryNowMs, this.#parts.rules)
  }
}

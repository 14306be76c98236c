import { assert } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger-port.ts'
import { type Deadline, type Runtime, within } from '../../../base/runtime-port.ts'
import {
  decideExit,
  decideKeepAlive,
  decideMove,
  decideStart,
  expireIfDue,
  expiresAtMs,
  type MoveCommand,
  type Seen,
  type StartCommand,
} from '../../sessions/decide.ts'
import {
  ActiveSessionExistsError,
  SessionIdTakenError,
  StoreUnavailableError,
} from '../../sessions/errors.ts'
import type {
  ActiveSessionsQuery,
  ExitResult,
  ExpiryQuery,
  ExpiryStep,
  KeepAliveResult,
  MoveResult,
  SessionPage,
  SessionStore,
  StartResult,
  StoreEvents,
  UserSessionsQuery,
} from '../../sessions/ports.ts'
import {
  type ActiveSession,
  isUserId,
  MAX_MOVES_KEPT,
  type Move,
  type Session,
  type SessionRules,
} from '../../sessions/session.ts'
import { ActiveList } from './active-list.ts'
import { Call } from './call.ts'
import { DerivedRows } from './derived-rows.ts'
import { KeepAlives } from './keep-alives.ts'
import type { RegionTable } from './region-table.ts'
import { isBehind, Repair, RepairSweep, type SweepPace } from './repair.ts'
import { type ReadRules, RulesWatch } from './rules.ts'
import { Settlement } from './settlement.ts'
import { type AuthorityRow, BIRTH_TIMESTAMP_US, type PublicRow, type TablePort } from './table-port.ts'
import { UserAuthority } from './user-authority.ts'
import { UserQueue } from './user-queue.ts'

/** How long closing waits for unfinished calls and writes. */
const CLOSE_WAIT_MS = 10_000
/** No session id is longer. Cassandra refuses keys over 64 KiB. */
const MAX_SESSION_ID_LENGTH = 256
/** Nothing is ever written under this id. */
const CHECKED_USER_ID = ' readiness check'

export interface RepositoryDeps {
  readonly tables: TablePort
  readonly rules: SessionRules
  readonly runtime: Runtime
  readonly events: StoreEvents
  readonly log: Logger
  /** Reads the keyspace's current rules. Absent: they cannot change. */
  readonly readRules?: ReadRules
  /** Absent: `sessions_by_region_and_user` is written. */
  readonly regionTable?: RegionTable
  /** Absent: only sessions that requests read are repaired. */
  readonly sweep?: SweepPace
}

/**
 * Sessions in Cassandra. The authority (one partition per user) decides; `sessions` and the lists are derived from it. This
 * class has the order of the steps: what is read first, and what must be written before the answer.
 */
export class SessionRepository implements SessionStore {
  readonly #tables: TablePort
  readonly #rules: SessionRules
  readonly #runtime: Runtime
  readonly #authority: UserAuthority
  readonly #keepAlives: KeepAlives
  readonly #active: ActiveList
  readonly #derived: DerivedRows
  readonly #repair: Repair
  readonly #settlement: Settlement
  readonly #watch: RulesWatch | undefined
  readonly #regionTable: RegionTable | undefined
  readonly #sweep: RepairSweep | undefined
  readonly #queue = new UserQueue()
  readonly #underWay = new Set<Promise<unknown>>()
  readonly #stop = new AbortController()
  #loops: Promise<unknown> = Promise.resolve()
  #closing: Promise<void> | undefined

  constructor({ tables, rules, runtime, events, log, readRules, regionTable, sweep }: RepositoryDeps) {
    this.#tables = tables
    this.#rules = rules
    this.#runtime = runtime
    this.#keepAlives = new KeepAlives(tables, rules, runtime)
    this.#authority = new UserAuthority(tables, this.#keepAlives, rules, runtime)
    this.#active = new ActiveList(tables, runtime, log)
    this.#derived = new DerivedRows(tables, this.#active, regionTable ?? { isWritten: true }, runtime, log)
    const authority = this.#authority
    this.#repair = new Repair({ tables, authority, derived: this.#derived, runtime, log })
    this.#settlement = new Settlement({
      tables,
      rules,
      keepAlives: this.#keepAlives,
      authority,
      derived: this.#derived,
      repair: this.#repair,
      events,
    })
    this.#regionTable = regionTable
    this.#watch = readRules && new RulesWatch(rules, readRules, runtime, log)
    const check = (row: AuthorityRow, call: Call) =>
      this.#settlement.check(row, this.#expiryNowMs(runtime.wallNowMs()), call)
    this.#sweep = sweep && new RepairSweep({ tables, check, pace: sweep, runtime, log })
  }

  /** Starts the background work, which ends when the store is closed. */
  run(): void {
    const { signal } = this.#stop
    this.#loops = Promise.all([
      this.#watch?.run(signal),
      this.#regionTable?.run(signal),
      this.#sweep?.run(signal),
    ])
  }

  start(command: StartCommand, deadline: Deadline): Promise<StartResult> {
    return this.#answer('starting the session', deadline, async (call) => {
      assert(isUserId(command.userId), 'a start carries a well-formed user id')
      this.#watch?.throwIfChanged()
      const expiryNowMs = this.#expiryNowMs(command.nowMs)
      const isKnown = command.idFrom === 'elsewhere' && (await this.#isOwn(command, expiryNowMs, call))
      const mayRepeat = command.mayRepeat || isKnown
      if (this.#rules.policy === 'allow' && !mayRepeat) {
        return this.#insertUnconditionally(command, expiryNowMs, call)
      }
      const starting = this.#queue.run(command.userId, () =>
        this.#authority.start(command, expiryNowMs, call),
      )
      const { result, decided } = await starting.catch(async (error: unknown) => {
        // The caller may want to end the session that the refusal names, so it must be found.
        if (error instanceof ActiveSessionExistsError) await this.#derived.ensure(error.session, call)
        throw error
      })
      await this.#settlement.publish(decided)
      if (decided.length === 0) await this.#derived.ensure(result.session, call)
      return result
    })
  }

  exit(
    sessionId: string,
    nowMs: number,
    deadline: Deadline,
    owner?: string,
  ): Promise<ExitResult | undefined> {
    return this.#answer('ending the session', deadline, async (call) => {
      const row = await this.#publicRow(sessionId, owner, call)
      if (!row) return undefined
      const expiryNowMs = this.#expiryNowMs(nowMs)
      const end = (seen: Seen) => {
        const decision = decideExit(seen, nowMs, expiryNowMs, this.#rules)
        return decision.kind === 'repeat' ? undefined : decision.session
      }
      const { session, isMine } = await this.#queue.run(row.userId, () =>
        this.#settlement.settle(row, expiryNowMs, end, call),
      )
      assert(session.status !== 'active', 'an exit leaves no session active')
      if (!isMine && isBehind(row, session)) await this.#derived.ensure(session, call)
      return { outcome: isMine && session.status === 'exited' ? 'ended' : 'repeated', session }
    })
  }

  keepAlive(
    sessionId: string,
    nowMs: number,
    deadline: Deadline,
    owner?: string,
  ): Promise<KeepAliveResult | undefined> {
    return this.#answer('keeping the session alive', deadline, async (call) => {
      this.#watch?.throwIfChanged()
      const beganMs = this.#runtime.monotonicNowMs()
      const row = await this.#publicRow(sessionId, owner, call)
      if (!row) return undefined
      const expiryNowMs = this.#expiryNowMs(nowMs)
      const knownByMs = nowMs + this.#keepAlives.marginMs
      const end = (seen: Seen) => expireIfDue(seen, expiryNowMs, this.#rules)
      const settled = await this.#settlement.settle(row, knownByMs, end, call)
      const decision = decideKeepAlive(settled.seen, nowMs, expiryNowMs, this.#rules)
      const { session } = decision
      const endMs = decision.kind === 'alive' ? expiresAtMs(decision, this.#rules) : undefined
      if (decision.kind !== 'alive' || endMs === undefined) return { session }
      const { lastSeenMs, session: active } = decision
      const now = { nowMs, beganMs }
      const isAlive = await this.#keepAlives.record(settled.row, active, lastSeenMs, now, call)
      if (isAlive) return { session, expiresAtMs: endMs }
      return { session: await this.#settlement.currentState(row, expiryNowMs, call) }
    })
  }

  move(sessionId: string, command: MoveCommand, deadline: Deadline): Promise<MoveResult | undefined> {
    return this.#answer('moving the session', deadline, async (call) => {
      this.#watch?.throwIfChanged()
      const row = await this.#publicRow(sessionId, undefined, call)
      if (!row) return undefined
      const expiryNowMs = this.#expiryNowMs(command.nowMs)
      const move = async (seen: Seen) => {
        const { kind, session } = decideMove(seen, command, expiryNowMs, this.#rules)
        // The session names only the last region that it left, so the rows of the last move must be complete.
        if (kind === 'move' && seen.session.lastMove) await this.#derived.ensure(seen.session, call)
        return kind === 'move' || kind === 'expire' ? session : undefined
      }
      const { session, isMine } = await this.#queue.run(row.userId, () =>
        this.#settlement.settle(row, expiryNowMs, move, call, true),
      )
      if (!isMine && isBehind(row, session)) await this.#derived.ensure(session, call)
      return { hasMoved: isMine && session.status === 'active', session }
    })
  }

  listMoves(sessionId: string, deadline: Deadline): Promise<readonly Move[]> {
    return this.#answer('listing the moves of the session', deadline, (call) =>
      call.read(() => this.#tables.readMoves(sessionId, MAX_MOVES_KEPT)),
    )
  }

  find(sessionId: string, nowMs: number, deadline: Deadline, owner?: string): Promise<Session | undefined> {
    return this.#answer('looking the session up', deadline, async (call) => {
      const row = await this.#publicRow(sessionId, owner, call)
      return row && (await this.#settlement.currentState(row, this.#expiryNowMs(nowMs), call))
    })
  }

  listOfUser(query: UserSessionsQuery, deadline: Deadline): Promise<SessionPage> {
    return this.#answer("listing the user's sessions", deadline, async (call) => {
      if (!isUserId(query.userId)) return { sessions: [] }
      return this.#settlement.listOfUser(query, this.#expiryNowMs(query.nowMs), call)
    })
  }

  listActive(
    query: ActiveSessionsQuery,
    deadline: Deadline,
  ): Promise<SessionPage & { sessions: readonly ActiveSession[] }> {
    return this.#answer('listing the active sessions', deadline, async (call) => {
      const { region, limit, after } = query
      const entries = await this.#active.page(region, limit + 1, after, call)
      const listed = entries.slice(0, limit)
      const sessions = await this.#settlement.checkListed(
        region,
        listed,
        this.#expiryNowMs(query.nowMs),
        call,
      )
      const page = { sessions: sessions.filter((session) => session.status === 'active') }
      const last = listed.at(-1)
      if (entries.length <= limit || !last) return page
      return { ...page, next: { startedAtMs: last.startedAtMs, sessionId: last.sessionId } }
    })
  }

  countActive(region: string, deadline: Deadline): Promise<number> {
    return this.#answer('counting the active sessions', deadline, (call) => this.#active.count(region, call))
  }

  activeRegions(deadline: Deadline): Promise<readonly string[]> {
    return this.#answer('listing the regions', deadline, (call) => this.#active.regions(call))
  }

  expireDue(query: ExpiryQuery, deadline: Deadline): Promise<ExpiryStep> {
    return this.#answer('ending expired sessions', deadline, async (call) => {
      const { region, nowMs, graceMs, limit, after } = query
      const expiryNowMs = this.#expiryNowMs(nowMs) - graceMs
      const entries = await this.#active.page(region, limit, after, call)
      const sessions = await this.#settlement.checkListed(region, entries, expiryNowMs, call)
      const count = sessions.filter((session) => session.status === 'expired').length
      const last = entries.at(-1)
      if (entries.length < limit || !last) return { expired: count }
      return { expired: count, next: { startedAtMs: last.startedAtMs, sessionId: last.sessionId } }
    })
  }

  check(deadline: Deadline): Promise<void> {
    return this.#answer('checking Cassandra', deadline, async (call) => {
      this.#watch?.throwIfChanged()
      await call.read(() => this.#tables.readSlot(CHECKED_USER_ID, 'serial'))
    })
  }

  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  async #close(): Promise<void> {
    this.#stop.abort()
    const finished = Promise.allSettled([this.#loops, ...this.#underWay])
      .then(() => this.#repair.idle())
      .then(() => this.#derived.idle())
    const bound = new AbortController()
    await Promise.race([finished, this.#runtime.sleep(CLOSE_WAIT_MS, bound.signal)])
    bound.abort()
    await this.#tables.close()
  }

  /** Runs `work` and answers by the deadline. The work itself continues until its decisions are written. */
  async #answer<T>(what: string, deadline: Deadline, work: (call: Call) => Promise<T>): Promise<T> {
    if (this.#closing) throw new StoreUnavailableError('the session store is closed')
    const call = new Call(deadline, this.#runtime)
    const working = work(call)
    this.#underWay.add(working)
    const forget = () => this.#underWay.delete(working)
    working.then(forget, forget)
    try {
      return await within(deadline, what, working)
    } catch (error) {
      throw call.explain(error)
    }
  }

  #expiryNowMs(nowMs: number): number {
    return nowMs - this.#runtime.clockDoubtMs()
  }

  /**
   * A new start without any possible conflict, so nothing is read first. If the same start is tried at another server too,
   * the conditional write made there wins, whatever the order of arrival.
   */
  async #insertUnconditionally(command: StartCommand, expiryNowMs: number, call: Call): Promise<StartResult> {
    const decision = decideStart({ own: undefined, active: undefined }, command, expiryNowMs, this.#rules)
    assert(decision.kind === 'create', 'a start without a conflict creates')
    const { session } = decision
    const birth = { session, startedBy: this.#runtime.newId() }
    await call.write(() => this.#tables.write([{ table: 'user_sessions', birth }], BIRTH_TIMESTAMP_US))
    await this.#derived.write(session)
    return { outcome: 'created', session }
  }

  /** Whether a session with the received id exists. Rejects if it belongs to another user. */
  async #isOwn(command: StartCommand, expiryNowMs: number, call: Call): Promise<boolean> {
    const row = await call.read(() => this.#tables.readPublicRow(command.sessionId, 'plain'))
    if (!row) return false
    if (row.userId !== command.userId) {
      throw new SessionIdTakenError(`session ${command.sessionId} belongs to another user; generate a new id`)
    }
    await this.#settlement.currentState(row, expiryNowMs, call)
    return true
  }

  /** The session's row, unless it belongs to another user than `owner`. */
  async #publicRow(sessionId: string, owner: string | undefined, call: Call): Promise<PublicRow | undefined> {
    const isPossible = sessionId.length > 0 && sessionId.length <= MAX_SESSION_ID_LENGTH
    if (!isPossible || !sessionId.isWellFormed()) return undefined
    const read = (level: 'plain' | 'quorum') => call.read(() => this.#tables.readPublicRow(sessionId, level))
    const row = (await read('plain')) ?? (await read('quorum'))
    return owner === undefined || row?.userId === owner ? row : undefined
  }
}

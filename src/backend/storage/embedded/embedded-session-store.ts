import { assert, DeadlineExceededError, errorMessage, isError, OperatingError } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger-port.ts'
import type { Deadline, Runtime } from '../../../base/runtime-port.ts'
import {
  decideExit,
  decideKeepAlive,
  decideMove,
  decideStart,
  EXIT_OUTCOMES,
  expireIfDue,
  expiresAtMs,
  type MoveCommand,
  ownedBy,
  type Seen,
  START_OUTCOMES,
  type StartCommand,
} from '../../sessions/decide.ts'
import { ActiveSessionExistsError, StoreUnavailableError } from '../../sessions/errors.ts'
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
  describeRules,
  type EndedSession,
  isSessionId,
  isUserId,
  type Move,
  sameRules,
  type Session,
  type SessionRules,
} from '../../sessions/session.ts'
import type { ClusterValues, HasClusterValues } from '../../regions/cluster-secret.ts'
import type { HasServerRegistry, ServerRegistry } from '../../regions/server-registry.ts'
import type { HasPlayerStore, PlayerStore } from '../../players/player-store.ts'
import { EmbeddedClusterValues } from './cluster-values.ts'
import { currentRules, type DataFolder, headerBytes, openDataFolder } from './data-folder.ts'
import type { Environment } from './environment.ts'
import { type Decision, GroupCommit } from './group-commit.ts'
import { EmbeddedPlayerStore } from './player-store.ts'
import { EmbeddedServerRegistry } from './server-registry.ts'
import { SessionTables } from './session-tables.ts'

interface EmbeddedStoreOptions {
  /** Created if missing. Several servers of one machine may open it at once, but not over a network. */
  readonly dataDir: string
  /** Stored with the data: a server with other rules refuses to start. */
  readonly rules: SessionRules
  /** A disk that does not take a write for this long counts as broken. */
  readonly commitTimeoutMs?: number
}

const DEFAULT_COMMIT_TIMEOUT_MS = 10_000

interface SessionDecision<T> extends Decision {
  readonly value: T
  /** The write ends an expired session. */
  readonly expires?: boolean
}

/** Any region serves to check that reading works. */
const CHECKED_REGION = 'main'

export async function openEmbeddedSessionStore(
  options: EmbeddedStoreOptions,
  runtime: Runtime,
  events: StoreEvents,
  logger: Logger,
): Promise<SessionStore & HasClusterValues & HasServerRegistry & HasPlayerStore> {
  const folder = await openDataFolder(options.dataDir, options.rules, logger)
  logger.info('embedded session store opened', { data_dir: folder.environment.path })
  return new EmbeddedSessionStore(folder, options, runtime, events, logger)
}

/** Sessions in LMDB, on one machine. Decisions are flushed to disk before the answer; without a change there is no flush. */
class EmbeddedSessionStore implements SessionStore, HasClusterValues, HasServerRegistry, HasPlayerStore {
  readonly clusterValues: ClusterValues
  readonly serverRegistry: ServerRegistry
  readonly players: PlayerStore
  readonly #folder: DataFolder
  readonly #environment: Environment
  readonly #tables: SessionTables
  /** The header at the start. While it is unchanged, so are the rules. */
  readonly #header: Buffer
  readonly #commits: GroupCommit
  readonly #commitTimeoutMs: number
  readonly #rules: SessionRules
  readonly #events: StoreEvents
  readonly #runtime: Runtime
  #closing: Promise<void> | undefined

  constructor(
    folder: DataFolder,
    { rules, commitTimeoutMs = DEFAULT_COMMIT_TIMEOUT_MS }: EmbeddedStoreOptions,
    runtime: Runtime,
    events: StoreEvents,
    logger: Logger,
  ) {
    this.#folder = folder
    this.#rules = rules
    this.#events = events
    this.#environment = folder.environment
    this.clusterValues = new EmbeddedClusterValues(folder.environment)
    this.serverRegistry = new EmbeddedServerRegistry(folder.environment)
    this.#tables = new SessionTables(folder.environment)
    this.#header = headerBytes(folder.environment)
    this.#commits = new GroupCommit((work) => this.#transact(work), runtime, logger)
    this.players = new EmbeddedPlayerStore(folder.environment, this.#commits, (what, deadline, read) =>
      this.#read(what, deadline, read),
    )
    this.#commitTimeoutMs = commitTimeoutMs
    this.#runtime = runtime
  }

  async start(command: StartCommand, deadline: Deadline): Promise<StartResult> {
    assert(isSessionId(command.sessionId), 'a start carries a session id')
    const decide = (): SessionDecision<StartResult> => {
      this.#ensureSameRules()
      const expiryNowMs = this.#expiryNowMs(command.nowMs)
      const decision = decideStart(this.#tables.situation(command), command, expiryNowMs, this.#rules)
      if (decision.kind === 'reject') throw new ActiveSessionExistsError(decision.session)
      const { kind, session } = decision
      if (kind === 'expire') return this.#expiring({ outcome: 'repeated', session }, session)
      if (kind !== 'create') return { value: { outcome: START_OUTCOMES[kind], session } }
      const { ends } = decision
      const value = { outcome: 'created', session, ...(ends && { ended: ends }) } as const
      return {
        value,
        expires: ends?.status === 'expired',
        write: () => {
          if (ends) this.#tables.end(ends)
          this.#tables.create(session, this.#rules.policy !== 'allow')
        },
      }
    }
    // A new start of a user without a session will create one, so a read before the transaction would only cost time.
    const isTaken = this.#read('the start', deadline, () => this.#tables.isSlotTaken(command.userId))
    const mayChangeNothing = command.mayRepeat || command.existingOnly || isTaken
    return mayChangeNothing
      ? this.#decide('the start', deadline, decide)
      : this.#submit('the start', deadline, decide)
  }

  async exit(
    sessionId: string,
    nowMs: number,
    deadline: Deadline,
    owner?: string,
  ): Promise<ExitResult | undefined> {
    const decide = (): SessionDecision<ExitResult | undefined> => {
      const seen = ownedBy(owner, this.#tables.find(sessionId))
      if (!seen) return { value: undefined }
      const { kind, session } = decideExit(seen, nowMs, this.#expiryNowMs(nowMs), this.#rules)
      const value = { outcome: EXIT_OUTCOMES[kind], session }
      if (kind === 'expire') return this.#expiring(value, session)
      return kind === 'end' ? { value, write: () => this.#tables.end(session) } : { value }
    }
    return this.#decide('the exit', deadline, decide)
  }

  async keepAlive(
    sessionId: string,
    nowMs: number,
    deadline: Deadline,
    owner?: string,
  ): Promise<KeepAliveResult | undefined> {
    const decide = (): SessionDecision<KeepAliveResult | undefined> => {
      this.#ensureSameRules()
      const seen = ownedBy(owner, this.#tables.find(sessionId))
      if (!seen) return { value: undefined }
      const decision = decideKeepAlive(seen, nowMs, this.#expiryNowMs(nowMs), this.#rules)
      const { kind, session } = decision
      if (kind === 'expire') return this.#expiring({ session }, session)
      const endMs = kind === 'alive' ? expiresAtMs(decision, this.#rules) : undefined
      if (kind !== 'alive' || endMs === undefined) return { value: { session } }
      return {
        value: { session, expiresAtMs: endMs },
        write: () => this.#tables.keepAlive(sessionId, decision.lastSeenMs),
      }
    }
    return this.#decide('the keep-alive', deadline, decide)
  }

  async move(sessionId: string, command: MoveCommand, deadline: Deadline): Promise<MoveResult | undefined> {
    const decide = (): SessionDecision<MoveResult | undefined> => {
      this.#ensureSameRules()
      const seen = this.#tables.find(sessionId)
      if (!seen) return { value: undefined }
      const { kind, session } = decideMove(seen, command, this.#expiryNowMs(command.nowMs), this.#rules)
      const value = { hasMoved: kind === 'move', session }
      if (kind === 'expire') return this.#expiring(value, session)
      return kind === 'move' ? { value, write: () => this.#tables.move(session) } : { value }
    }
    return this.#decide('the move', deadline, decide)
  }

  async listMoves(sessionId: string, deadline: Deadline): Promise<readonly Move[]> {
    return this.#read('the list of moves', deadline, () => this.#tables.listMoves(sessionId))
  }

  async find(
    sessionId: string,
    nowMs: number,
    deadline: Deadline,
    owner?: string,
  ): Promise<Session | undefined> {
    const decide = (): SessionDecision<Session | undefined> => {
      const seen = ownedBy(owner, this.#tables.find(sessionId))
      const over = this.#over(seen, nowMs)
      return over ? this.#expiring(over, over) : { value: seen?.session }
    }
    return this.#decide('the look-up', deadline, decide)
  }

  async listOfUser(query: UserSessionsQuery, deadline: Deadline): Promise<SessionPage> {
    if (!isUserId(query.userId)) return this.#read('the list', deadline, () => ({ sessions: [] }))
    const { status, nowMs } = query
    const expiredIds: string[] = []
    const wanted = (seen: Seen) => {
      const session = this.#currentState(seen, nowMs, expiredIds)
      return status === undefined || session.status === status ? session : undefined
    }
    const page = this.#read('the list', deadline, () => this.#tables.listOfUser(query, wanted))
    const settled = await this.#expireAll(expiredIds, nowMs, deadline)
    const sessions = page.sessions
      .map((session) => settled.get(session.sessionId) ?? session)
      .filter((session) => status === undefined || session.status === status)
    return { ...page, sessions }
  }

  async listActive(
    query: ActiveSessionsQuery,
    deadline: Deadline,
  ): Promise<SessionPage & { sessions: readonly ActiveSession[] }> {
    const expiredIds: string[] = []
    const wanted = (seen: Seen) => {
      const session = this.#currentState(seen, query.nowMs, expiredIds)
      return session.status === 'active' ? session : undefined
    }
    const page = this.#read('the list', deadline, () => this.#tables.listOfRegion(query, wanted))
    await this.#expireAll(expiredIds, query.nowMs, deadline)
    return page
  }

  async countActive(region: string, deadline: Deadline): Promise<number> {
    return this.#read('the count', deadline, () => this.#tables.countActive(region))
  }

  async activeRegions(deadline: Deadline): Promise<readonly string[]> {
    return this.#read('the list of regions', deadline, () => this.#tables.activeRegions())
  }

  async expireDue(query: ExpiryQuery, deadline: Deadline): Promise<ExpiryStep> {
    const expiryNowMs = query.nowMs - query.graceMs
    const expiredIds: string[] = []
    const { next } = this.#read('the sweep', deadline, () =>
      this.#tables.listOfRegion(query, (seen) => this.#currentState(seen, expiryNowMs, expiredIds)),
    )
    const settled = [...(await this.#expireAll(expiredIds, expiryNowMs, deadline)).values()]
    const count = settled.filter((session) => session?.status === 'expired').length
    return { expired: count, ...(next && { next }) }
  }

  /** Checks a read and an empty transaction, which costs no flush. After a failed commit it checks a flush too. */
  async check(deadline: Deadline): Promise<void> {
    this.#read('the check', deadline, () => this.#tables.countActive(CHECKED_REGION))
    this.#read('the check', deadline, () => this.#ensureSameRules())
    if (this.#commits.waitedMs() > this.#commitTimeoutMs) throw this.#stuck()
    const hasFailed = this.#commits.lastFailure !== undefined
    try {
      await this.#commits.submit('the check', deadline, () =>
        hasFailed ? { write: () => this.#tables.probe() } : {},
      )
    } catch (error) {
      throw error instanceof DeadlineExceededError ? this.#stuck(error) : error
    }
  }

  #stuck(cause?: unknown): StoreUnavailableError {
    return new StoreUnavailableError(
      `the data folder ${this.#environment.path} has not taken a write for ${Math.round(this.#commits.waitedMs())} ms: see whether its disk works and whether another process holds it, then restart that or this server`,
      { cause },
    )
  }

  close(): Promise<void> {
    this.#closing ??= this.#finish()
    return this.#closing
  }

  async #finish(): Promise<void> {
    const gaveUp = new AbortController()
    const stuck = this.#runtime.sleep(this.#commitTimeoutMs, gaveUp.signal).then(() => 'stuck' as const)
    const ended = await Promise.race([this.#commits.idle(), stuck])
    gaveUp.abort()
    // A folder with an unfinished write cannot be closed; the end of the process releases it.
    if (ended !== 'stuck') await this.#folder.close()
  }

  #expiryNowMs(nowMs: number): number {
    return nowMs - this.#runtime.clockDoubtMs()
  }

  /** Rejects when the stored rules have changed: servers with different rules would answer one user differently. */
  #ensureSameRules(): void {
    if (this.#header.equals(headerBytes(this.#environment))) return
    const kept = currentRules(this.#environment)
    if (!kept || sameRules(kept, this.#rules)) return
    throw new StoreUnavailableError(
      `the data in ${this.#environment.path} is now kept with ${describeRules(kept)}: set the same and restart this server`,
    )
  }

  #transact(work: () => void): Promise<void> {
    return this.#environment.transact(() => {
      this.#tables.beginBatch()
      work()
      this.#tables.endBatch()
    })
  }

  #over(seen: Seen | undefined, nowMs: number): EndedSession | undefined {
    return seen && expireIfDue(seen, this.#expiryNowMs(nowMs), this.#rules)
  }

  /** An expired session counts as ended, and its id is added to `expiredIds`. */
  #currentState(seen: Seen, nowMs: number, expiredIds: string[]): Session {
    const over = this.#over(seen, nowMs)
    if (over) expiredIds.push(over.sessionId)
    return over ?? seen.session
  }

  /** Returns each session as the transaction found it: another server may have received a keep-alive meanwhile. */
  async #expireAll(
    sessionIds: readonly string[],
    nowMs: number,
    deadline: Deadline,
  ): Promise<ReadonlyMap<string, Session | undefined>> {
    const settle = async (sessionId: string) =>
      [sessionId, await this.find(sessionId, nowMs, deadline)] as const
    return new Map(await Promise.all(sessionIds.map(settle)))
  }

  #expiring<T>(value: T, session: EndedSession): SessionDecision<T> {
    return { value, expires: true, write: () => this.#tables.end(session) }
  }

  /** Decides on a read first, so that a call that changes nothing costs no flush. A transaction then decides again. */
  async #decide<T>(what: string, deadline: Deadline, decide: () => SessionDecision<T>): Promise<T> {
    const { write, value } = this.#read(what, deadline, decide)
    return write ? this.#submit(what, deadline, decide) : value
  }

  async #submit<T>(what: string, deadline: Deadline, decide: () => SessionDecision<T>): Promise<T> {
    const { value, expires } = await this.#commits.submit(what, deadline, decide)
    if (expires) this.#events.sessionExpired()
    return value
  }

  #read<T>(what: string, deadline: Deadline, read: () => T): T {
    if (this.#closing) throw new StoreUnavailableError('the session store is closed')
    deadline.throwIfExpired(what)
    try {
      this.#environment.refresh()
      return read()
    } catch (error) {
      this.#environment.reopenAfter(error)
      throw readFailure(error, this.#environment.path)
    }
  }
}

/** lmdb-js throws plain errors. */
function readFailure(error: unknown, path: string): unknown {
  if (error instanceof OperatingError || !isPlainError(error)) return error
  return new StoreUnavailableError(`cannot read the data in ${path}: ${errorMessage(error)}`, {
    cause: error,
  })
}

function isPlainError(error: unknown): boolean {
  return isError(error) && error.name === 'Error'
}

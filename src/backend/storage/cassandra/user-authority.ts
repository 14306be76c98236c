import type { Runtime } from '../../../base/runtime-port.ts'
import {
  decideStart,
  isActive,
  type Seen,
  START_OUTCOMES,
  type StartCommand,
  type StartSituation,
} from '../../sessions/decide.ts'
import { ActiveSessionExistsError } from '../../sessions/errors.ts'
import type { StartResult } from '../../sessions/ports.ts'
import {
  type ActiveSession,
  type EndedSession,
  type Session,
  type SessionRules,
  UNKNOWN_REGION,
} from '../../sessions/session.ts'
import type { Call } from './call.ts'
import type { KeepAlives } from './keep-alives.ts'
import { SlotGuesses } from './slot-guesses.ts'
import {
  type AuthorityRow,
  type Decision,
  type DecisionOutcome,
  EMPTY_SLOT,
  type PublicRow,
  type ReadLevel,
  type Slot,
  type SlotChange,
  type TablePort,
  type UserView,
} from './table-port.ts'

/** The current state of a session, and whether this call ended or moved it. */
export interface Settled {
  readonly row: AuthorityRow
  readonly seen: Seen
  readonly isMine: boolean
}

/** What an active session becomes: it ends, moves, or stays as it is (`undefined`). */
export type NextState = (seen: Seen) => Session | undefined | Promise<Session | undefined>

interface SettleRequest {
  readonly userId: string
  readonly sessionId: string
  /** A version that is known to exist: an older state is stale. */
  readonly leastVersion?: number
  /** When it began, as far as is known. */
  readonly startedAtMs?: number | undefined
  /** Keep-alives are read if the session has expired at this moment without them. */
  readonly seenByMs: number
  readonly next: NextState
  /** A session that stays as it is must be its present state: a plain read may be stale. */
  readonly isCurrent?: boolean
}

export interface Started {
  readonly result: StartResult
  /** The sessions that this call created or ended: their derived rows are still to be written. */
  readonly decided: readonly Session[]
}

/** What a start is decided on, with the state of the slot that its batch is conditional on. */
interface Situation {
  /** The row with the start's own id. */
  readonly own: AuthorityRow | undefined
  /** The row of the session in the slot, while it is active. */
  readonly active: (AuthorityRow & { readonly session: ActiveSession }) | undefined
  readonly slot: Slot
}

/** Nothing that a start has to respect. The batch refuses the start if that is wrong. */
const NO_SESSIONS: Situation = { own: undefined, active: undefined, slot: EMPTY_SLOT }

interface OwnKey {
  readonly userId: string
  readonly sessionId: string
}

/**
 * Decisions about a user's sessions. Each is one conditional batch on the user's partition, so it takes effect once,
 * whatever races. After a refused batch or an unknown outcome the state is read at SERIAL and the rules are applied to it
 * again. The caller recognises its own decision there by the operation's id.
 */
export class UserAuthority {
  readonly #tables: TablePort
  readonly #rules: SessionRules
  readonly #runtime: Runtime
  readonly #keepAlives: KeepAlives
  readonly #guesses = new SlotGuesses()

  constructor(tables: TablePort, keepAlives: KeepAlives, rules: SessionRules, runtime: Runtime) {
    this.#tables = tables
    this.#keepAlives = keepAlives
    this.#rules = rules
    this.#runtime = runtime
  }

  /** The session after its change, if `next` changes it. `undefined`: the authority has no such session. */
  async settle(request: SettleRequest, call: Call): Promise<Settled | undefined> {
    const { userId, sessionId, leastVersion = 0, startedAtMs } = request
    // A start that was tried at two servers may have left another row, which its decision has not replaced everywhere yet.
    const isKnownStart = ({ session }: AuthorityRow) =>
      startedAtMs === undefined || session.startedAtMs === startedAtMs
    const operation = this.#runtime.newId()
    // A decision that a plain read shows is final; only its absence needs a read at SERIAL.
    let view = await this.#view(userId, sessionId, 'plain', call)
    for (let isCertain = false; ; isCertain = true) {
      const [row] = view.rows
      if (row && (isCertain || (row.session.version >= leastVersion && isKnownStart(row)))) {
        const seen = await this.#keepAlives.lastSeen(row.session, request.seenByMs, call)
        const session = isActive(seen) ? await request.next(seen) : undefined
        if (session) {
          const to = { ...row, session, endedBy: operation }
          const slot = this.#slotChange(session, view.slot, isCertain)
          const ifVersion = row.session.version
          const outcome = await call.decide(() => this.#tables.decide({ to, ifVersion, slot }))
          if (outcome.kind === 'applied') {
            if (slot.kind === 'free') this.#guesses.learnEnd(userId, sessionId)
            return { row: to, seen: { session }, isMine: true }
          }
        } else if (isCertain || !isActive(seen) || !request.isCurrent)
          return { row, seen, isMine: row.endedBy === operation }
      } else if (isCertain) return undefined
      view = await this.#view(userId, sessionId, 'serial', call)
    }
  }

  /** An ending session frees the slot, unless it never took it. Only a read at SERIAL proves the latter. */
  #slotChange({ status, sessionId }: Session, slot: Slot | undefined, isCertain: boolean): SlotChange {
    if (status === 'active') return { kind: 'keep' }
    const mayKeep = isCertain || this.#rules.policy === 'allow'
    return mayKeep && slot?.activeSessionId !== sessionId ? { kind: 'keep' } : { kind: 'free' }
  }

  /** The session's row, read at SERIAL. */
  async confirm(userId: string, sessionId: string, call: Call): Promise<AuthorityRow | undefined> {
    return (await this.#view(userId, sessionId, 'serial', call)).rows[0]
  }

  /**
   * Raises the version until derived rows of this session override the rival row. Rival rows come from a start that was
   * tried at two servers, or from other programs. `undefined`: the session has changed meanwhile.
   */
  async raiseVersionAbove(rival: PublicRow, row: AuthorityRow, call: Call): Promise<Session | undefined> {
    const { startedAtMs, version } = row.session
    const overriding = rival.writtenAtUs - startedAtMs * 1000 + 1
    const session = { ...row.session, version: Math.max(version + 1, overriding, (rival.version ?? 0) + 1) }
    const decision = { to: { ...row, session }, ifVersion: version, slot: { kind: 'keep' } } as const
    const outcome = await call.decide(() => this.#tables.decide(decision))
    return outcome.kind === 'applied' ? session : undefined
  }

  #view(userId: string, sessionId: string, level: ReadLevel, call: Call): Promise<UserView> {
    return call.read(() => this.#tables.readUserSessions(userId, [sessionId], level))
  }

  /** Inserts a session, unless the rules refuse it or the start is a repeat. */
  async start(command: StartCommand, expiryNowMs: number, call: Call): Promise<Started> {
    const operation = this.#runtime.newId()
    const endAttempts = new Set<string>()
    let situation = await this.#firstSituation(command, call)
    for (;;) {
      const { own } = situation
      if (own?.startedBy === operation) return await this.#recover(own, operation, endAttempts, call)
      const seen = await this.#withKeepAlives(situation, expiryNowMs, call)
      const decision = decideStart(seen, command, expiryNowMs, this.#rules)
      const { kind, session } = decision
      if (kind === 'reject') throw new ActiveSessionExistsError(session)
      if (kind === 'repeat' || kind === 'resume') {
        const isMine = kind === 'repeat' && own?.endedBy === operation
        return { result: { outcome: START_OUTCOMES[kind], session }, decided: isMine ? [session] : [] }
      }
      const ends = kind === 'create' ? decision.ends : undefined
      if (ends) endAttempts.add(ends.sessionId)
      const batch = this.#batch(situation, session, ends, operation)
      const outcome = await call.decide(() => this.#tables.decide(batch))
      if (outcome.kind === 'applied') {
        this.#guesses.learn(command.userId, situation.slot)
        const result = { outcome: START_OUTCOMES[kind], session, ...(ends && { ended: ends }) }
        return { result, decided: ends ? [session, ends] : [session] }
      }
      situation = await this.#nextSituation(command, situation, outcome, call)
    }
  }

  #batch(
    situation: Situation,
    session: Session,
    ends: EndedSession | undefined,
    operation: string,
  ): Decision {
    const { own, active, slot } = situation
    if (own) {
      const holdsSlot = slot.activeSessionId === session.sessionId
      return {
        to: { ...own, session, endedBy: operation },
        ifVersion: own.session.version,
        slot: { kind: holdsSlot ? 'free' : 'keep' },
      }
    }
    return {
      to: { session, startedBy: operation },
      ...(ends && active && { ends: { ...active, session: ends, endedBy: operation } }),
      slot: this.#usesSlot ? { kind: 'take', seen: slot } : { kind: 'keep' },
    }
  }

  /** The result of a start that was applied although its outcome was unknown. The session that it ended is looked up. */
  async #recover(
    own: AuthorityRow,
    operation: string,
    endAttempts: ReadonlySet<string>,
    call: Call,
  ): Promise<Started> {
    const { session } = own
    const ended = await this.#endedBy(operation, session.userId, [...endAttempts], call)
    const result = { outcome: 'created' as const, session, ...(ended && { ended }) }
    return { result, decided: ended ? [session, ended] : [session] }
  }

  async #endedBy(
    operation: string,
    userId: string,
    ids: readonly string[],
    call: Call,
  ): Promise<EndedSession | undefined> {
    if (ids.length === 0) return undefined
    const view = await call.read(() => this.#tables.readUserSessions(userId, ids, 'serial'))
    const session = view.rows.find(({ endedBy }) => endedBy === operation)?.session
    return session?.status === 'active' ? undefined : session
  }

  async #withKeepAlives(
    { own, active }: Situation,
    expiryNowMs: number,
    call: Call,
  ): Promise<StartSituation> {
    const ownSeen = own && (await this.#keepAlives.lastSeen(own.session, expiryNowMs, call))
    const activeSeen = active && (await this.#keepAlives.lastSeen(active.session, expiryNowMs, call))
    return { own: ownSeen, active: activeSeen && isActive(activeSeen) ? activeSeen : undefined }
  }

  /**
   * A guess or a plain read is enough to try a start on an empty slot: if the slot is different, the batch is refused. Any
   * other state could become the answer, so it is read again at SERIAL. Without slots only the own row matters, and the
   * batch itself checks that.
   */
  async #firstSituation(command: StartCommand, call: Call): Promise<Situation> {
    // No batch follows that could correct a wrong guess.
    if (command.existingOnly) return this.#situation(command, undefined, call)
    if (!this.#usesSlot) return NO_SESSIONS
    const guess = this.#guesses.guess(command.userId)
    if (guess) return { ...NO_SESSIONS, slot: guess }
    const slot = await call.read(() => this.#tables.readSlot(command.userId, 'plain'))
    this.#guesses.learn(command.userId, slot)
    if (slot.activeSessionId === undefined) return { ...NO_SESSIONS, slot }
    return this.#situation(command, slot.activeSessionId, call)
  }

  /** After a batch that was not applied. A refusal by an empty slot that differs from the tried one needs no read. */
  async #nextSituation(
    command: StartCommand,
    { slot: tried }: Situation,
    outcome: DecisionOutcome,
    call: Call,
  ): Promise<Situation> {
    const slot = outcome.kind === 'refused' ? outcome.slot : undefined
    if (!slot) return this.#situation(command, undefined, call)
    this.#guesses.learn(command.userId, slot)
    const isElsewhere = slot.lastSessionId !== tried.lastSessionId
    if (slot.activeSessionId === undefined && isElsewhere) return { ...NO_SESSIONS, slot }
    return this.#situation(command, slot.activeSessionId, call)
  }

  /**
   * Reads the own row, the slot and the session in it together. Cassandra shows a partition's static columns only with a
   * row, so the session in the slot is guessed and the guess corrected until it is right. Without any row the slot is read
   * afterwards: rows are never deleted, so both reads describe the moment of the first.
   */
  async #situation({ userId, sessionId }: OwnKey, guess: string | undefined, call: Call): Promise<Situation> {
    for (let guessed = guess; ;) {
      const ids = guessed === undefined ? [sessionId] : [sessionId, guessed]
      const view = await call.read(() => this.#tables.readUserSessions(userId, ids, 'serial'))
      const slot = view.slot ?? (await call.read(() => this.#tables.readSlot(userId, 'serial')))
      const rowOf = (id: string) => view.rows.find(({ session }) => session.sessionId === id)
      const own = rowOf(sessionId)
      if (own) return { own, active: undefined, slot }
      const holder = slot.activeSessionId
      if (holder === undefined) return { own: undefined, active: undefined, slot }
      const row = rowOf(holder)
      if (row && isActiveRow(row)) return { own: undefined, active: row, slot }
      // The slot names a session that has ended or does not exist, so it is free.
      if (row || guessed === holder) return { own: undefined, active: undefined, slot }
      guessed = holder
    }
  }

  /** Inserts a session that only the public table has, because another program wrote it there. */
  async adopt(row: PublicRow, call: Call): Promise<Session> {
    const operation = this.#runtime.newId()
    const found = sessionOfPublicRow(row)
    for (;;) {
      const { own, active, slot: seen } = await this.#situation(found, undefined, call)
      if (own) return own.session
      const isReplaced = found.status === 'active' && active !== undefined && this.#usesSlot
      const session = isReplaced ? endedBySuccessor(found, active.session) : found
      const takesSlot = session.status === 'active' && this.#usesSlot
      const slot: SlotChange = takesSlot ? { kind: 'take', seen } : { kind: 'keep' }
      const outcome = await call.decide(() =>
        this.#tables.decide({ to: { session, startedBy: operation }, slot }),
      )
      if (outcome.kind === 'applied') return session
    }
  }

  /** Users have one active session each, unless the policy allows several. */
  get #usesSlot(): boolean {
    return this.#rules.policy !== 'allow'
  }
}

function isActiveRow(row: AuthorityRow): row is AuthorityRow & Seen<ActiveSession> {
  return isActive(row)
}

/** The session that a row of another program describes. Its version makes the next derived write override that row. */
function sessionOfPublicRow(row: PublicRow): Session {
  const writtenAtMs = Math.floor(row.writtenAtUs / 1000)
  const startedAtMs = row.startedAtMs ?? writtenAtMs
  const facts = {
    sessionId: row.sessionId,
    userId: row.userId,
    region: row.region ?? UNKNOWN_REGION,
    startedAtMs,
    epoch: 0,
    version: Math.max(1, (row.version ?? 0) + 1, row.writtenAtUs - startedAtMs * 1000 + 1),
  }
  if (row.status === 'active') return { ...facts, status: 'active' }
  return {
    ...facts,
    status: row.status === 'expired' ? 'expired' : 'exited',
    exitedAtMs: Math.max(startedAtMs, row.exitedAtMs ?? writtenAtMs),
  }
}

/** An adopted session ended, at the latest, when the session that holds the slot began. */
function endedBySuccessor(session: ActiveSession, successor: ActiveSession): EndedSession {
  return {
    ...session,
    status: 'exited',
    exitedAtMs: Math.max(session.startedAtMs, successor.startedAtMs),
  }
}

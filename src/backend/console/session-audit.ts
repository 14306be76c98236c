import { errorMessage, InvariantError } from '../../base/errors.ts'
import type { Logger } from '../../base/logger-port.ts'
import { type Runtime, withDeadline } from '../../base/runtime-port.ts'
import type { AcknowledgedSession, DeletionMarkers, SessionStore } from '../sessions/ports.ts'
import { AUDIT_SAMPLE_SIZE, type ClusterAudit } from './state.ts'

/** Limits the audit to 25 sessions per second. */
const CHECK_PAUSE_MS = 40
const PASS_PAUSE_MS = 1_000
const CHECK_TIMEOUT_MS = 5_000
/** The maximum age of a sampled session. It must be shorter than the lifetime of the store's deletion markers. */
const MAX_AGE_MS = 23 * 3_600_000
/** Up to this many lost sessions are pinned in the sample, so that new sessions cannot evict them and hide the loss. */
const MAX_PINNED = AUDIT_SAMPLE_SIZE / 2

interface SessionAuditDeps {
  readonly store: Pick<SessionStore, 'find'> & DeletionMarkers
  readonly runtime: Runtime
  readonly log: Logger
}

interface Entry {
  readonly session: AcknowledgedSession
  readonly server: string
  readonly addedAtMs: number
  /** A `missing` session becomes `lost` if the next check does not find it either. */
  state: 'unchecked' | 'stored' | 'missing' | 'lost'
}

/**
 * Detects lost sessions. The audit receives the `SessionSample` of every server, and checks that the store still has
 * each session. It reads the store only while a console is open on this server.
 */
export class SessionAudit {
  readonly #deps: SessionAuditDeps
  /** Ordered from oldest to newest. */
  readonly #sample = new Map<string, Entry>()
  readonly #stop = new AbortController()
  #pass: Promise<void> | undefined

  constructor(deps: SessionAuditDeps) {
    this.#deps = deps
  }

  /** Adds a session that the named server has acknowledged. */
  add(session: AcknowledgedSession, server: string): void {
    // A session ID can be reused after an erasure, so the start time is compared too.
    if (this.#sample.get(session.sessionId)?.session.startedAtMs === session.startedAtMs) return
    const addedAtMs = this.#deps.runtime.monotonicNowMs()
    this.#sample.set(session.sessionId, { session, server, addedAtMs, state: 'unchecked' })
    if (this.#sample.size > AUDIT_SAMPLE_SIZE) this.#evict()
  }

  /** Drops old entries, so that an erased user's ID is removed from memory even if no console is ever opened. */
  dropExpired(): void {
    const nowMs = this.#deps.runtime.monotonicNowMs()
    for (const [id, { addedAtMs }] of this.#sample)
      if (nowMs - addedAtMs > MAX_AGE_MS) this.#sample.delete(id)
  }

  report(): Omit<ClusterAudit, 'servers'> {
    return { checked: this.#idsIn('stored', 'lost').length, lost: this.#idsIn('lost') }
  }

  /** Starts a pass over the sample, unless a pass is already running. */
  refresh(): void {
    this.#pass ??= this.#checkAll().finally(() => (this.#pass = undefined))
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    await this.#pass
  }

  /**
   * Evicts the oldest session of the server that has the most entries. Busy servers therefore cannot evict all the
   * sessions of a server that has crashed.
   */
  #evict(): void {
    const pinned = new Set(this.#idsIn('missing', 'lost').slice(0, MAX_PINNED))
    const candidates = this.#sample.values().filter(({ session }) => !pinned.has(session.sessionId))
    const byServer = [...Map.groupBy(candidates, ({ server }) => server).values()]
    const [oldest] = byServer.reduce((most, entries) => (entries.length > most.length ? entries : most), [])
    if (oldest) this.#sample.delete(oldest.session.sessionId)
  }

  #idsIn(...states: readonly Entry['state'][]): string[] {
    return [...this.#sample].flatMap(([id, { state }]) => (states.includes(state) ? id : []))
  }

  async #checkAll(): Promise<void> {
    const { runtime, log } = this.#deps
    const { signal } = this.#stop
    // Iterate over a copy, so that a steady stream of new sessions cannot prolong the pass forever. The newest sessions
    // go first, because the oldest may be evicted before their results are used.
    for (const entry of [...this.#sample.values()].toReversed()) {
      if (signal.aborted) return
      if (!this.#sample.has(entry.session.sessionId)) continue
      try {
        await this.#check(entry)
      } catch (error) {
        log.debug('failed to check a session against the store', { error: errorMessage(error) })
        if (entry.state !== 'lost') entry.state = 'unchecked'
      }
      await runtime.sleep(CHECK_PAUSE_MS, signal)
    }
    await runtime.sleep(PASS_PAUSE_MS, signal)
  }

  #check(entry: Entry): Promise<void> {
    const { store, runtime, log } = this.#deps
    const { sessionId } = entry.session
    const drop = () => {
      if (this.#sample.get(sessionId) === entry) this.#sample.delete(sessionId)
    }
    return withDeadline(runtime, CHECK_TIMEOUT_MS, async (deadline) => {
      const stored = await store.find(sessionId, runtime.wallNowMs(), deadline).catch((error: unknown) => {
        // The embedded store throws this error if the session's index entry exists but its row is gone.
        if (error instanceof InvariantError) return undefined
        throw error
      })
      if (stored) {
        entry.state = 'stored'
        if (stored.status !== 'active') drop()
      } else if (await store.wasDeleted(entry.session, deadline)) drop()
      else if (entry.state === 'missing') {
        entry.state = 'lost'
        log.error('an acknowledged session is missing from the store', { session_id: sessionId })
      } else if (entry.state !== 'lost') entry.state = 'missing'
    })
  }
}

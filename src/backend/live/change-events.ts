import { z } from 'zod'
import type { ReportDiscard } from '../../base/discards.ts'
import { tryParseJson } from '../../base/exact-json.ts'
import type { Runtime } from '../../base/runtime-port.ts'
import { Throttle } from '../../base/throttle.ts'
import { entryList, openTuple, readEntries, readValue } from '../../platform/tolerant-reader.ts'
import type { WriteNotice } from '../matches/writes/write-arbiter.ts'
import type { PlayerListener } from '../players/player-service.ts'
import type { Session } from '../sessions/session.ts'
import { isBefore, ticketChangeSchema, type TicketPosition } from '../matches/routing/ticket-position.ts'

/** Changes within this interval are sent as one batch. */
const BATCH_INTERVAL_MS = 50
/** About half the maximum size of a mesh message. */
const MAX_BATCH_BYTES = 30_000
/**
 * Pending changes beyond this limit are dropped. Other servers still see those changes when they next poll
 * the store.
 */
const MAX_PENDING = 10_000
/** A batch counts relocated sessions by source and destination region. This is the maximum number of region pairs. */
const MAX_RELOCATIONS_PER_BATCH = 100

export type ChangeKind = 'session' | 'ticket' | 'match' | 'write_notice' | 'removal' | 'score' | 'score_route'

export interface ChangeMetrics {
  changeEventDropped(kind: ChangeKind): void
}

/** Receives change events from any server in the cluster. */
export interface ChangeListener extends Pick<PlayerListener, 'playerRemoved'> {
  /** Called when a session has changed. The session's version is now at least `version`. */
  sessionChanged(sessionId: string, version: number): void
  sessionsRelocated(from: string, to: string, sessions: number): void
  ticketChanged(userId: string, position: TicketPosition): void
  /** Called when a member's asynchronous match may have reached `version`. */
  matchChanged(userId: string, matchId: string, version: number): void
  writeDelayed(notice: WriteNotice): void
}

const MATCH_ID = /^[\da-f-]{36}$/

/** The schema of one entry in each list of a batch. */
const changes = {
  sessions: openTuple([z.string(), z.int()]),
  /** A player ID and the timestamp of its removal. */
  removed: openTuple([z.string(), z.string().regex(/^\d{1,20}$/)]),
  tickets: ticketChangeSchema,
  /** A member's user ID, and the ID and the version of an asynchronous match. */
  matches: openTuple([z.string(), z.string().regex(MATCH_ID), z.int()]),
  writes: openTuple([z.string().regex(MATCH_ID), z.number(), z.boolean()]).readonly(),
  /** The source region, the destination region, and the number of sessions that relocated. */
  relocations: openTuple([z.string(), z.string(), z.int().positive()]),
}

type ChangeBatch = { readonly [List in keyof typeof changes]: z.infer<(typeof changes)[List]>[] }

const changeBatch = z.object({
  sessions: entryList,
  removed: entryList,
  tickets: entryList,
  matches: entryList,
  writes: entryList,
  relocations: entryList,
})

/**
 * Broadcasts local changes to the other servers, so that those servers can update their WebSocket clients.
 * Delivery is best effort, because every server also polls the store.
 */
export class ChangePublisher {
  readonly #send: (json: string, toAllServers: boolean) => void
  readonly #metrics: ChangeMetrics | undefined
  readonly #throttle: Throttle
  readonly #sessions = new Map<string, number>()
  readonly #removed = new Map<string, string>()
  readonly #tickets = new Map<string, TicketPosition>()
  readonly #matches = new Map<string, [userId: string, matchId: string, version: number]>()
  readonly #writes = new Map<string, WriteNotice>()
  readonly #relocations = new Map<string, [from: string, to: string, sessions: number]>()

  /** `send` broadcasts to the servers that have live feeds, or to every server if `toAllServers` is true. */
  constructor(
    runtime: Runtime,
    send: (json: string, toAllServers: boolean) => void,
    metrics?: ChangeMetrics,
  ) {
    this.#send = send
    this.#metrics = metrics
    this.#throttle = new Throttle(runtime, BATCH_INTERVAL_MS, () => this.#sendBatch())
  }

  sessionChanged({ sessionId, version, status, lastRelocation }: Session): void {
    if (status === 'active' && lastRelocation) {
      const { from, to } = lastRelocation
      const [, , count] = this.#relocations.get(`${from} ${to}`) ?? [from, to, 0]
      this.#relocations.set(`${from} ${to}`, [from, to, count + 1])
    }
    this.#enqueue('session', this.#sessions, sessionId, version)
  }

  playerRemoved(id: string, timestamp: bigint): void {
    this.#enqueue('removal', this.#removed, id, String(timestamp))
  }

  ticketChanged(userId: string, position: TicketPosition): void {
    const pending = this.#tickets.get(userId)
    // An event for the player's previous match must not hide a new ticket.
    if (pending && isBefore(position, pending)) return
    this.#enqueue('ticket', this.#tickets, userId, position)
  }

  matchChanged(userId: string, matchId: string, version: number): void {
    const key = `${matchId} ${userId}`
    const [, , pendingVersion = 0] = this.#matches.get(key) ?? []
    this.#enqueue('match', this.#matches, key, [userId, matchId, Math.max(version, pendingVersion)])
  }

  writeDelayed(notice: WriteNotice): void {
    const [matchId, rank] = notice
    this.#enqueue('write_notice', this.#writes, `${matchId} ${rank}`, notice)
  }

  #enqueue<V>(kind: ChangeKind, pending: Map<string, V>, key: string, value: V): void {
    if (pending.size < MAX_PENDING || pending.has(key)) pending.set(key, value)
    else this.#metrics?.changeEventDropped(kind)
    this.#throttle.schedule()
  }

  #sendBatch(): void {
    let bytes = 0
    const take = <V>(from: Map<string, V>, estimateBytes: (value: V) => number) => {
      const takenEntries: [string, V][] = []
      for (const [id, value] of from) {
        bytes += 2 * Buffer.byteLength(id) + estimateBytes(value)
        if (bytes > MAX_BATCH_BYTES) break
        from.delete(id)
        takenEntries.push([id, value])
      }
      return takenEntries
    }
    const batch: ChangeBatch = {
      sessions: take(this.#sessions, () => 20),
      tickets: take(this.#tickets, () => 40),
      writes: take(this.#writes, () => 0).map(([, notice]) => notice),
      matches: take(this.#matches, () => 0).map(([, change]) => change),
      removed: take(this.#removed, () => 30),
      relocations: [...this.#relocations.values()].slice(0, MAX_RELOCATIONS_PER_BATCH),
    }
    this.#relocations.clear()
    // Even a server without feeds counts relocated sessions, and holds recent scores.
    // A list of matches is rarely polled, so it cannot wait until this server has learned of a peer's first feed.
    const toAllServers = [batch.relocations, batch.removed, batch.matches].some(({ length }) => length > 0)
    this.#send(JSON.stringify(batch), toAllServers)
    const pending = [this.#sessions, this.#tickets, this.#matches, this.#writes, this.#removed]
    if (pending.some(({ size }) => size > 0)) this.#throttle.schedule()
  }
}

/** Parses a batch from another server and passes its changes to `listener`. */
export function dispatchChanges(json: string, listener: ChangeListener, reportDiscard: ReportDiscard): void {
  const batch = readValue(changeBatch, tryParseJson(json), 'change_event', reportDiscard)
  if (!batch) return

  const read = <T>(schema: z.ZodType<T>, entries: readonly unknown[]) =>
    readEntries(schema, entries, 'change_event', reportDiscard)
  const { sessions, removed, relocations, tickets, matches, writes } = batch
  for (const change of read(changes.sessions, sessions)) listener.sessionChanged(...change)
  for (const change of read(changes.tickets, tickets)) listener.ticketChanged(...change)
  for (const change of read(changes.matches, matches)) listener.matchChanged(...change)
  for (const notice of read(changes.writes, writes)) listener.writeDelayed(notice)
  for (const change of read(changes.relocations, relocations)) listener.sessionsRelocated(...change)
  for (const [id, timestamp] of read(changes.removed, removed)) listener.playerRemoved(id, BigInt(timestamp))
}

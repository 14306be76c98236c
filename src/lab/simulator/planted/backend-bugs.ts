import { START_BATCH_PATH } from '../../../backend/api/schemas/start-batch.ts'
import { RegionUnreachableError } from '../../../backend/regions/errors.ts'
import type { IncomingResponse, OutgoingRequest, RegionClient } from '../../../backend/regions/ports.ts'
import { ActiveSessionExistsError } from '../../../backend/sessions/errors.ts'
import type { ActiveSession } from '../../../backend/sessions/session.ts'
import type { Decision, PlainWrite, TablePort } from '../../../backend/storage/cassandra/table-port.ts'
import { HEALTHY_DATABASE } from '../fleet/database/faults.ts'
import { ALL_REPLICAS } from '../fleet/database/sites.ts'
import type { SabotagedServer } from '../fleet/fleet-server.ts'
import { GOOD_LINKS } from '../world/links.ts'
import { DELETION_BUGS } from './deletion-bugs.ts'
import { LIVE_BUGS } from './live-bugs.ts'
import { MATCH_BUGS } from './match-bugs.ts'
import { MOVE_BUGS } from './move-bugs.ts'
import { decisionBug, type PlantedBug, tableBug, withMethods } from './planted-bug.ts'
import { SITE_BUGS } from './site-bugs.ts'

const TRIGGER_SHARE = 0.1

const APPLIED = { kind: 'applied' } as const
const isStart = ({ ifVersion }: Decision) => ifVersion === undefined
const isEnd = ({ to }: Decision) => to.session.status !== 'active'
const isTriggered = ({ runtime }: SabotagedServer) => runtime.random('bug').next() < TRIGGER_SHARE

/** Bugs in decisions and in the handling of their outcomes. */
const DECISION_BUGS: readonly PlantedBug[] = [
  decisionBug('a start is acknowledged and lost', async (decision, tables, server) =>
    isStart(decision) && isTriggered(server) ? APPLIED : tables.decide(decision),
  ),
  decisionBug('an end is acknowledged and lost', async (decision, tables, server) =>
    isEnd(decision) && isTriggered(server) ? APPLIED : tables.decide(decision),
  ),
  decisionBug('two active sessions: the slot is taken whatever it holds', async (decision, tables) => {
    if (decision.slot.kind !== 'take') return tables.decide(decision)
    const expectedSlot = await tables.readSlot(decision.to.session.userId, 'serial')
    return tables.decide({ ...decision, slot: { kind: 'take', expectedSlot } })
  }),
  decisionBug('no look after an unknown outcome', async (decision, tables) => {
    const outcome = await tables.decide(decision)
    return outcome.kind === 'unknown' ? APPLIED : outcome
  }),
  decisionBug('a retry revives the session', async (decision, tables) => {
    const outcome = await tables.decide(decision)
    if (!isStart(decision) || outcome.kind !== 'rejected') return outcome
    const { userId, sessionId } = decision.to.session
    const { rows } = await tables.readUserSessions(userId, [sessionId], 'serial')
    const [row] = rows
    if (!row || row.session.status === 'active') return outcome
    const { startedAtMs, version } = row.session
    const session = { ...decision.to.session, startedAtMs, version: version + 1 }
    const to = { ...decision.to, ...(row.keptBy !== undefined && { keptBy: row.keptBy }), session }
    const expectedSlot = await tables.readSlot(userId, 'serial')
    return tables.decide({ to, ifVersion: row.session.version, slot: { kind: 'take', expectedSlot } })
  }),
  decisionBug('an end is decided again by each exit', async (decision, tables) => {
    const outcome = await tables.decide(decision)
    if (!isEnd(decision) || isStart(decision) || outcome.kind !== 'rejected') return outcome
    const { userId, sessionId } = decision.to.session
    const { rows } = await tables.readUserSessions(userId, [sessionId], 'serial')
    const [row] = rows
    if (!row) return outcome
    const ifVersion = row.session.version
    const session = { ...decision.to.session, version: ifVersion + 1 }
    return tables.decide({ to: { ...decision.to, session }, ifVersion, slot: { kind: 'keep' } })
  }),
  decisionBug('the slot is not freed', (decision, tables) =>
    tables.decide(decision.slot.kind === 'free' ? { ...decision, slot: { kind: 'keep' } } : decision),
  ),
  {
    ...decisionBug(
      'a late start is applied although the slot has moved on',
      (decision, tables, { database }) => {
        const { slot, to } = decision
        if (slot.kind !== 'take') return tables.decide(decision)
        const { activeSessionId } = slot.expectedSlot
        const expectedSlot = {
          activeSessionId,
          get lastSessionId() {
            return database.user(to.session.userId).slot(ALL_REPLICAS, Infinity).lastSessionId
          },
        }
        return tables.decide({ ...decision, slot: { kind: 'take', expectedSlot } })
      },
    ),
    plan: {
      rules: { policy: 'resume', ttlMs: 0 },
      clientsPerUser: 3,
      clientCount: 9,
      database: { ...HEALTHY_DATABASE, decisions: { 'unknown, applied late': 0.3 }, latestMs: 20_000 },
    },
  },
  {
    ...decisionBug('the id of the operation is forgotten', (decision, tables) => {
      const { startedBy: _, endedBy: __, ...to } = decision.to
      return tables.decide({ ...decision, to })
    }),
    plan: {
      rules: { policy: 'replace', ttlMs: 0 },
      database: { ...HEALTHY_DATABASE, decisions: { 'unknown, applied': 0.3 } },
      requests: {},
      worldFaults: [],
      crashes: [],
    },
  },
  decisionBug('an expired session ends when it is noticed', (decision, tables, { runtime }) => {
    const { session } = decision.to
    if (session.status !== 'expired') return tables.decide(decision)
    const noticed = { ...session, exitedAtMs: runtime.wallNowMs() }
    return tables.decide({ ...decision, to: { ...decision.to, session: noticed } })
  }),
  decisionBug('a replaced session is not ended', (decision, tables) => {
    const { sessionToEnd: _, ...alone } = decision
    return tables.decide(alone)
  }),
]

const MICROSECONDS = 1_000
/** Higher than the timestamp of any decision. */
const LATE_BIRTH_US = 2_000_000_000_000_000

/** Silently drops the other rows. */
function writingOnly(tables: TablePort, keep: (row: PlainWrite) => boolean): Partial<TablePort> {
  return {
    write: async (rows, timestampUs) => {
      const kept = rows.filter(keep)
      if (kept.length > 0) await tables.write(kept, timestampUs)
    },
  }
}

/** Bugs in unconditional writes and in reads. */
const TABLE_BUGS: readonly PlantedBug[] = [
  tableBug('a keep-alive is acknowledged and not written', (tables) =>
    writingOnly(tables, ({ table }) => table !== 'session_keep_alives'),
  ),
  tableBug('a session expires although it is kept alive', () => ({ readKeepAlives: async () => new Map() })),
  {
    ...tableBug('a keep-alive in the last moment is not marked', () => ({
      markKept: async () => ({ kind: 'applied' }),
    })),
    // Slow statements and skewed clocks widen the race between a keep-alive and an expiry.
    plan: {
      rules: { policy: 'resume', ttlMs: 4_000 },
      clientsPerUser: 1,
      clientCount: 18,
      consistency: 'QUORUM',
      skewMs: 400,
      database: { ...HEALTHY_DATABASE, siteLatencyMs: 40, slowShare: 0.03 },
      links: GOOD_LINKS,
      requests: {},
      worldFaults: [],
      crashes: [],
    },
  },
  tableBug('derived rows are not repaired', () => ({ readAuthorityPage: async () => ({ rows: [] }) })),
  tableBug('ended sessions stay in the list', (tables) =>
    writingOnly(tables, (row) => !(row.table === 'active_sessions' && 'deleted' in row)),
  ),
  tableBug('the public row is left behind', (tables) =>
    writingOnly(tables, (row) => !(row.table === 'sessions' && 'session' in row && row.session.version > 1)),
  ),
  tableBug('derived rows are ordered by the clock', (tables, { runtime }) => ({
    write: (rows, timestampUs) => {
      const isDerived = rows.some(({ table }) => table !== 'user_sessions' && table !== 'session_keep_alives')
      return tables.write(rows, isDerived ? runtime.wallNowMs() * MICROSECONDS : timestampUs)
    },
  })),
  tableBug('a birth beats decisions', (tables) => ({
    write: (rows, timestampUs) =>
      tables.write(rows, rows.some(({ table }) => table === 'user_sessions') ? LATE_BIRTH_US : timestampUs),
  })),
  tableBug('a stale look becomes the answer', (tables) => ({
    readSlot: (userId) => tables.readSlot(userId, 'plain'),
    readUserSessions: (userId, ids) => tables.readUserSessions(userId, ids, 'plain'),
  })),
]

type Send = (request: OutgoingRequest, client: RegionClient) => Promise<IncomingResponse>

/** Main sends its batches of starts in this way. */
function batchBug(name: string, sendBatch: Send): PlantedBug {
  return {
    name,
    plant: () => ({
      client: (client) =>
        withMethods(client, {
          send: (request) =>
            request.url.endsWith(START_BATCH_PATH) ? sendBatch(request, client) : client.send(request),
        }),
    }),
  }
}

const BATCH_BUGS: readonly PlantedBug[] = [
  batchBug('the answers of a batch are mixed up', (request, client) =>
    client.send({
      ...request,
      onChunk: (text) => request.onChunk?.(text.replace(/^\{"start":(\d+)/gm, (_, n) => `{"start":${n ^ 1}`)),
    }),
  ),
  batchBug('the starts of a batch are mixed up', (request, client) => {
    const lines = (request.body ?? '').split('\n')
    const [first, second] = [lines[1], lines[3]]
    if (first !== undefined && second !== undefined) [lines[1], lines[3]] = [second, first]
    return client.send({ ...request, body: lines.join('\n') })
  }),
  {
    ...batchBug('a batch that broke off is taken as refused', async (request, client) => {
      await client.send({ ...request, onChunk: () => {} }).catch(() => {})
      throw new RegionUnreachableError('the batch was refused', { stateChanged: 'no' })
    }),
    plan: {
      clientsPerUser: 1,
      clientCount: 18,
      worldFaults: ['data center outage', 'database outage'],
      worldFaultEveryMs: 3_000,
    },
  },
]

/** Bugs in answers, forwarding and clocks. */
const SERVER_BUGS: readonly PlantedBug[] = [
  {
    name: 'each exit answers its own time',
    plant: () => ({
      store: (store) =>
        withMethods(store, {
          exit: async (sessionId, nowMs, deadline) => {
            const result = await store.exit(sessionId, nowMs, deadline)
            return result && { ...result, session: { ...result.session, exitedAtMs: nowMs } }
          },
        }),
    }),
  },
  {
    name: 'a retry makes another session',
    plant: () => ({
      store: (store, { runtime }) =>
        withMethods(store, {
          start: (command, deadline) =>
            store.start({ ...command, sessionId: runtime.newId(), mayRepeat: false }, deadline),
        }),
    }),
  },
  {
    name: 'a repeated start is told as created',
    plant: () => ({
      store: (store) =>
        withMethods(store, {
          start: async (command, deadline) => {
            const result = await store.start(command, deadline)
            return result.outcome === 'repeated' ? { ...result, outcome: 'created' } : result
          },
        }),
    }),
  },
  {
    name: 'a refusal names the session of before',
    plant: () => {
      const first = new Map<string, ActiveSession>()
      return {
        store: (store) =>
          withMethods(store, {
            start: (command, deadline) =>
              store.start(command, deadline).catch((error: unknown) => {
                if (!(error instanceof ActiveSessionExistsError)) throw error
                const { userId } = error.session
                const named = first.get(userId) ?? error.session
                first.set(userId, named)
                throw new ActiveSessionExistsError(named)
              }),
          }),
      }
    },
  },
  {
    name: 'a forwarded start is answered from memory',
    plant: () => {
      const responses = new Map<string, string>()
      return {
        client: (client, { name }) =>
          withMethods(client, {
            send: async (request) => {
              const [, start = '', ...others] = (request.body ?? '').trimEnd().split('\n')
              const isOneStart = request.url.endsWith(START_BATCH_PATH) && others.length === 0
              if (name !== 'main' || !isOneStart) return client.send(request)
              const known = responses.get(start)
              if (known !== undefined) {
                request.onChunk?.(known)
                return { status: 200, headers: {}, body: '' }
              }
              let text = ''
              const onChunk = (part: string) => {
                text += part
                request.onChunk?.(part)
              }
              const response = await client.send({ ...request, onChunk })
              if (text.includes('"status":201')) responses.set(start, text)
              return response
            },
          }),
      }
    },
  },
  {
    name: 'a clock that was set is believed',
    plant: () => ({ runtime: (runtime) => ({ ...runtime, clockUncertaintyMs: () => 0 }) }),
  },
  {
    name: 'what registers at one main stays unknown at the others',
    plant: () => ({
      registry: (registry) =>
        withMethods(registry, {
          renewLease: async (server, ttlMs) =>
            server.registered ? undefined : registry.renewLease(server, ttlMs),
        }),
    }),
  },
]

/** The checks of the fleet must find all of these. */
export const PLANTED_BUGS: readonly PlantedBug[] = [
  ...DECISION_BUGS,
  ...MOVE_BUGS,
  ...TABLE_BUGS,
  ...SERVER_BUGS,
  ...BATCH_BUGS,
  ...LIVE_BUGS,
  ...SITE_BUGS,
  ...DELETION_BUGS,
  ...MATCH_BUGS,
]

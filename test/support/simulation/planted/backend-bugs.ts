import { parseStartBatch, START_BATCH_PATH } from '../../../../src/backend/schemas/start-batch.ts'
import { RegionUnreachableError } from '../../../../src/backend/regions/errors.ts'
import type {
  IncomingResponse,
  OutgoingRequest,
  RegionClient,
} from '../../../../src/backend/regions/ports.ts'
import { ActiveSessionExistsError } from '../../../../src/backend/sessions/errors.ts'
import type { ActiveSession } from '../../../../src/backend/sessions/session.ts'
import type {
  Decision,
  PlainWrite,
  TablePort,
} from '../../../../src/backend/storage/cassandra/sessions/table-port.ts'
import { HEALTHY_DATABASE } from '../fleet/database/faults.ts'
import { ALL_REPLICAS } from '../fleet/database/sites.ts'
import type { FleetPlan } from '../fleet/fleet-plan.ts'
import type { Sabotage, SabotagedServer } from '../fleet/fleet-server.ts'
import { GOOD_LINKS } from '../../../../src/lab/simulator/world/links.ts'
import { ASYNC_BUGS } from './async-bugs.ts'
import { CLOCK_BUGS } from './clock-bugs.ts'
import { PRESENCE_BUGS } from './presence-bugs.ts'
import { DELETION_BUGS } from './deletion-bugs.ts'
import { LIVE_BUGS } from './live-bugs.ts'
import { LOBBY_BUGS } from './lobby-bugs.ts'
import { LOG_BUGS } from './log-bugs.ts'
import { MATCH_BUGS } from './match-bugs.ts'
import { RELOCATION_BUGS } from './relocation-bugs.ts'
import { onDecision, onTables, type PlantedBug, RACING_CLIENTS, withMethods } from './planted-bug.ts'
import { SITE_BUGS } from './site-bugs.ts'

const TRIGGER_SHARE = 0.1

const APPLIED = { kind: 'applied' } as const
const isStart = ({ ifVersion }: Decision) => ifVersion === undefined
const isEnd = ({ to }: Decision) => to.session.status !== 'active'
const isTriggered = ({ runtime }: SabotagedServer) => runtime.random('bug').next() < TRIGGER_SHARE

/** Bugs in conditional writes and in the handling of their outcomes. */
const DECISION_BUGS: readonly PlantedBug[] = [
  {
    name: 'an acknowledged start is not written',
    rule: 'an acknowledged session was lost',
    plant: () =>
      onDecision(async (decision, tables, server) =>
        isStart(decision) && isTriggered(server) ? APPLIED : tables.decide(decision),
      ),
  },
  {
    name: 'an acknowledged end is not written',
    rule: 'an ended session was reported as active',
    plant: () =>
      onDecision(async (decision, tables, server) =>
        isEnd(decision) && isTriggered(server) ? APPLIED : tables.decide(decision),
      ),
  },
  {
    name: "a start overwrites the user's slot unconditionally",
    rule: 'two sessions of one user were active at the same time',
    plan: RACING_CLIENTS,
    plant: () =>
      onDecision(async (decision, tables) => {
        if (decision.slot.kind !== 'take') return tables.decide(decision)
        const expectedSlot = await tables.readSlot(decision.to.session.userId, 'serial')
        return tables.decide({ ...decision, slot: { kind: 'take', expectedSlot } })
      }),
  },
  {
    name: 'a write with an unknown outcome counts as applied',
    rule: 'an acknowledged session was lost',
    plant: () =>
      onDecision(async (decision, tables) => {
        const outcome = await tables.decide(decision)
        return outcome.kind === 'unknown' ? APPLIED : outcome
      }),
  },
  {
    name: 'a retried start reactivates an ended session',
    rule: 'an ended session was reported as active',
    plant: () =>
      onDecision(async (decision, tables) => {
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
  },
  {
    name: 'a repeated exit overwrites the first one',
    rule: 'exited_at changed',
    plan: RACING_CLIENTS,
    plant: () =>
      onDecision(async (decision, tables) => {
        const outcome = await tables.decide(decision)
        if (!isEnd(decision) || isStart(decision) || outcome.kind !== 'rejected') return outcome
        const { userId, sessionId } = decision.to.session
        const { rows } = await tables.readUserSessions(userId, [sessionId], 'serial')
        const [row] = rows
        if (row?.session.status !== 'exited') return outcome
        const ifVersion = row.session.version
        const session = { ...decision.to.session, version: ifVersion + 1 }
        return tables.decide({ to: { ...decision.to, session }, ifVersion, slot: { kind: 'keep' } })
      }),
  },
  {
    name: "an ended session does not release the user's slot",
    rule: "the user's slot does not point to the active session",
    plant: () =>
      onDecision((decision, tables) =>
        tables.decide(decision.slot.kind === 'free' ? { ...decision, slot: { kind: 'keep' } } : decision),
      ),
  },
  {
    name: 'a delayed start is applied after a newer session',
    // The start resumes the newer session, and its delayed write is applied once that session has ended.
    rule: 'a start reported that it had no effect, but it created a session',
    plant: () =>
      onDecision((decision, tables, { database }) => {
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
      }),
    plan: {
      sessionSettings: { policy: 'resume', ttlMs: 0 },
      clientsPerUser: 3,
      clientCount: 9,
      database: { ...HEALTHY_DATABASE, decisions: { 'timed out but applied later': 0.3 }, latestMs: 20_000 },
    },
  },
  {
    name: 'writes do not record their operation ID',
    rule: 'a start without an idempotency key returned 200',
    plant: () =>
      onDecision((decision, tables) => {
        const { startedBy: _, endedBy: __, ...to } = decision.to
        return tables.decide({ ...decision, to })
      }),
    plan: {
      sessionSettings: { policy: 'replace', ttlMs: 0 },
      database: { ...HEALTHY_DATABASE, decisions: { 'timed out but applied': 0.3 } },
      requests: {},
      worldFaults: [],
      crashes: [],
    },
  },
  {
    name: "an expired session's end time is the time of detection",
    rule: 'a session did not expire exactly one TTL after its last activity',
    plant: () =>
      onDecision((decision, tables, { runtime }) => {
        const { session } = decision.to
        if (session.status !== 'expired') return tables.decide(decision)
        const noticed = { ...session, exitedAtMs: runtime.wallNowMs() }
        return tables.decide({ ...decision, to: { ...decision.to, session: noticed } })
      }),
  },
  {
    name: 'a replaced session is not ended',
    rule: 'a user has two active sessions',
    plant: () =>
      onDecision((decision, tables) => {
        const { sessionToEnd: _, ...alone } = decision
        return tables.decide(alone)
      }),
  },
]

const MICROSECONDS = 1_000
/** This timestamp is higher than the timestamp of any conditional write. */
const LATE_INSERT_US = 2_000_000_000_000_000

/** Writes only the rows that `keep` selects, and silently drops the others. */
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
  {
    name: 'an acknowledged keep-alive is not written',
    rule: 'a session expired earlier than the `expires_at` in a heartbeat response',
    plant: () => onTables((tables) => writingOnly(tables, (row) => !('seenAtMs' in row))),
  },
  {
    name: 'expiry ignores keep-alives',
    rule: 'a session expired earlier than the `expires_at` in a heartbeat response',
    plant: () => onTables(() => ({ readKeepAlives: async () => new Map() })),
  },
  {
    name: 'a last-moment keep-alive does not block the expiry',
    rule: 'a session expired earlier than the `expires_at` in a heartbeat response',
    plant: () =>
      onTables(() => ({
        markKept: async () => ({ kind: 'applied' }),
      })),
    // Slow statements and skewed clocks make a keep-alive more likely to race with an expiry.
    plan: {
      sessionSettings: { policy: 'resume', ttlMs: 4_000 },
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
  {
    name: 'the repair sweep reads no sessions',
    rule: 'a row in the sessions table does not match its session',
    // Retention uses the same scan.
    plan: { retentionMs: 0 },
    plant: () => onTables(() => ({ readAuthorityPage: async () => ({ rows: [] }) })),
  },
  {
    name: 'ended sessions stay in the active list',
    rule: 'an active session list has missing or extra entries',
    plant: () =>
      onTables((tables) =>
        writingOnly(tables, (row) => !(row.table === 'active_sessions' && 'deleted' in row)),
      ),
  },
  {
    name: 'the sessions table is not updated',
    rule: 'a row in the sessions table does not match its session',
    plant: () =>
      onTables((tables) =>
        writingOnly(
          tables,
          (row) => !(row.table === 'sessions' && 'session' in row && row.session.version > 1),
        ),
      ),
  },
  {
    name: 'derived rows use clock timestamps instead of versions',
    rule: 'a row in the sessions table does not match its session',
    // Only a row from the far future outlasts the repairs.
    plan: { ...RACING_CLIENTS, worldFaults: ['clock jump'], worldFaultEveryMs: 3_000 },
    plant: () =>
      onTables((tables, { runtime }) => ({
        write: (rows, timestampUs) => {
          const isDerived = rows.some((row) => 'session' in row)
          return tables.write(rows, isDerived ? runtime.wallNowMs() * MICROSECONDS : timestampUs)
        },
      })),
  },
  {
    name: 'an unconditional insert overrides conditional writes',
    rule: 'an ended session is active again',
    plant: () =>
      onTables((tables) => ({
        write: (rows, timestampUs) =>
          tables.write(
            rows,
            rows.some(({ table }) => table === 'user_sessions') ? LATE_INSERT_US : timestampUs,
          ),
      })),
  },
  {
    name: 'a stale read is returned without a serial read',
    rule: 'an ended session was reported as active',
    plan: {
      ...RACING_CLIENTS,
      consistency: 'LOCAL_QUORUM',
      database: { ...HEALTHY_DATABASE, lag: { localMs: 10, remoteMs: 6_000 } },
    },
    plant: () =>
      onTables((tables) => ({
        readSlot: (userId) => tables.readSlot(userId, 'plain'),
        readUserSessions: (userId, ids) => tables.readUserSessions(userId, ids, 'plain'),
      })),
  },
]

type Send = (request: OutgoingRequest, client: RegionClient) => Promise<IncomingResponse>

/** Intercepts the batches of start requests that a main server sends. */
function onBatch(sendBatch: Send): Sabotage {
  return {
    client: (client) =>
      withMethods(client, {
        send: (request) =>
          request.url.endsWith(START_BATCH_PATH) ? sendBatch(request, client) : client.send(request),
      }),
  }
}

/**
 * With this many clients, some starts share a batch. The main server discards another user's session, but it relays a
 * rejection, so a swap is visible under the `reject` policy.
 */
const SHARED_BATCHES: Partial<FleetPlan> = {
  ...RACING_CLIENTS,
  sessionSettings: { policy: 'reject', ttlMs: 0 },
  regionCount: 2,
  clientCount: 30,
}

const BATCH_BUGS: readonly PlantedBug[] = [
  {
    name: 'the responses in a batch are swapped',
    rule: 'a rejection refers to a session that the user never had',
    plan: SHARED_BATCHES,
    plant: () =>
      onBatch((request, client) => {
        if (parseStartBatch(Buffer.from(request.body ?? '')).length < 2) return client.send(request)

        const swapFirstTwo = (text: string) =>
          text.replace(/(?<=^\{"start":)[01]\b/gm, (index) => (index === '0' ? '1' : '0'))
        return client.send({ ...request, onChunk: (text) => request.onChunk?.(swapFirstTwo(text)) })
      }),
  },
  {
    name: 'the requests in a batch are swapped',
    rule: 'a rejection refers to a session that the user never had',
    plan: SHARED_BATCHES,
    plant: () =>
      onBatch((request, client) => {
        const lines = (request.body ?? '').split('\n')
        const [first, second] = [lines[1], lines[3]]
        if (first !== undefined && second !== undefined) [lines[1], lines[3]] = [second, first]
        return client.send({ ...request, body: lines.join('\n') })
      }),
  },
  {
    name: 'an interrupted batch counts as rejected',
    rule: 'a start reported that it had no effect, but it created a session',
    plant: () =>
      onBatch(async (request, client) => {
        // The network interrupts too few batches, so every batch loses its responses.
        await client.send({ ...request, onChunk: () => {} }).catch(() => {})
        throw new RegionUnreachableError('the batch was rejected', { stateChanged: 'no' })
      }),
    plan: {
      clientsPerUser: 1,
      clientCount: 18,
      worldFaults: ['data center outage', 'database outage'],
      worldFaultEveryMs: 3_000,
    },
  },
]

/** Bugs in responses, forwarding and clocks. */
const SERVER_BUGS: readonly PlantedBug[] = [
  {
    name: 'a repeated exit returns a new end time',
    rule: 'exited_at changed',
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
    name: 'a retried start creates a second session',
    rule: 'a retry with the same idempotency key returned a different session',
    plan: RACING_CLIENTS,
    plant: () => ({
      store: (store, { runtime }) =>
        withMethods(store, {
          start: async (command, deadline) => {
            const result = await store.start(command, deadline)
            if (result.outcome !== 'repeated') return result
            return store.start({ ...command, sessionId: runtime.newId(), mayRepeat: false }, deadline)
          },
        }),
    }),
  },
  {
    name: 'a repeated start returns 201',
    rule: 'two starts returned 201 for the same session',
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
    name: 'a rejection refers to an earlier session',
    rule: 'a rejection refers to a session that had already ended',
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
    name: 'a forwarded start returns a cached response',
    rule: 'two starts returned 201 for the same session',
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
    name: 'a server trusts its clock after a jump',
    rule: 'a session was reported as expired too early',
    plant: () => ({ runtime: (runtime) => ({ ...runtime, clockUncertaintyMs: () => 0 }) }),
  },
]

/** The fleet simulation must detect every one of these bugs. */
export const PLANTED_BUGS: readonly PlantedBug[] = [
  ...DECISION_BUGS,
  ...RELOCATION_BUGS,
  ...TABLE_BUGS,
  ...SERVER_BUGS,
  ...BATCH_BUGS,
  ...LIVE_BUGS,
  ...SITE_BUGS,
  ...DELETION_BUGS,
  ...CLOCK_BUGS,
  ...PRESENCE_BUGS,
  ...MATCH_BUGS,
  ...LOBBY_BUGS,
  ...LOG_BUGS,
  ...ASYNC_BUGS,
]

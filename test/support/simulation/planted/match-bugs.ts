import { tryParseJson } from '../../../../src/base/exact-json.ts'
import { type Deadline, withDeadline } from '../../../../src/base/runtime-port.ts'
import type { Match } from '../../../../src/backend/matches/match.ts'
import type {
  Entry,
  EntryTable,
  MatchStore,
  MatchTable,
  VersionedRow,
} from '../../../../src/backend/matches/ports.ts'
import { departedUserIds } from '../../../../src/backend/matches/roster.ts'
import type { Ticket } from '../../../../src/backend/matchmaking/ticket.ts'
import { parseReminder } from '../../../../src/backend/matches/reminders/reminders.ts'
import { StoreUnavailableError } from '../../../../src/backend/storage/errors.ts'
import { HEALTHY_DATABASE } from '../fleet/database/faults.ts'
import type { FleetPlan, MatchPlan } from '../fleet/fleet-plan.ts'
import type { Sabotage, SabotagedServer } from '../fleet/fleet-server.ts'
import type { SimHttpServer, SimRequest, SimResponse } from '../world/sim-http.ts'
import { type PlantedBug, withMethods } from './planted-bug.ts'

const HOUR_MS = 3_600_000
export const MATCHES: MatchPlan = {
  allocatorFailureShare: 0.3,
  slowStartShare: 0.2,
  receiverFailureShare: 0.3,
  maxDurationMs: 2 * HOUR_MS,
}
/**
 * This plan has slow statements and unknown outcomes but no outages, so that each run has many matches and many races.
 */
export const RACES: Partial<FleetPlan> = {
  matches: MATCHES,
  consistency: 'LOCAL_QUORUM',
  worldFaults: [],
  requests: { 'lost its response': 0.02, 'reset before the response': 0.06 },
  database: {
    ...HEALTHY_DATABASE,
    decisions: { 'timed out but applied': 0.05, 'timed out and not applied': 0.05 },
    slowShare: 0.03,
    siteLatencyMs: 60,
    lag: { localMs: 200, remoteMs: 2_000 },
  },
}
/** After the shutdown, every reminder is due while the receiver is still down. */
const AFTER_SHUTDOWN: Partial<FleetPlan> = {
  ...RACES,
  matches: { ...MATCHES, receiverFailureShare: 1, shutdown: { atMs: 6_000, forMs: 4 * HOUR_MS } },
}

/** One compare-and-set that a server is about to send. */
interface Write<T> {
  readonly value: T
  readonly isInsert: boolean
  /** Sends the write. Pass `value` to write a different value. */
  readonly send: (value?: T) => Promise<boolean>
  /** Replaces the stored row, whatever its version is. */
  readonly overwrite: () => Promise<boolean>
}

export function matchBug(bug: PlantedBug): PlantedBug {
  return { plan: RACES, ...bug, needsMatches: true }
}

/** Intercepts the writes to a table. `intercept` returns undefined to send a write unchanged. */
export function onWrite<T>(
  only: MatchTable,
  intercept: (write: Write<T>) => Promise<boolean> | undefined,
): Sabotage {
  const wrap = (store: MatchStore): MatchStore['compareAndSet'] => {
    return (table, key, expected, row, deadline) => {
      if (table !== only) return store.compareAndSet(table, key, expected, row, deadline)
      const value: T = JSON.parse(row.data)
      const send = (sent = value) => store.compareAndSet(table, key, expected, withData(row, sent), deadline)
      const overwrite = async () => {
        const { version = 0 } = (await store.read(table, key, 'serial', deadline)) ?? {}
        return store.compareAndSet(table, key, version, { ...row, version: version + 1 }, deadline)
      }
      const write = { value, isInsert: expected === undefined, send, overwrite }
      return intercept(write) ?? send()
    }
  }
  return { matches: (store) => withMethods(store, { compareAndSet: wrap(store) }) }
}

/** Makes the selected writes unconditional. */
function unconditional<T>(table: MatchTable, isSelected: (write: Write<T>) => boolean): Sabotage {
  return onWrite<T>(table, (write) =>
    isSelected(write) ? write.send().then((isApplied) => isApplied || write.overwrite()) : undefined,
  )
}

/** Changes the entries that are written to a table. If `change` returns undefined, the write is skipped. */
export function onEntry(
  only: EntryTable,
  change: (entry: Entry, server: SabotagedServer) => Entry | undefined,
): Sabotage {
  return {
    matches: (store, server) =>
      withMethods(store, {
        async putEntry(table, partition, entry, deadline) {
          const changed = table === only ? change(entry, server) : entry
          if (changed) await store.putEntry(table, partition, changed, deadline)
        },
      }),
  }
}

function dropReminders(isDropped: (dueInMs: number, matchId: string) => boolean): Sabotage {
  return onEntry('match_reminders', (entry, { runtime }) => {
    const { dueAtMs, matchId } = parseReminder(entry.key)
    return isDropped(dueAtMs - runtime.wallNowMs(), matchId) ? undefined : entry
  })
}

/** Intercepts the requests whose method and path match `route`. */
export function onRequest(
  route: RegExp,
  intercept: (request: SimRequest, http: SimHttpServer, server: SabotagedServer) => Promise<SimResponse>,
): Sabotage {
  return {
    http: (http, server) => ({
      handle: (request) =>
        route.test(`${request.method} ${request.target}`)
          ? intercept(request, http, server)
          : http.handle(request),
    }),
  }
}

/**
 * Makes the server accept a token from any epoch. The request's token is replaced with the token for the match's latest
 * epoch.
 */
function unfenced(route: RegExp): Sabotage {
  const tokens = new Map<string, string>()
  return {
    allocator: (allocator) => ({
      allocate(url, request, deadline) {
        tokens.set(request.match_id, request.server_token)
        return allocator.allocate(url, request, deadline)
      },
    }),
    ...onRequest(route, (request, http) => {
      const token = tokens.get(pathId(request))
      const headers = { ...request.headers, ...(token && { authorization: `Bearer ${token}` }) }
      return http.handle({ ...request, headers })
    }),
  }
}

/** Creates the player's next ticket without checking the current one. */
async function requeue(store: MatchStore, userId: string, deadline: Deadline): Promise<void> {
  const row = await store.read('tickets', userId, 'serial', deadline)
  if (!row) return
  const { matchId: _, ...ticket }: Ticket = JSON.parse(row.data)
  const data = JSON.stringify({ ...ticket, number: ticket.number + 1 })
  await store.compareAndSet('tickets', userId, row.version, { version: row.version + 1, data }, deadline)
}

/** Returns the user ID or match ID in the request's path. */
function pathId({ target }: SimRequest): string {
  return target.split('/')[3] ?? ''
}

function withData(row: VersionedRow, value: unknown): VersionedRow {
  return { ...row, data: JSON.stringify(value) }
}

export function withFields(request: SimRequest, fields: object): SimRequest {
  return { ...request, body: JSON.stringify({ ...JSON.parse(String(request.body)), ...fields }) }
}

const isClaim = ({ value }: Write<Ticket>) => value.matchId !== undefined && !value.closed
/**
 * Detects a write that voids a claim during a poll, a cancellation or an erasure. The matcher also writes void rows,
 * but the matcher's rows have members.
 */
const voidsClaim = ({ value }: Write<Match>) => value.status === 'void' && value.members.length === 0
const hasDeparture = ({ members }: Match) => members.some(({ departure }) => departure)
export const failWrite = () => Promise.reject(new StoreUnavailableError('the write was skipped'))
const PUT_STATE = /^PUT .*\/state$/
const POST_END = /^POST .*\/end$/
const PUT_TICKET = /^PUT .*\/ticket$/

const TICKET_BUGS: readonly PlantedBug[] = [
  {
    name: 'a claim ignores the ticket version',
    rule: 'a ticket has two outcomes',
    plant: () => unconditional('tickets', isClaim),
  },
  {
    name: 'a claim with an unknown outcome counts as applied',
    rule: 'a matched ticket is waiting again',
    plant: () =>
      onWrite<Ticket>('tickets', (write) => (isClaim(write) ? write.send().catch(() => true) : undefined)),
  },
  {
    name: 'the matcher overwrites a void match',
    rule: 'a ticket has two outcomes',
    plant: () =>
      unconditional<Match>('matches', ({ value, isInsert }) => isInsert && value.status !== 'void'),
  },
  {
    name: 'a missing match counts as void',
    rule: 'a ticket has two outcomes',
    plant: () =>
      onWrite<Match>('matches', (write) => (voidsClaim(write) ? Promise.resolve(true) : undefined)),
  },
  {
    name: 'a cancel does not void a placing match',
    rule: 'a ticket has two outcomes',
    plant: () =>
      onWrite<Match>('matches', ({ value, isInsert }) =>
        !isInsert && value.status === 'void' && hasDeparture(value) ? Promise.resolve(true) : undefined,
      ),
  },
  {
    name: 'an abandoned claim is never voided',
    rule: 'a player is stuck after the faults ended',
    plant: () => onWrite<Match>('matches', (write) => (voidsClaim(write) ? failWrite() : undefined)),
  },
  {
    name: 'ticket numbers are ignored',
    rule: 'a request changed the wrong ticket',
    plant: () =>
      onRequest(PUT_TICKET, (request, http) => http.handle(withFields(request, { number: undefined }))),
  },
  {
    name: 'a new ticket replaces the ticket of a running match',
    rule: 'a player is in two matches',
    plant: () => {
      const stores = new Map<string, MatchStore>()
      return {
        matches(store, { name }) {
          stores.set(name, store)
          return store
        },
        ...onRequest(PUT_TICKET, async (request, http, { name, runtime }) => {
          const response = await http.handle(request)
          const { code, ticket } = Object(tryParseJson(response.body))
          const store = stores.get(name)
          if (store && code === 'ticket_open' && ticket.match)
            await withDeadline(runtime, 1_000, (deadline) => requeue(store, pathId(request), deadline)).catch(
              () => {},
            )
          return response
        }),
      }
    },
  },
  {
    name: 'a party is split across teams',
    rule: 'a party was split',
    plant: () =>
      onWrite<Match>('matches', ({ value, isInsert, send }) => {
        const members = value.members.map((member, index) => ({ ...member, team: index % 2 }))
        return isInsert ? send({ ...value, members }) : undefined
      }),
  },
]

const EPOCH_BUGS: readonly PlantedBug[] = [
  {
    name: 'a failed allocation is retried in the same epoch',
    rule: 'the allocator received an epoch twice',
    plant: () => ({
      allocator: (allocator) => ({
        allocate: (...args) => allocator.allocate(...args).catch(() => allocator.allocate(...args)),
      }),
    }),
  },
  {
    name: 'a late allocator response overwrites the match',
    rule: 'a ticket has two outcomes',
    plant: () =>
      unconditional<Match>(
        'matches',
        ({ value }) =>
          value.status === 'running' &&
          value.hosting !== undefined &&
          value.stateVersion === 0 &&
          !hasDeparture(value),
      ),
  },
  {
    name: 'a new epoch gets the state from before the fence',
    rule: 'a new epoch missed an acknowledged save',
    plant: () => {
      const reads = new Map<string, Match[]>()
      return {
        matches: (store, { name }) =>
          withMethods(store, {
            async read(table, key, ...args) {
              const row = await store.read(table, key, ...args)
              if (row && table === 'matches')
                reads.set(`${name} ${key}`, [...(reads.get(`${name} ${key}`) ?? []), JSON.parse(row.data)])
              return row
            },
          }),
        allocator: (allocator, { name }) => ({
          allocate(url, request, deadline) {
            // The most recent read belongs to the write that fenced the old epoch. Use the previous read instead, because
            // it may have missed a save.
            const before = reads.get(`${name} ${request.match_id}`)?.at(-2)
            const state: unknown = before ? JSON.parse(before.stateJson) : request.state
            return allocator.allocate(url, { ...request, state }, deadline)
          },
        }),
      }
    },
  },
  {
    name: 'an old epoch can save',
    rule: 'a new epoch missed an acknowledged save',
    plant: () => unfenced(PUT_STATE),
  },
  {
    name: 'an old epoch can end the match',
    rule: 'an old epoch ended a match',
    plant: () => unfenced(POST_END),
  },
  {
    name: 'a late save overwrites a newer state',
    rule: 'an acknowledged update was lost',
    plant() {
      const lastSaves = new Map<string, { update_id: string }>()
      return onRequest(PUT_STATE, async (request, http) => {
        const response = await http.handle(request)
        const { state_version: current } = Object(tryParseJson(response.body))
        const token = request.headers['authorization']
        if (token === undefined || response.status !== 200) return response

        // A copy of the game server's previous save arrives now, and its version is not checked.
        const late = lastSaves.get(token)
        const save = JSON.parse(String(request.body))
        lastSaves.set(token, save)
        if (late && late.update_id !== save.update_id)
          await http.handle(withFields(request, { ...late, state_version: current }))
        return response
      })
    },
  },
  {
    name: 'a match that loses its game server requeues its tickets',
    rule: 'a ticket has two outcomes',
    plant: () =>
      onWrite<Match>('matches', ({ value, send }) => {
        if (value.status !== 'ended') return undefined
        const { startedAtMs: _startedAtMs, endReason, ...match } = value
        return endReason === 'server_lost'
          ? send({ ...match, status: 'void', rejection: undefined })
          : undefined
      }),
    plan: { ...RACES, matches: { ...MATCHES, allocatorFailureShare: 0.8 } },
  },
  {
    name: 'an abandoned epoch is never replaced',
    rule: 'a player is stuck after the faults ended',
    plant: () => {
      const failed = new Set<string>()
      const steps = new Map<string, string>()
      return {
        allocator: (allocator) => ({
          allocate: (url, request, deadline) =>
            allocator.allocate(url, request, deadline).catch((error: unknown) => {
              failed.add(`${request.match_id} ${request.epoch}`)
              throw error
            }),
        }),
        ...onWrite<Match>('matches', ({ value: match }) => {
          const { matchId, hosting } = match
          const epochs = hosting?.epochs ?? []
          if (match.status === 'placing') steps.set(matchId, match.wait.step)
          // The time limit would otherwise end the abandoned epoch's match.
          const isLost = match.status === 'ended' && match.endReason === 'server_lost'
          const ended = match.status === 'placing' ? epochs.at(-2) : isLost ? epochs.at(-1) : undefined
          const isAbandoned =
            ended?.isAllocated === false &&
            steps.get(matchId) === 'calling' &&
            !failed.has(`${matchId} ${ended.number}`)
          return isAbandoned ? failWrite() : undefined
        }),
      }
    },
  },
  {
    name: 'a game server gets the wrong join tokens',
    rule: 'a game server rejected a join token',
    plant: () => ({
      allocator: (allocator) => ({
        allocate(url, request, deadline) {
          const teams = request.teams.map((team) =>
            team.map((member) => ({ ...member, join_token: 'shared' })),
          )
          return allocator.allocate(url, { ...request, teams }, deadline)
        },
      }),
    }),
  },
  {
    name: 'the allocator gets the wrong region',
    rule: 'a match did not start in the best available region',
    plant: () => ({
      allocator: (allocator) => ({
        allocate: (url, request, deadline) =>
          allocator.allocate(
            url,
            { ...request, region: request.region === 'region0' ? 'region1' : 'region0' },
            deadline,
          ),
      }),
    }),
  },
]

const HOSTING_BUGS: readonly PlantedBug[] = [
  {
    name: 'reports ignore heartbeats',
    rule: 'a report replaced a live game server',
    plant: () => onEntry('match_heartbeats', () => undefined),
  },
  {
    name: 'a lack of capacity counts as a failed allocation',
    rule: 'a match stopped waiting for a game server too early',
    plant: () => ({
      allocator: (allocator) => ({
        async allocate(...args) {
          const allocation = await allocator.allocate(...args)
          if (allocation.kind === 'no_capacity') throw new Error('the response has status 429')
          return allocation
        },
      }),
    }),
    plan: { ...RACES, matches: { ...MATCHES, shortage: { atMs: 6_000, forMs: HOUR_MS, share: 1 } } },
  },
  {
    name: 'a result is acknowledged although the match ended without it',
    rule: 'an acknowledged result was dropped',
    plant: () =>
      onRequest(POST_END, async (request, http) => {
        const response = await http.handle(request)
        return response.status === 409 ? { ...response, status: 204, body: '' } : response
      }),
  },
]

const WEBHOOK_BUGS: readonly PlantedBug[] = [
  {
    name: 'a match ends without a reminder',
    rule: 'a result was delivered late',
    plant: () => dropReminders((dueInMs) => dueInMs < 10_000),
  },
  {
    name: 'a match starts without a reminder for its expiry',
    rule: 'a result was never delivered',
    plant: () => dropReminders((dueInMs) => dueInMs > HOUR_MS),
    plan: AFTER_SHUTDOWN,
  },
  {
    name: 'the sweep passes a failed delivery without a new reminder',
    rule: 'a result was never delivered',
    plant: () => {
      const failed = new Set<string>()
      return {
        webhooks: (webhooks) => ({
          send: (url, id, ...args) =>
            webhooks.send(url, id, ...args).catch((error: unknown) => {
              failed.add(id.replace(/_.*/, ''))
              throw error
            }),
        }),
        ...dropReminders((_dueInMs, matchId) => failed.has(matchId)),
      }
    },
    plan: AFTER_SHUTDOWN,
  },
  {
    name: 'a repeated webhook has a new end time',
    rule: 'two webhooks of a match differ',
    plant: () => ({
      webhooks: (webhooks, { runtime }) => ({
        send(url, id, body, deadline) {
          const event = JSON.parse(body)
          const data = { ...event.data, ended_at: new Date(runtime.wallNowMs()).toISOString() }
          return webhooks.send(url, id, JSON.stringify({ ...event, data }), deadline)
        },
      }),
    }),
  },
]

const UPDATE_BUGS: readonly PlantedBug[] = [
  // Without `update_id`, a retry conflicts with its own first attempt, so the client calls the update function again.
  {
    name: 'an update with an unknown outcome runs again',
    rule: 'an update was applied twice',
    plant: () =>
      onRequest(PUT_STATE, (request, http) =>
        http.handle(
          request.headers['authorization'] ? request : withFields(request, { update_id: undefined }),
        ),
      ),
  },
  {
    name: 'the match status is checked before the update ID',
    rule: 'a rejected update was applied',
    plant: () =>
      onRequest(PUT_STATE, async (request, http) => {
        const response = await http.handle(request)
        const { status, epoch } = Object(tryParseJson(response.body))
        const code = epoch === undefined ? 'match_ended' : 'superseded'
        return status === 'ended' ? { ...response, status: 409, body: JSON.stringify({ code }) } : response
      }),
  },
  {
    name: 'a leave is acknowledged although its write conflicted',
    rule: 'an acknowledged leave was lost',
    plant: () => {
      const leavers = new Set<string>()
      return onWrite<Match>('matches', ({ value, send }) => {
        const key = `${value.matchId} ${departedUserIds(value).join()}`
        if (!hasDeparture(value) || leavers.has(key)) return undefined
        leavers.add(key)
        return send().then(() => true)
      })
    },
  },
]

/** Bugs in tickets, claims, epochs, heartbeats, webhooks and match state. */
export const MATCH_BUGS: readonly PlantedBug[] = [
  ...TICKET_BUGS,
  ...EPOCH_BUGS,
  ...HOSTING_BUGS,
  ...WEBHOOK_BUGS,
  ...UPDATE_BUGS,
].map(matchBug)

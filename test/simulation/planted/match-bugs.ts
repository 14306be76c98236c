import { tryParseJson } from '../../../src/base/exact-json.ts'
import { type Deadline, withDeadline } from '../../../src/base/runtime-port.ts'
import { currentEpoch, type Match } from '../../../src/backend/matches/match.ts'
import type { MatchStore, MatchTable, VersionedRow } from '../../../src/backend/matches/ports.ts'
import type { Ticket } from '../../../src/backend/matches/ticket.ts'
import { StoreUnavailableError } from '../../../src/backend/sessions/errors.ts'
import { HEALTHY_DATABASE } from '../fleet/database/faults.ts'
import type { FleetPlan, MatchPlan } from '../fleet/fleet-plan.ts'
import type { Sabotage, SabotagedServer } from '../fleet/fleet-server.ts'
import type { SimHttpServer, SimRequest, SimResponse } from '../world/sim-http.ts'
import { type PlantedBug, withMethods } from './planted-bug.ts'

const DAY_MS = 24 * 3_600_000
const MATCHES: MatchPlan = { allocatorFailureShare: 0.3, maxDurationMs: DAY_MS }
/**
 * This plan has slow statements and unknown outcomes but no outages, so that each run has many matches and many races.
 */
const RACES: Partial<FleetPlan> = {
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

/** One compare-and-set that a server is about to send. */
interface Write<T> {
  readonly value: T
  readonly isInsert: boolean
  /** Sends the write. Pass `value` to write a different value. */
  readonly send: (value?: T) => Promise<boolean>
  /** Replaces the stored row, whatever its version is. */
  readonly overwrite: () => Promise<boolean>
}

function matchBug(name: string, plant: () => Sabotage, plan = RACES): PlantedBug {
  return { name, plant, plan, needsMatches: true }
}

/** Intercepts the writes to a table. `intercept` returns undefined to send a write unchanged. */
function onWrite<T>(
  only: MatchTable,
  intercept: (write: Write<T>) => Promise<boolean> | undefined,
): Sabotage {
  const wrap = (store: MatchStore): MatchStore['compareAndSet'] => {
    return (table, key, expected, row, deadline) => {
      const value: T = JSON.parse(row.data)
      const send = (sent = value) => store.compareAndSet(table, key, expected, withData(row, sent), deadline)
      const overwrite = async () => {
        const { version = 0 } = (await store.read(table, key, 'serial', deadline)) ?? {}
        return store.compareAndSet(table, key, version, { ...row, version: version + 1 }, deadline)
      }
      const write = { value, isInsert: expected === undefined, send, overwrite }
      return (table === only ? intercept(write) : undefined) ?? send()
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

/** Intercepts the requests whose method and path match `route`. */
function onRequest(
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

function withFields(request: SimRequest, fields: object): SimRequest {
  return { ...request, body: JSON.stringify({ ...JSON.parse(String(request.body)), ...fields }) }
}

const isClaim = ({ value }: Write<Ticket>) => value.matchId !== undefined && !value.closed
/**
 * Detects a write that voids a claim during a poll, a cancellation or an erasure. The matcher also writes void rows,
 * but the matcher's rows have teams.
 */
const voidsClaim = ({ value }: Write<Match>) => value.status === 'void' && value.teams.length === 0
const failWrite = () => Promise.reject(new StoreUnavailableError('the write was skipped'))
const PUT_STATE = /^PUT .*\/state$/
const PUT_TICKET = /^PUT .*\/ticket$/

const TICKET_BUGS = [
  matchBug('a claim ignores the ticket version', () => unconditional('tickets', isClaim)),
  matchBug('a claim with an unknown outcome counts as applied', () =>
    onWrite<Ticket>('tickets', (write) => (isClaim(write) ? write.send().catch(() => true) : undefined)),
  ),
  matchBug('the matcher overwrites a void match', () =>
    unconditional<Match>('matches', ({ value, isInsert }) => isInsert && value.status !== 'void'),
  ),
  matchBug('a missing match counts as void', () =>
    onWrite<Match>('matches', (write) => (voidsClaim(write) ? Promise.resolve(true) : undefined)),
  ),
  matchBug('a cancel does not void a placing match', () =>
    onWrite<Match>('matches', ({ value, isInsert }) =>
      !isInsert && value.status === 'void' && currentEpoch(value) < 3 ? Promise.resolve(true) : undefined,
    ),
  ),
  matchBug('an abandoned claim is never voided', () =>
    onWrite<Match>('matches', (write) => (voidsClaim(write) ? failWrite() : undefined)),
  ),
  matchBug('ticket numbers are ignored', () =>
    onRequest(PUT_TICKET, (request, http) => http.handle(withFields(request, { number: undefined }))),
  ),
  matchBug('a new ticket replaces the ticket of a running match', () => {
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
  }),
  matchBug(
    'an expired match is voided like an abandoned claim',
    () => ({
      // This bug makes every ticket look recent, so a missing match row always looks like an undecided claim.
      matches: (store, { runtime }) =>
        withMethods(store, {
          async read(table, ...args) {
            const row = await store.read(table, ...args)
            if (!row || table !== 'tickets') return row
            const ticket: Ticket = JSON.parse(row.data)
            return withData(row, {
              ...ticket,
              createdAtMs: Math.max(ticket.createdAtMs, runtime.wallNowMs() - DAY_MS),
            })
          },
        }),
    }),
    { ...RACES, matches: { ...MATCHES, shutdown: { atMs: 8_000, forMs: 8 * DAY_MS } } },
  ),
  matchBug('a party is split across teams', () =>
    onWrite<Match>('matches', ({ value, isInsert, send }) => {
      const members = value.teams.flat()
      const teams = value.teams.map((_team, team) => members.filter((_member, index) => index % 2 === team))
      return isInsert ? send({ ...value, teams }) : undefined
    }),
  ),
]

const EPOCH_BUGS = [
  matchBug('a failed allocation is retried in the same epoch', () => ({
    allocator: (allocator) => ({
      allocate: (...args) => allocator.allocate(...args).catch(() => allocator.allocate(...args)),
    }),
  })),
  matchBug('a late allocator response overwrites the match', () =>
    unconditional<Match>(
      'matches',
      ({ value }) =>
        value.status === 'running' &&
        value.hosting !== undefined &&
        value.stateVersion === 0 &&
        value.left.length === 0,
    ),
  ),
  matchBug('a new epoch gets the state from before the fence', () => {
    const reads = new Map<string, Match[]>()
    return {
      matches: (store, { name }) =>
        withMethods(store, {
          async read(table, key, ...args) {
            const row = await store.read(table, key, ...args)
            if (row)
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
  }),
  matchBug('an old epoch can save', () => unfenced(PUT_STATE)),
  matchBug('an old epoch can end the match', () => unfenced(/^POST .*\/end$/)),
  matchBug('a late save overwrites a newer state', () =>
    onRequest(PUT_STATE, async (request, http) => {
      if (!request.headers['authorization']) return http.handle(request)
      const { body } = await http.handle({
        ...request,
        method: 'GET',
        target: request.target.replace('/state', ''),
        body: undefined,
      })
      const { state_version: current } = Object(tryParseJson(body))
      return http.handle(current === undefined ? request : withFields(request, { state_version: current }))
    }),
  ),
  matchBug(
    'a match that loses its game server requeues its tickets',
    () =>
      onWrite<Match>('matches', ({ value, send }) => {
        const { startedAtMs: _startedAtMs, endReason, ...match } = value
        return endReason === 'server_lost' ? send({ ...match, status: 'void' }) : undefined
      }),
    { ...RACES, matches: { ...MATCHES, allocatorFailureShare: 0.8 } },
  ),
  matchBug('an abandoned epoch is never replaced', () => {
    const failed = new Set<string>()
    return {
      allocator: (allocator) => ({
        allocate: (url, request, deadline) =>
          allocator.allocate(url, request, deadline).catch((error: unknown) => {
            failed.add(`${request.match_id} ${request.epoch}`)
            throw error
          }),
      }),
      ...onWrite<Match>('matches', ({ value: { matchId, status, hosting } }) => {
        const { epochs = [] } = hosting ?? {}
        const isRetry = status === 'placing' && epochs.at(-2)?.isAllocated === false
        return isRetry && !failed.has(`${matchId} ${epochs.length - 1}`) ? failWrite() : undefined
      }),
    }
  }),
  matchBug('one report counts as a majority', () => {
    const members = new Map<string, string[]>()
    return {
      allocator: (allocator) => ({
        allocate(url, request, deadline) {
          members.set(
            request.match_id,
            request.teams.flat().map((member) => member.user_id),
          )
          return allocator.allocate(url, request, deadline)
        },
      }),
      matches: (store) => withMethods(store, { listReports: async (matchId) => members.get(matchId) ?? [] }),
    }
  }),
  matchBug('a game server gets the wrong join tokens', () => ({
    allocator: (allocator) => ({
      allocate(url, request, deadline) {
        const teams = request.teams.map((team) => team.map((member) => ({ ...member, join_token: 'shared' })))
        return allocator.allocate(url, { ...request, teams }, deadline)
      },
    }),
  })),
  matchBug('the allocator gets the wrong region', () => ({
    allocator: (allocator) => ({
      allocate: (url, request, deadline) =>
        allocator.allocate(
          url,
          { ...request, region: request.region === 'region0' ? 'region1' : 'region0' },
          deadline,
        ),
    }),
  })),
]

const UPDATE_BUGS = [
  // Without `update_id`, a retry conflicts with its own first attempt, so the client calls the update function again.
  matchBug('an update with an unknown outcome runs again', () =>
    onRequest(PUT_STATE, (request, http) =>
      http.handle(request.headers['authorization'] ? request : withFields(request, { update_id: undefined })),
    ),
  ),
  matchBug('the match status is checked before the update ID', () =>
    onRequest(PUT_STATE, async (request, http) => {
      const response = await http.handle(request)
      const { status, epoch } = Object(tryParseJson(response.body))
      const code = epoch === undefined ? 'match_ended' : 'superseded'
      return status === 'ended' ? { ...response, status: 409, body: JSON.stringify({ code }) } : response
    }),
  ),
  matchBug('a leave is acknowledged although its write conflicted', () => {
    const leavers = new Set<string>()
    return onWrite<Match>('matches', ({ value, send }) => {
      const key = `${value.matchId} ${value.left.join()}`
      if (value.left.length === 0 || leavers.has(key)) return undefined
      leavers.add(key)
      return send().then(() => true)
    })
  }),
]

/** Bugs in tickets, claims, epochs and match state. */
export const MATCH_BUGS: readonly PlantedBug[] = [...TICKET_BUGS, ...EPOCH_BUGS, ...UPDATE_BUGS]

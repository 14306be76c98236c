import { tryParseJson } from '#src/base/exact-json.ts'
import { type Deadline, withDeadline } from '#src/base/runtime-port.ts'
import type { Match } from '#src/backend/matches/match.ts'
import type { MatchStore, MatchTable, VersionedRow } from '#src/backend/matches/ports.ts'
import type { Ticket } from '#src/backend/matchmaking/ticket.ts'
import { MIN_AHEAD_MS, parseReminder } from '#src/backend/matches/reminders/reminders.ts'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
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

function assignTeams(chooseTeam: (seat: number) => number): Sabotage {
  return onWrite<Match>('matches', ({ value, isInsert, send }) => {
    const members = value.members.map((member, seat) => ({ ...member, team: chooseTeam(seat) }))
    return isInsert ? send({ ...value, members }) : undefined
  })
}

function dropReminders(isDropped: (dueInMs: number) => boolean): Sabotage {
  return {
    matches: (store, { runtime }) =>
      withMethods(store, {
        async putEntry(table, partition, entry, deadline) {
          if (
            table === 'match_reminders' &&
            isDropped(parseReminder(entry.key).dueAtMs - runtime.wallNowMs())
          )
            return
          await store.putEntry(table, partition, entry, deadline)
        },
      }),
  }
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
const PUT_STATE = /^PUT .*\/state$/
const POST_END = /^POST .*\/end$/
const PUT_TICKET = /^PUT .*\/ticket$/

const TICKET_BUGS: readonly PlantedBug[] = [
  {
    name: 'a claim ignores the ticket version',
    rule: 'a ticket has two outcomes',
    runsInCi: true,
    plant: () =>
      onWrite<Ticket>('tickets', (write) =>
        isClaim(write) ? write.send().then((isApplied) => isApplied || write.overwrite()) : undefined,
      ),
  },
  {
    name: 'a claim with an unknown outcome counts as applied',
    rule: 'a matched ticket is waiting again',
    plan: { ...RACES, database: { ...HEALTHY_DATABASE, decisions: { 'timed out and not applied': 0.3 } } },
    plant: () =>
      onWrite<Ticket>('tickets', (write) => (isClaim(write) ? write.send().catch(() => true) : undefined)),
  },
  {
    name: 'an abandoned claim is never voided',
    rule: 'a player is stuck after the faults ended',
    plant: () =>
      onWrite<Match>('matches', (write) =>
        voidsClaim(write) ? Promise.reject(new StoreUnavailableError('the write was skipped')) : undefined,
      ),
  },
  {
    name: 'a response has the wrong ticket number',
    rule: 'a request changed the wrong ticket',
    runsInCi: true,
    plant: () =>
      onRequest(PUT_TICKET, async (request, http) => {
        const response = await http.handle(request)
        return { ...response, body: response.body.replace('"number":1', '"number":2') }
      }),
  },
  {
    name: 'an erasure is acknowledged but not carried out',
    rule: 'an erasure did not delete a ticket',
    runsInCi: true,
    plan: { ...RACES, erasureIntervalMs: 1_000 },
    plant: () => onRequest(/^DELETE \/api\/users\//, async () => ({ status: 204, headers: {}, body: '' })),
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
    plant: () => assignTeams((seat) => seat % 2),
  },
  {
    name: 'every player joins the first team',
    rule: 'a match has more members than seats',
    runsInCi: true,
    plant: () => assignTeams(() => 0),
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
    name: 'a game server gets the wrong join tokens',
    rule: 'a game server rejected a join token',
    runsInCi: true,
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
    runsInCi: true,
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
    name: "a player's report counts as an operator's",
    rule: 'a report replaced a live game server',
    runsInCi: true,
    plant: () => ({
      app: (deps) => ({
        ...deps,
        matches: withMethods(deps.matches, {
          reportUnreachable: (matchId, _reporter, ...rest) =>
            deps.matches.reportUnreachable(matchId, { kind: 'operator' }, ...rest),
        }),
      }),
    }),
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

/** Overrides fields in the data of every webhook. */
function changeWebhooks(createFields: (server: SabotagedServer) => object): Sabotage {
  return {
    webhooks: (webhooks, server) => ({
      send(url, id, body, deadline) {
        const event = JSON.parse(body)
        const data = { ...event.data, ...createFields(server) }
        return webhooks.send(url, id, JSON.stringify({ ...event, data }), deadline)
      },
    }),
  }
}

const WEBHOOK_BUGS: readonly PlantedBug[] = [
  {
    name: 'a match ends without a reminder',
    rule: 'a result was delivered late',
    plant: () => dropReminders((dueInMs) => dueInMs <= MIN_AHEAD_MS),
  },
  {
    name: 'a match starts without a reminder for its expiry',
    rule: 'a result was never delivered',
    plant: () => dropReminders((dueInMs) => dueInMs > HOUR_MS),
    plan: AFTER_SHUTDOWN,
  },
  {
    name: 'a webhook has the wrong result',
    rule: 'a webhook does not have the stored result',
    runsInCi: true,
    plant: () => changeWebhooks(() => ({ result: 'forged' })),
  },
  {
    name: 'a repeated webhook has a new end time',
    rule: 'two webhooks of a match differ',
    plan: { ...RACES, matches: { ...MATCHES, receiverFailureShare: 1 } },
    plant: () => changeWebhooks(({ runtime }) => ({ ended_at: new Date(runtime.wallNowMs()).toISOString() })),
  },
]

const UPDATE_BUGS: readonly PlantedBug[] = [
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
    name: 'an acknowledged leave is not written',
    rule: 'an acknowledged leave was lost',
    plant: () =>
      onWrite<Match>('matches', ({ value }) =>
        value.status === 'running' && hasDeparture(value) ? Promise.resolve(true) : undefined,
      ),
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

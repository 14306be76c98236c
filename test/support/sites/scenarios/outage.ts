// Takes one site down under load, restores it, and records what the players and the servers observed.
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from '../../eventually.ts'
import { type Site, SITES } from '../addresses.ts'
import { type Api, type ApiResponse, createApi } from '../api.ts'
import type { Resident, Visit } from '../player-process.ts'
import { Players } from '../players.ts'
import type { Rig } from '../rig.ts'
import { mapConcurrently } from './play.ts'
import type { ResultReceiver } from './undelivered-results.ts'
import { queueTickets, type TicketOutcome } from './waiting-tickets.ts'

const RESIDENTS_PER_SITE = 4
const LOAD_BEFORE_MS = 3_000
const LOAD_DURING_MS = 8_000
/** How many starts, exits and racing users the lost site handles in its last moments. */
const LAST_MOMENT_USERS = 8

export interface Scenario {
  readonly fault: 'kill' | 'cutOff' | 'freeze'
  readonly lost: Site
  /** The remaining site that is nearest to the lost one. */
  readonly nearest: Site
}

interface Acknowledged {
  readonly sessionId: string
  /** Undefined if an exit was sent but not acknowledged. */
  readonly status: Visit['status']
}

export interface Outage {
  readonly lostAtMs: number
  readonly residents: readonly (Resident & { readonly site: Site })[]
  readonly visits: readonly Visit[]
  /** Every acknowledged session, as each surviving site returned it during the outage. */
  readonly lookups: readonly (Acknowledged & { readonly site: Site; readonly found: string })[]
  /** The response to a start at a server that was restarted during the outage. */
  readonly startAtNewServer: ApiResponse
  /** What the lost site returned, during and after the outage, for its sessions that were exited elsewhere. */
  readonly exitedElsewhere: { readonly during: readonly string[]; readonly after: readonly string[] }
  /** For each user who started at all sites at once, the session ID from each site. */
  readonly races: readonly (readonly string[])[]
  readonly tickets: TicketOutcome
  /** The matches that ended at the lost site, and whose results never arrived. */
  readonly undelivered: readonly string[] | undefined
}

export async function runOutage(
  rig: Rig,
  { fault, lost, nearest }: Scenario,
  receiver?: ResultReceiver,
): Promise<Outage> {
  await using stack = new AsyncDisposableStack()
  const api = (site: Site) => createApi(rig.url(site))
  const survivors = SITES.filter((site) => site !== lost)
  const groups = await Promise.all(SITES.map(async (site) => stack.use(await Players.start(rig, site))))
  await Promise.all(
    groups.map((players) =>
      players.call('join', RESIDENTS_PER_SITE, players.site, ...(players.site === lost ? [nearest] : [])),
    ),
  )
  await Promise.all(groups.map((players) => players.call('startLoad')))
  const [toExit, toExitElsewhere, queued] = await Promise.all([
    startSessions(api(lost)),
    startSessions(api(lost)),
    queueTickets(rig, lost, nearest).then((tickets) => stack.use(tickets)),
    receiver?.endMatchesAt(rig.url(lost)),
    sleep(LOAD_BEFORE_MS),
  ])

  // The site is lost right after these acknowledgments, while its commits are still on their way to the other sites.
  const [started] = await Promise.all([
    startSessions(api(lost)),
    exitSessions(api(lost), toExit),
    queued.beforeLoss(),
  ])
  const racers = newUserIds()
  const raceAt = (site: Site) =>
    Promise.all(racers.map((userId) => withRetries(() => api(site).start(userId))))
  const racing = Promise.all(SITES.map(raceAt))
  racing.catch(() => {})
  const lostAtMs = Date.now()
  await rig[fault](lost)

  const matching = queued.afterLoss()
  const delivering = receiver?.recover()
  await sleep(LOAD_DURING_MS)
  const readResidents = async () =>
    (
      await Promise.all(
        groups.map(async (players) =>
          (await players.call('residents')).map((resident) => ({ ...resident, site: players.site })),
        ),
      )
    ).flat()
  // After a timeout, the tests report which players are stuck.
  await eventually('every player has recovered', async () =>
    (await readResidents()).every(
      ({ region, scores, ended }) => ended || (region !== lost && recoveryMs(scores, lostAtMs) < Infinity),
    ),
  ).catch(() => {})
  const residents = await readResidents()
  const visits = (await Promise.all(groups.map((players) => players.call('stopLoad')))).flat()

  const matchedAfterMs = await matching
  await rig.startServer(nearest)
  const startAtNewServer = await withRetries(() => api(nearest).start(randomUUID()))

  await exitSessions(api(nearest), toExitElsewhere)
  // Only a site that is cut off can respond during the outage.
  const during =
    fault === 'cutOff'
      ? Promise.all(toExitElsewhere.map(async (id) => outcome(await api(lost).lookup(id))))
      : []
  const acknowledged: Acknowledged[] = [
    ...[...started, ...residents.map(({ sessionId }) => sessionId)].map((sessionId) => ({
      sessionId,
      status: 'active' as const,
    })),
    ...[...toExit, ...toExitElsewhere].map((sessionId) => ({ sessionId, status: 'exited' as const })),
    ...visits.flatMap(({ sessionId, status }) => (sessionId ? [{ sessionId, status }] : [])),
  ]
  const lookups = await mapConcurrently(
    survivors.flatMap((site) => acknowledged.map((session) => ({ ...session, site }))),
    async (lookup) => ({
      ...lookup,
      found: outcome(await withRetries(() => api(lookup.site).lookup(lookup.sessionId))),
    }),
  )
  const exitedElsewhere = { during: await during, after: [] as string[] }

  const undelivered = await delivering

  // These lookups are retried throughout the recovery, so they get the site's very first responses.
  const lookUpAfter = () =>
    Promise.all(toExitElsewhere.map(async (id) => outcome(await withRetries(() => api(lost).lookup(id)))))
  ;[, exitedElsewhere.after] = await Promise.all([rig.heal(), lookUpAfter()])
  const responses = await racing
  const races = racers.map((_, index) => responses.map((atSite) => atSite[index]?.body.session_id ?? 'none'))
  const tickets = { matchedAfterMs, errors: await queued.findErrors() }
  return {
    lostAtMs,
    residents,
    visits,
    lookups,
    startAtNewServer,
    exitedElsewhere,
    races,
    tickets,
    undelivered,
  }
}

/**
 * Returns the time from the loss of the site to the end of the player's longest wait, or Infinity if it has not ended.
 */
export function recoveryMs(scores: Resident['scores'], lostAtMs: number): number {
  if (!scores.some(({ sentAtMs }) => sentAtMs > lostAtMs)) return Infinity
  // A score that was in flight may or may not have been saved in time, so the first one that was sent later counts too.
  const affected = scores.filter(({ savedAtMs }) => savedAtMs > lostAtMs).slice(0, 2)
  const [longest] = affected.toSorted((a, b) => b.savedAtMs - b.sentAtMs - (a.savedAtMs - a.sentAtMs))
  return (longest?.savedAtMs ?? Infinity) - lostAtMs
}

/** Returns how long the lost site's players could not save a score. */
export function recoveryTimes({ residents, lostAtMs }: Outage, lost: Site): number[] {
  return residents.filter(({ site }) => site === lost).map(({ scores }) => recoveryMs(scores, lostAtMs))
}

export function newUserIds(): string[] {
  return Array.from({ length: LAST_MOMENT_USERS }, () => randomUUID())
}

export function startSessions(api: Api): Promise<string[]> {
  return Promise.all(
    newUserIds().map(async (userId) => (await expectOk(() => api.start(userId))).body.session_id ?? ''),
  )
}

export async function exitSessions(api: Api, sessionIds: readonly string[]): Promise<void> {
  await Promise.all(sessionIds.map((sessionId) => expectOk(() => api.exit(sessionId))))
}

async function expectOk(send: () => Promise<ApiResponse>): Promise<ApiResponse> {
  const response = await withRetries(send)
  if (!response.ok) throw new Error(`unexpected response: ${JSON.stringify(response.body)}`)
  return response
}

/** Retries connection failures and 5xx responses, as a client would. */
export async function withRetries(send: () => Promise<ApiResponse>): Promise<ApiResponse> {
  let response: ApiResponse | undefined
  await eventually('the server responds', async () => {
    response = await send().catch(() => undefined)
    return response !== undefined && response.status < 500
  })
  return response as ApiResponse
}

/** Returns the session's status, or the HTTP status if the lookup failed. */
export function outcome({ ok, status, body }: ApiResponse): string {
  return String(ok ? body.status : status)
}

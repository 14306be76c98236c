import { z } from 'zod'
import { BoundedMap } from '../../base/bounded-map.ts'
import type { ReportDiscard } from '../../base/discards.ts'
import { every, runGuarded, type Runtime } from '../../base/runtime-port.ts'
import { boundedArray, boundedString } from '../../platform/http/bounded.ts'
import { openTuple, readEntries, readValue } from '../../platform/tolerant-reader.ts'
import type { Mesh } from '../regions/discovery/mesh-port.ts'
import { mergeHistory } from './history.ts'
import type { SessionAudit } from './session-audit.ts'
import type { SessionSample } from './session-sample.ts'
import {
  AUDIT_SAMPLE_SIZE,
  type ClusterAudit,
  type ConsoleServer,
  type History,
  type MatchStats,
  type RegionPlayers,
  type ServerStoreHealth,
  type StoreHealth,
} from './state.ts'
import type { StoreMonitor } from './store-monitor.ts'
import { HISTORY_SLOTS, type Sample, SLOT_MS, slotAt, type TrafficRecorder } from './traffic-recorder.ts'

const TICK_MS = 1_000
/** The charts lag behind the current time by this much, so that every server's latest sample has time to arrive. */
const SETTLE_MS = 2_500
const MAX_HEALTH_AGE_MS = 4_000
/** Limits memory use when servers are replaced often. The servers with the oldest reports are evicted first. */
export const MAX_SERVERS = 256

const count = z.int().min(0)
const milliseconds = z.number().min(0).max(1e9)

const statsRequest = z.object({
  /** The newest time slot that the requesting server already has. */
  afterSlot: count,
  /** True if a console is open on the requesting server. */
  isWatched: z.boolean(),
})

const trafficSample = openTuple([count, count, count, milliseconds.nullable(), count.nullable()]).readonly()
const sampledSession = openTuple([boundedString(256), boundedString(256), count]).readonly()

const storeHealth = z
  .object({
    kind: boundedString(32),
    latencyMs: milliseconds.nullable(),
    isOverloaded: z.boolean(),
    nodes: z.object({ up: count, total: count }).optional(),
  })
  .optional()

const serverReport = z.object({
  region: boundedString(64),
  connectedPlayers: count.optional(),
  matchesInPlay: count.optional(),
  hasRulesFailures: z.boolean().optional(),
  samples: boundedArray(z.unknown(), HISTORY_SLOTS).default([]),
  store: z.unknown().optional(),
  sessions: boundedArray(z.unknown(), AUDIT_SAMPLE_SIZE).default([]),
})

export interface ServerReport extends MatchStats {
  readonly region: string
  readonly connectedPlayers?: number | undefined
  readonly samples: Sample[]
  readonly store?: StoreHealth | undefined
  readonly sessions?: readonly z.infer<typeof sampledSession>[]
}

export interface ClusterStatsDeps {
  readonly region: string
  readonly mesh: Pick<Mesh, 'members' | 'queryReports'>
  /** Returns the servers with the statuses that the console shows. */
  readonly servers: () => readonly Pick<ConsoleServer, 'name' | 'status'>[]
  readonly traffic: TrafficRecorder
  readonly store: Pick<StoreMonitor, 'health' | 'refresh'>
  readonly sample: SessionSample
  readonly audit?: Pick<SessionAudit, 'add' | 'dropExpired' | 'report' | 'refresh'> | undefined
  readonly activeSessions: () => number | undefined
  readonly connectedPlayers: () => number
  readonly matchStats: (isWatched: boolean) => MatchStats
  readonly reportDiscard: ReportDiscard
  readonly runtime: Runtime
}

/**
 * Collects the statistics of every server in the mesh, including this server. Polling continues even if no console is
 * open, because a server's history cannot be fetched after the server has crashed.
 */
export class ClusterStats {
  readonly #deps: ClusterStatsDeps
  /** Each server's last report, including all samples received so far. The oldest report comes first. */
  readonly #servers = new BoundedMap<
    string,
    { readonly receivedAtMs: number; readonly report: ServerReport }
  >(MAX_SERVERS)
  /** For each region, the number of sessions that have moved to each other region since its last report. */
  readonly #relocations = new BoundedMap<string, Map<string, number>>(MAX_SERVERS)
  readonly #stop = new AbortController()
  #loop: Promise<void> | undefined
  #polledAtMs = -Infinity
  #history: History | undefined

  constructor(deps: ClusterStatsDeps) {
    this.#deps = deps
  }

  /** `isWatched` returns true while a console is open on this server. */
  start(isWatched: () => boolean): void {
    const { runtime } = this.#deps
    // Ticks are aligned with the wall clock, so that each time slot's sample is saved as soon as the slot ends.
    const untilNextTick = () => TICK_MS - (runtime.wallNowMs() % TICK_MS)
    this.#loop = every(runtime, this.#stop.signal, async () => this.#tick(isWatched()), untilNextTick)
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    await this.#loop
  }

  /** Responds to a peer's query. Returns an empty object if the request is invalid. */
  report(request: unknown): ServerReport | Record<string, never> {
    const { region, traffic, store, sample, connectedPlayers, matchStats, reportDiscard } = this.#deps
    const data = readValue(statsRequest, request, 'statistics', reportDiscard)
    if (!data) return {}
    if (data.isWatched) void store.refresh()
    return {
      region,
      connectedPlayers: connectedPlayers(),
      ...matchStats(data.isWatched),
      samples: traffic.samplesAfter(data.afterSlot),
      store: store.health,
      sessions: sample.sessionsAfter(data.afterSlot),
    }
  }

  /** Returns each server's last report. A report is kept for 15 minutes after its server stops responding. */
  reports(): { readonly name: string; readonly ageMs: number; readonly report: ServerReport }[] {
    const nowMs = this.#deps.runtime.monotonicNowMs()
    return [...this.#servers].map(([name, { receivedAtMs, report }]) => ({
      name,
      ageMs: nowMs - receivedAtMs,
      report,
    }))
  }

  history(): History {
    return (this.#history ??= mergeHistory(
      this.reports().map(({ report }) => report),
      slotAt(this.#deps.runtime.wallNowMs() - SETTLE_MS) - 1,
    ))
  }

  /** Returns the store's health according to each server that has a current report. */
  storeHealth(): ServerStoreHealth[] {
    return this.#currentReports()
      .flatMap(({ name, report: { region, store } }) => (store ? [{ name, region, ...store }] : []))
      .sort((a, b) => (`${a.region} ${a.name}` < `${b.region} ${b.name}` ? -1 : 1))
  }

  sessionsRelocated(from: string, to: string, sessions: number): void {
    const destinations = this.#relocations.get(from)
    destinations?.set(to, (destinations.get(to) ?? 0) + sessions)
  }

  /**
   * Adds up each region's recent reports. The players of a silent server count again when they reconnect. A region that
   * has failed keeps its last count instead, which is how many players have to fail over.
   */
  playersByRegion(failedRegions: readonly string[]): Map<string, RegionPlayers> {
    const result = new Map<string, RegionPlayers>()
    for (const [region, reports] of Map.groupBy(this.reports(), ({ report }) => report.region)) {
      const silentMs = failedRegions.includes(region) ? Math.min(...reports.map(({ ageMs }) => ageMs)) : 0
      const latest = reports.filter(({ ageMs }) => ageMs - silentMs <= MAX_HEALTH_AGE_MS)
      if (latest.length === 0) continue

      result.set(region, {
        players: latest.reduce((sum, { report }) => sum + (report.connectedPlayers ?? 0), 0),
        relocations: [...(this.#relocations.get(region) ?? [])].map(([to, sessions]) => ({ to, sessions })),
      })
    }
    return result
  }

  matchStats(): MatchStats {
    const current = this.#currentReports()
    const counts = current.flatMap(({ report }) => report.matchesInPlay ?? [])
    return {
      matchesInPlay: counts.length === 0 ? undefined : counts.reduce((a, b) => a + b),
      hasRulesFailures: current.some(({ report }) => report.hasRulesFailures),
    }
  }

  audit(): ClusterAudit {
    const servers = this.#currentReports().length
    return { checked: 0, lost: [], ...this.#deps.audit?.report(), servers }
  }

  /**
   * Leaves out a server that has stopped responding, even if its last report is recent. Its players may already
   * have moved, and their matches would then count twice.
   */
  #currentReports() {
    const alive = new Set(
      this.#deps.servers().flatMap(({ name, status }) => (status === 'alive' ? name : [])),
    )
    return this.reports().filter(({ name, ageMs }) => alive.has(name) && ageMs <= MAX_HEALTH_AGE_MS)
  }

  #tick(isWatched: boolean): void {
    const { traffic, activeSessions, audit, mesh, runtime } = this.#deps
    traffic.closeSlot(activeSessions())
    this.#history = undefined
    for (const { name, ageMs } of this.reports())
      if (ageMs > HISTORY_SLOTS * SLOT_MS) this.#servers.delete(name)
    audit?.dropExpired()
    if (isWatched) audit?.refresh()
    if (!isWatched && runtime.monotonicNowMs() - this.#polledAtMs < SLOT_MS - TICK_MS / 2) return
    this.#polledAtMs = runtime.monotonicNowMs()
    for (const { name, status } of mesh.members())
      if (status === 'alive' || status === 'suspect') runGuarded(runtime, () => this.#poll(name, isWatched))
  }

  async #poll(name: string, isWatched: boolean): Promise<void> {
    const { mesh, audit, reportDiscard, runtime } = this.#deps
    const afterSlot = this.#servers.get(name)?.report.samples.at(-1)?.[0] ?? 0
    const response = (await mesh.queryReports('stats', { afterSlot, isWatched }, name)).responses.get(name)
    const data = response !== undefined && parseReport(response, reportDiscard)
    if (!data) return
    const { sessions = [], ...report } = data
    for (const [sessionId, userId, startedAtMs] of sessions)
      audit?.add({ sessionId, userId, startedAtMs }, name)
    const known = this.#servers.get(name)?.report
    const samples: Sample[] = known?.region === report.region ? known.samples : []
    // Ignore samples from the future. Slot numbers must increase, so such a sample would block all later samples.
    const maxSlot = slotAt(runtime.wallNowMs())
    for (const sample of report.samples)
      if (sample[0] > (samples.at(-1)?.[0] ?? 0) && sample[0] <= maxSlot) samples.push(sample)
    this.#relocations.setAsNewest(report.region, new Map())
    this.#servers.setAsNewest(name, {
      receivedAtMs: runtime.monotonicNowMs(),
      // The charts lag by up to one slot, so they need one extra sample.
      report: { ...report, samples: samples.slice(-HISTORY_SLOTS - 1) },
    })
  }
}

function parseReport(response: unknown, reportDiscard: ReportDiscard): ServerReport | undefined {
  const report = readValue(serverReport, response, 'statistics', reportDiscard)
  if (!report) return undefined

  return {
    ...report,
    samples: readEntries(trafficSample, report.samples, 'statistics', reportDiscard),
    store: readValue(storeHealth, report.store, 'statistics', reportDiscard),
    sessions: readEntries(sampledSession, report.sessions, 'statistics', reportDiscard),
  }
}

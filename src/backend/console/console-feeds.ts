import { z } from 'zod'
import { tryParseJson } from '../../base/exact-json.ts'
import { every, type Runtime } from '../../base/runtime-port.ts'
import type { MeshView } from '../regions/discovery/mesh-port.ts'
import { type Caller, hasTokenExpired } from '../../platform/http/callers.ts'
import { type AcceptSocket, type ClientSocket, guardSocket } from '../../platform/http/sockets.ts'
import { problemCode, RequestRejectedError } from '../../platform/http/problems.ts'
import { LimitError } from '../admission/admission.ts'
import type { ClusterObserver } from './cluster-observer.ts'
import type { ClusterStats } from './cluster-stats.ts'
import { EventLog } from './event-log.ts'
import type { Cluster, ConsoleMessage, ConsoleRegion, DemoCommand, DemoEvent, DemoState } from './state.ts'

export const MAX_CONSOLES = 50
/** Each page receives at most four updates per second. */
const TICK_MS = 250
const VIEWS_INTERVAL_MS = 1_000
/** The server skips updates to a page while that page's send buffer is larger than this. */
const MAX_BUFFERED_BYTES = 256 * 1024
/** A page is disconnected if its send buffer stays over the limit for this long. */
const SLOW_PAGE_TIMEOUT_MS = 60_000
const TOKEN_TIMEOUT_MS = 5_000
/** How often to send an empty keep-alive message when there are no updates. */
const KEEP_ALIVE_INTERVAL_MS = 500

const pageMessage = z.object({
  token: z.string().optional(),
  views: z.boolean().optional(),
  stats: z.boolean().optional(),
})

/** The connection to the `gamemesh up` supervisor, which runs the demo's players and kills servers on request. */
export interface Demo {
  readonly state: DemoState
  send(command: DemoCommand): void
  onEvent(listener: (event: DemoEvent) => void): void
}

export interface ConsoleDeps {
  readonly identity: Cluster['server']
  readonly observer: ClusterObserver
  /** Returns true during initial server discovery, when healthy regions could still appear unavailable. */
  readonly isDiscovering: () => boolean
  /** Queries every mesh member for its view of the membership. */
  readonly queryViews: () => Promise<readonly MeshView[]>
  readonly stats?: ClusterStats | undefined
  /** Authenticates a token, and throws if the token is invalid. Undefined if authentication is off. */
  readonly identify?: (token: string) => Caller | Promise<Caller>
  /** Returns true if the cluster now requires authentication, but this server has no PLAYER_KEY. */
  readonly isLocked?: (() => boolean) | undefined
  /** Set only if the server runs under `gamemesh up`. */
  readonly demo?: Demo
  readonly runtime: Runtime
}

interface Page {
  readonly socket: ClientSocket
  /** The last sent message of each type. A new message is skipped if it is identical. */
  readonly sent: Map<ConsoleMessage['type'], string>
  caller: Caller
  seenEvents: number
  lastSentAtMs: number
  isAdmitted: boolean
  wantsViews: boolean
  wantsStats: boolean
}

/** Streams the cluster's state to open console pages. It records events even when no page is open. */
export class ConsoleFeeds {
  readonly #deps: ConsoleDeps
  readonly log: EventLog
  readonly #pages = new Set<Page>()
  readonly #stop = new AbortController()
  #loops: readonly Promise<void>[] = []
  #views: readonly MeshView[] = []

  constructor(deps: ConsoleDeps) {
    this.#deps = deps
    this.log = new EventLog(deps.runtime)
    deps.demo?.onEvent((event) => this.#recordDemoEvent(event))
  }

  get size(): number {
    return this.#pages.size
  }

  get isWatched(): boolean {
    return this.#pages.values().some(({ isAdmitted }) => isAdmitted)
  }

  start(): void {
    const { runtime } = this.#deps
    this.#loops = [
      every(
        runtime,
        this.#stop.signal,
        () => this.#tick(),
        () => (this.size > 0 ? TICK_MS : 4 * TICK_MS),
      ),
      every(runtime, this.#stop.signal, () => this.#refreshViews(), VIEWS_INTERVAL_MS),
    ]
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    await Promise.all(this.#loops)
    for (const { socket } of this.#pages) socket.close(1012, 'the server is shutting down')
  }

  admit(caller: Caller): AcceptSocket {
    if (this.#stop.signal.aborted)
      throw new RequestRejectedError('shutting_down', 'Connect to another server.')
    if (this.#pages.size >= MAX_CONSOLES && !this.#closeUnauthenticated())
      throw new LimitError(
        'overloaded',
        'consoles',
        `This server has reached its limit of ${MAX_CONSOLES} open consoles. Close one and try again.`,
      )
    return (socket) => {
      const isAdmitted = !this.#deps.identify || caller.kind !== 'anonymous'
      const page: Page = {
        socket,
        sent: new Map(),
        caller,
        seenEvents: 0,
        lastSentAtMs: 0,
        isAdmitted,
        wantsViews: false,
        wantsStats: false,
      }
      this.#pages.add(page)
      guardSocket(this.#deps.runtime, socket, () =>
        isAdmitted ? this.#sendUpdates(page, this.#buildClusterState()) : this.#waitForToken(page),
      )
      return {
        message: (text) => this.#handleMessage(page, text),
        pong: () => {},
        closed: () => void this.#pages.delete(page),
      }
    }
  }

  /** Evicts the oldest unauthenticated page, so that anonymous connections cannot lock out operators. */
  #closeUnauthenticated(): boolean {
    const oldestPage = this.#pages.values().find(({ isAdmitted }) => !isAdmitted)
    if (!oldestPage) return false
    this.#pages.delete(oldestPage)
    // Use a close code that makes the page reconnect, because a valid token may still be in flight.
    oldestPage.socket.close(1012, 'the server is full; try again later')
    return true
  }

  async #waitForToken(page: Page): Promise<void> {
    await this.#deps.runtime.sleep(TOKEN_TIMEOUT_MS, this.#stop.signal)
    if (!page.isAdmitted && !this.#stop.signal.aborted)
      page.socket.close(4401, 'the console requires an operator token')
  }

  async #handleMessage(page: Page, text: string): Promise<void> {
    const message = pageMessage.safeParse(tryParseJson(text)).data
    if (!message)
      return page.socket.close(
        4400,
        'the message must be a JSON object with "token" (a string) or "views" (a boolean)',
      )
    page.wantsViews = message.views ?? page.wantsViews
    page.wantsStats = message.stats ?? page.wantsStats
    if (message.token === undefined || page.isAdmitted) return
    const caller = await this.#identifyCaller(message.token)
    if (caller?.kind !== 'operator') return page.socket.close(4401, 'the token was rejected')
    page.caller = caller
    page.isAdmitted = true
    this.#sendUpdates(page, this.#buildClusterState())
  }

  /** Returns undefined if the token is rejected. */
  async #identifyCaller(token: string): Promise<Caller | undefined> {
    try {
      return await this.#deps.identify?.(token)
    } catch (error) {
      if (problemCode(error) === 'internal') throw error
      return undefined
    }
  }

  #recordDemoEvent(event: DemoEvent): void {
    if (event.kind !== 'killed') return this.log.add(event)

    const players = this.#deps.stats?.playersByRegion([event.region]).get(event.region)?.players ?? 0
    this.log.add({ ...event, players })
  }

  #isStarting(): boolean {
    return this.#deps.isDiscovering() || this.#deps.observer.isAwaitingDescriptor
  }

  #tick(): void {
    const { observer } = this.#deps
    if (this.#isStarting()) return
    if (this.isWatched) observer.poll()
    else observer.reset()
    const regions = observer.regions()
    this.log.recordChanges(regions)
    if (this.#pages.size === 0) return
    const cluster = this.#buildClusterState(regions)
    this.log.recordLosses(cluster.audit.lost)
    const wallMs = this.#deps.runtime.wallNowMs()
    for (const page of this.#pages) {
      if (hasTokenExpired(page.caller, wallMs)) {
        this.#pages.delete(page)
        page.socket.close(4401, 'the token expired or was revoked')
      } else if (this.#deps.isLocked?.()) {
        this.#pages.delete(page)
        page.socket.close(1012, 'the server has no PLAYER_KEY; connect to another server')
      } else if (page.isAdmitted)
        guardSocket(this.#deps.runtime, page.socket, () => this.#sendUpdates(page, cluster))
    }
  }

  async #refreshViews(): Promise<void> {
    if ([...this.#pages].some(({ isAdmitted, wantsViews }) => isAdmitted && wantsViews))
      this.#views = await this.#deps.queryViews()
  }

  #sendUpdates(page: Page, cluster: Cluster): void {
    if (this.#isStarting()) return
    if (page.socket.unsentBytes > MAX_BUFFERED_BYTES) {
      if (this.#idleMs(page) > SLOW_PAGE_TIMEOUT_MS) page.socket.terminate()
      return
    }
    this.#send(page, { type: 'cluster', cluster })
    const { demo, stats } = this.#deps
    if (demo) this.#send(page, { type: 'demo', demo: demo.state })
    if (page.wantsViews) this.#send(page, { type: 'views', views: this.#views })
    if (page.wantsStats && stats) {
      this.#send(page, { type: 'history', history: stats.history() })
      this.#send(page, { type: 'store', servers: stats.storeHealth() })
    }
    const events = this.log.since(page.seenEvents)
    page.seenEvents = this.log.count
    if (events.length > 0 || this.#idleMs(page) > KEEP_ALIVE_INTERVAL_MS)
      this.#sendRaw(page, JSON.stringify({ type: 'events', events } satisfies ConsoleMessage))
  }

  #send(page: Page, message: ConsoleMessage): void {
    const text = JSON.stringify(message)
    if (page.sent.get(message.type) === text) return
    page.sent.set(message.type, text)
    this.#sendRaw(page, text)
  }

  #idleMs(page: Page): number {
    return this.#deps.runtime.monotonicNowMs() - page.lastSentAtMs
  }

  #sendRaw(page: Page, text: string): void {
    page.lastSentAtMs = this.#deps.runtime.monotonicNowMs()
    page.socket.send(text)
  }

  #buildClusterState(observed = this.#deps.observer.regions()): Cluster {
    const { identity, observer, stats } = this.#deps
    const failed = observed.flatMap(({ region, status }) => (status === 'unavailable' ? region : []))
    const players = stats?.playersByRegion(failed)
    const regions = observed.map((summary) => ({ ...summary, ...players?.get(summary.region) }))
    return {
      server: identity,
      regions: regions.filter(
        ({ isMain, status, sessions }) => !isMain || status === 'unavailable' || sessions,
      ),
      servers: observer.servers(),
      unhealthyServers: observer.unhealthyServers(),
      blockedLinks: observer.blockedLinks(),
      audit: stats?.audit() ?? { checked: 0, lost: [], servers: 0 },
      connectedPlayers: countConnectedPlayers(regions),
      ...stats?.matchStats(),
    }
  }
}

/** The players of an unavailable region count again when they reconnect. */
function countConnectedPlayers(regions: readonly ConsoleRegion[]): number | undefined {
  const counts = regions.flatMap(({ status, players }) => (status === 'unavailable' ? [] : (players ?? [])))
  return counts.length === 0 ? undefined : counts.reduce((sum, count) => sum + count)
}

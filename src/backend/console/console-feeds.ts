import { z } from 'zod'
import { tryParseJson } from '../../base/exact-json.ts'
import { every, type Runtime } from '../../base/runtime-port.ts'
import type { MeshMember, MeshView } from '../regions/mesh-port.ts'
import type { RegionInstance } from '../regions/region.ts'
import { sessionsByServer } from '../regions/region-load.ts'
import { type Caller, hasTokenEnded } from '../../platform/http/callers.ts'
import type { AcceptSocket, ClientSocket, SocketListener } from '../../platform/http/sockets.ts'
import { problemCode, RequestRejectedError } from '../../platform/http/problems.ts'
import { guardSocket } from '../../platform/http/sockets.ts'
import { EventLog } from './event-log.ts'
import type { Cluster, ConsoleMessage, ConsoleRegion, DemoCommand, DemoEvent, DemoState } from './state.ts'

export const MAX_CONSOLES = 50
/** An open page gets at most four updates in a second. */
const ROUND_MS = 250
const VIEWS_INTERVAL_MS = 1_000
/** A page that reads no faster leaves out what came in between. */
const MAX_UNSENT_BYTES = 256 * 1024
/** A page that has left so much unread for so long is cut off. */
const STUCK_AFTER_MS = 60_000
const TOKEN_WITHIN_MS = 5_000
/** A page that hears nothing for longer takes the server for gone. */
const LONGEST_SILENCE_MS = 5_000

const pageMessage = z.object({ token: z.string().optional(), views: z.boolean().optional() })

/** The supervisor of `gamemesh up`, which runs players and kills servers for the demonstration. */
export interface Demo {
  readonly state: DemoState
  send(command: DemoCommand): void
  onEvent(listener: (event: DemoEvent) => void): void
}

export interface ConsoleDeps {
  readonly identity: { readonly role: 'main' | 'regional'; readonly region: string; readonly version: string }
  readonly servers: { list(): readonly RegionInstance[] }
  readonly members: () => readonly MeshMember[]
  /** Asks all members what they think of each other. */
  readonly askViews: () => Promise<readonly MeshView[]>
  /** Throws for a token that is no operator's. Absent in an open cluster. */
  readonly identify?: (token: string) => Caller | Promise<Caller>
  /** Absent unless the server runs under `gamemesh up`. */
  readonly demo?: Demo
  readonly runtime: Runtime
}

interface Page {
  readonly socket: ClientSocket
  /** The last text of each kind, so that only changes are sent. */
  readonly sent: Map<ConsoleMessage['type'], string>
  caller: Caller
  seenEvents: number
  toldAtMs: number
  isAdmitted: boolean
  wantsViews: boolean
}

/** Keeps the pages of the console informed. Without any open page it only notes events. */
export class ConsoleFeeds {
  readonly #parts: ConsoleDeps
  readonly log: EventLog
  readonly #pages = new Set<Page>()
  readonly #stop = new AbortController()
  #loops: readonly Promise<void>[] = []
  #views: readonly MeshView[] = []

  constructor(parts: ConsoleDeps) {
    this.#parts = parts
    this.log = new EventLog(parts.runtime)
    parts.demo?.onEvent((event) => this.log.add(event))
  }

  get size(): number {
    return this.#pages.size
  }

  start(): void {
    const { runtime } = this.#parts
    this.#loops = [
      every(
        runtime,
        this.#stop.signal,
        async () => this.#round(),
        () => (this.size > 0 ? ROUND_MS : 4 * ROUND_MS),
      ),
      every(
        runtime,
        this.#stop.signal,
        () => this.#lookAround(),
        () => VIEWS_INTERVAL_MS,
      ),
    ]
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    await Promise.all(this.#loops)
    for (const { socket } of this.#pages) socket.close(1012, 'this server stops')
  }

  admit(caller: Caller): AcceptSocket {
    if (this.#stop.signal.aborted) throw new RequestRejectedError('shutting_down', 'ask another server')
    if (this.#pages.size >= MAX_CONSOLES && !this.#closeUnauthenticated())
      throw new RequestRejectedError(
        'overloaded',
        `${MAX_CONSOLES} pages of the console are open at this server`,
      )
    return (socket) => {
      const isAdmitted = !this.#parts.identify || caller.kind !== 'anonymous'
      const page: Page = {
        socket,
        sent: new Map(),
        caller,
        seenEvents: 0,
        toldAtMs: 0,
        isAdmitted,
        wantsViews: false,
      }
      this.#pages.add(page)
      guardSocket(this.#parts.runtime, socket, () =>
        isAdmitted ? this.#update(page, this.#cluster()) : this.#waitForToken(page),
      )
      return this.#listener(page)
    }
  }

  /** Strangers must not take the places of operators: the first one without a token goes. */
  #closeUnauthenticated(): boolean {
    const first = this.#pages.values().find(({ isAdmitted }) => !isAdmitted)
    if (!first) return false
    this.#pages.delete(first)
    // Not as unauthorized: its token may be on its way.
    first.socket.close(1012, 'this server is full: try again')
    return true
  }

  async #waitForToken(page: Page): Promise<void> {
    await this.#parts.runtime.sleep(TOKEN_WITHIN_MS, this.#stop.signal)
    if (!page.isAdmitted && !this.#stop.signal.aborted)
      page.socket.close(4401, 'the console needs the token of an operator')
  }

  #listener(page: Page): SocketListener {
    return {
      message: (text) => this.#receive(page, text),
      answered: () => {},
      closed: () => void this.#pages.delete(page),
    }
  }

  async #receive(page: Page, text: string): Promise<void> {
    const message = pageMessage.safeParse(tryParseJson(text)).data
    if (!message)
      return page.socket.close(
        4400,
        'the message must be a JSON object with a string token or a boolean views',
      )
    page.wantsViews = message.views ?? page.wantsViews
    if (message.token === undefined || page.isAdmitted) return
    const caller = await this.#identify(message.token)
    if (caller?.kind !== 'operator') return page.socket.close(4401, 'the token is refused')
    page.caller = caller
    page.isAdmitted = true
    this.#update(page, this.#cluster())
  }

  /** Undefined for a rejected token. */
  async #identify(token: string): Promise<Caller | undefined> {
    try {
      return await this.#parts.identify?.(token)
    } catch (error) {
      if (problemCode(error) === 'internal') throw error
      return undefined
    }
  }

  #round(): void {
    this.log.compare(regionsOf(this.#parts.servers.list()))
    if (this.#pages.size === 0) return
    const cluster = this.#cluster()
    const wallMs = this.#parts.runtime.wallNowMs()
    for (const page of this.#pages) {
      if (hasTokenEnded(page.caller, wallMs)) {
        this.#pages.delete(page)
        page.socket.close(4401, 'the token is revoked')
      } else if (page.isAdmitted)
        guardSocket(this.#parts.runtime, page.socket, () => this.#update(page, cluster))
    }
  }

  async #lookAround(): Promise<void> {
    if ([...this.#pages].some(({ isAdmitted, wantsViews }) => isAdmitted && wantsViews))
      this.#views = await this.#parts.askViews()
  }

  #update(page: Page, cluster: Cluster): void {
    if (page.socket.unsentBytes > MAX_UNSENT_BYTES) {
      if (this.#silentMs(page) > STUCK_AFTER_MS) page.socket.terminate()
      return
    }
    this.#send(page, { type: 'cluster', cluster })
    const { demo } = this.#parts
    if (demo) this.#send(page, { type: 'demo', demo: demo.state })
    if (page.wantsViews) this.#send(page, { type: 'views', views: this.#views })
    const events = this.log.since(page.seenEvents)
    page.seenEvents = this.log.count
    if (events.length > 0 || this.#silentMs(page) > LONGEST_SILENCE_MS)
      this.#tell(page, JSON.stringify({ type: 'events', events } satisfies ConsoleMessage))
  }

  #send(page: Page, message: ConsoleMessage): void {
    const text = JSON.stringify(message)
    if (page.sent.get(message.type) === text) return
    page.sent.set(message.type, text)
    this.#tell(page, text)
  }

  #silentMs(page: Page): number {
    return this.#parts.runtime.monotonicNowMs() - page.toldAtMs
  }

  #tell(page: Page, text: string): void {
    page.toldAtMs = this.#parts.runtime.monotonicNowMs()
    page.socket.send(text)
  }

  #cluster(): Cluster {
    const { identity, servers, members } = this.#parts
    return {
      server: identity,
      regions: regionsOf(servers.list()),
      servers: members().map(({ name, status, isSelf, facts }) => ({
        name,
        status,
        isSelf,
        ...(facts && { role: facts.role, region: facts.region }),
        ...(facts?.playerUrl !== undefined && { url: facts.playerUrl }),
      })),
    }
  }
}

export function regionsOf(servers: readonly RegionInstance[]): ConsoleRegion[] {
  const sessions = sessionsByServer(servers)
  const byRegion = Map.groupBy(servers, ({ region }) => region)
  return [...byRegion].map(([region, instances]) => {
    const available = instances.filter(({ liveness }) => liveness === 'available')
    const counted = instances.flatMap((instance) => sessions.get(instance) ?? [])
    const capacities = available.map(({ capacity }) => capacity)
    const place = instances.find(({ location }) => location)?.location
    return {
      region,
      status:
        available.length === 0 ? 'away' : available.every(({ draining }) => draining) ? 'draining' : 'up',
      instances: available.length,
      ...(counted.length > 0 && { sessions: counted.reduce((sum, one) => sum + one, 0) }),
      ...(capacities.length > 0 &&
        !capacities.includes(undefined) && {
          capacity: capacities.reduce<number>((sum, one) => sum + (one ?? 0), 0),
        }),
      ...place,
    }
  })
}

import { RateLimiter } from '#src/backend/admission/rate-limiter.ts'
import { Feed } from '#src/backend/live/feed.ts'
import { PlayerFeed } from '#src/backend/live/player-feed.ts'
import type { FeedQuery } from '#src/backend/live/protocol.ts'
import type { LobbyUpdate } from '#src/backend/matches/lobbies/lobby-update.ts'
import type { Actor } from '#src/backend/matches/match-access.ts'
import type { StateUpdate } from '#src/backend/matches/match-state.ts'
import type { Allocation, AllocationRequest, Allocator, MatchStore } from '#src/backend/matches/ports.ts'
import type { OnTask } from '#src/backend/matches/tasks/on-task.ts'
import type { WriteNotice } from '#src/backend/matches/writes/write-arbiter.ts'
import type { MatchmakingMetrics } from '#src/backend/matchmaking/ports.ts'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import type { TicketRequest } from '#src/backend/matchmaking/ticket.ts'
import type { Mesh, MeshMember } from '#src/backend/regions/discovery/mesh-port.ts'
import { SlowPeers } from '#src/backend/regions/discovery/slow-peers.ts'
import type { HealthProblem } from '#src/backend/regions/health/health-problems.ts'
import type { RegionInstance } from '#src/backend/regions/region.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import type { RequestContext } from '#src/base/request-context.ts'
import type { Deadline } from '#src/base/runtime-port.ts'
import { ANONYMOUS } from '#src/platform/http/callers.ts'
import { idleLoad } from '../idle-load.ts'
import { manualRuntime } from '../manual-runtime.ts'
import { memoryMatchmaking, memoryMatchStore, testQueues } from '../memory-matches.ts'
import { Client, NO_MOVES } from './feeds-fixture.ts'

export const ALLOCATOR = 'http://allocator/{region}'
export const READY: Allocation = { kind: 'ready', server: {} }
export const player = (userId: string) => ({ kind: 'player', userId }) as const
export const host = ({ server_token: token }: AllocationRequest) =>
  ({ kind: 'allocated-server', token }) as const

const REGISTRATION = {
  instance: 'default',
  baseUrl: '',
  intervalMs: 1_000,
  draining: false,
  isAuthenticated: true,
}
const REGIONS = ['eu', 'us'].map((region): RegionInstance => ({
  ...REGISTRATION,
  region,
  liveness: 'available',
  lastSeenAtMs: 0,
  countedAtMs: 0,
}))

/** A main server and a regional server that share a store, on virtual time. Requests go to the regional server. */
export function createCluster(
  queue: Partial<Queue> | Partial<Queue>[] = {},
  metrics: Record<string, MatchmakingMetrics> = {},
  taskHooks: Record<string, OnTask> = {},
) {
  const { runtime, advance, freeze, setClock } = manualRuntime()
  const queues = testQueues(...[queue].flat())
  const memory = memoryMatchStore()
  const allocations: AllocationRequest[] = []
  const deliveries: { url: string; id: string; body: string }[] = []
  const errors: unknown[] = []
  const warnings: string[] = []
  const discards: string[] = []
  /** The direct messages with match rows, and the user IDs whose versions were broadcast. */
  const sent = { messages: [] as string[], broadcasts: [] as string[] }
  const notices: WriteNotice[] = []
  /** Tests replace these members to inject faults. */
  const faults = {
    store: { ...memory } satisfies MatchStore,
    allocate: (async (url) => ({ kind: 'ready', server: { url } })) as Allocator['allocate'],
    receive: async (_url: string, _deadline: Deadline) => {},
    storeAvailableSinceMs: -Infinity,
    dropsEvents: false,
    dropsOffers: false,
    dropsReports: false,
    /** The number of direct messages with match rows that are lost next. */
    lostMessages: 0,
    /** How long a server takes to read a ping or a message with match rows. */
    responseMs: { main: 0, regional: 0 },
    load: idleLoad(),
    admitTimer: async (_server: string) => {},
    admitWhenIdle: async () => {},
    problem: undefined as HealthProblem | undefined,
    clock: { isSwitching: false },
    isMainAlive: true,
  }
  const member = (name: 'main' | 'regional', self: string): MeshMember => ({
    name,
    address: name,
    isSelf: name === self,
    status: name === 'main' && !faults.isMainAlive ? 'dead' : 'alive',
    descriptor: { ...REGISTRATION, region: name, role: name, ...main.descriptor },
  })
  const send: Mesh['send'] = async (name, topic, json, timeoutMs) => {
    if (topic === 'offers') {
      if (!faults.dropsOffers) main.receiveOffers(json)
      return !faults.dropsOffers
    }

    const isLost = faults.dropsEvents || (topic === 'matches' && faults.lostMessages > 0)
    if (topic === 'matches') {
      sent.messages.push(json)
      faults.lostMessages = Math.max(0, faults.lostMessages - 1)
    }
    const timeOut = () => runtime.sleep(timeoutMs).then(() => false)
    if (isLost) return timeOut()

    const receive = () => {
      const server = name === 'main' ? main : regional
      if (topic === 'matches') server.matches.receive(json)
      if (topic === 'chat') server.appDeps.chat.receive(json)
      return true
    }
    const responseMs = faults.responseMs[name === 'main' ? 'main' : 'regional']
    if (responseMs === 0) return receive()
    const timeout = timeOut()
    const response = runtime.sleep(responseMs).then(() => (faults.dropsEvents ? timeout : receive()))
    return Promise.race([response, timeout])
  }
  // Each server sends only to the other one, so they can share this.
  const slowPeers = new SlowPeers({ send, load: faults.load, runtime })
  const createServer = (self: string): ReturnType<typeof memoryMatchmaking> =>
    memoryMatchmaking(
      runtime,
      {
        queues,
        store: faults.store,
        health: faults,
        load: faults.load,
        loadShedder: {
          admitTimer: () => faults.admitTimer(self),
          admitWhenIdle: () => faults.admitWhenIdle(),
        },
        metrics: metrics[self],
        onTask: taskHooks[self],
        reportDiscard: (kind) => void discards.push(kind),
        log: {
          ...silentLogger,
          error: (_message, fields) => void errors.push(fields),
          warn: (message) => void warnings.push(message),
        },
        webhooks: {
          send(url, id, body, deadline) {
            deliveries.push({ url, id, body })
            return faults.receive(url, deadline)
          },
        },
        allocator: {
          allocate(url, request, deadline) {
            allocations.push(request)
            return faults.allocate(url, request, deadline)
          },
        },
      },
      {
        servers: { list: () => REGIONS },
        regionHealth: faults,
        discovery: {
          runId: self,
          peerName: (runId) =>
            runId === self || (runId === 'main' && !faults.isMainAlive) ? undefined : runId,
          get peerRunIds() {
            return self === 'main' ? ['regional'] : faults.isMainAlive ? ['main'] : []
          },
          members: () => [member('main', self), member('regional', self)],
          leases: [],
          isSlow: (runId) => runId !== self && slowPeers.isSlow(runId),
          send: (...message) => slowPeers.send(...message),
          async queryReports(topic, message) {
            const responses =
              topic === 'lobbies'
                ? { main: main.respondAboutLobbies(message) }
                : { main: main.queueReport(), regional: regional.queueReport() }
            return { silent: [], responses: new Map(Object.entries(faults.dropsReports ? {} : responses)) }
          },
        },
        publisher: {
          writeDelayed(notice) {
            notices.push(notice)
            if (!faults.dropsEvents) (self === 'main' ? regional : main).matches.writeArbiter.receive(notice)
          },
          matchChanged(...change) {
            if (!faults.dropsEvents) (self === 'main' ? regional : main).matches.watchers.changed(...change)
          },
          ticketChanged(userId, position) {
            sent.broadcasts.push(userId)
            if (!faults.dropsEvents)
              (self === 'main' ? regional : main).followedTickets?.changed(userId, position)
          },
        },
      },
    )
  const main = createServer('main')
  const regional = createServer('regional')
  main.start()
  regional.start()
  const { tickets, matches, lobbies } = regional.appDeps
  const context = (): RequestContext => ({
    requestId: 'test',
    deadline: runtime.deadline(5_000),
    log: silentLogger,
  })

  const put = (
    userId: string,
    number?: number,
    fields: Partial<TicketRequest> = {},
    isFromBackend = false,
  ) => {
    const request = { queue: 'duel', skill: 0, pool: '', latenciesMs: { eu: 10, us: 50 }, ...fields }
    return tickets.create({ userId, number, request, isFromBackend }, context())
  }
  const get = async (userId: string) => {
    const state = await tickets.get(userId, context())
    if (!state) throw new Error(`${userId} has no ticket`)
    return state
  }
  const matchOf = (matchId: string) => ({
    matchId,
    /** Without an actor, it reads any match as an operator does, but also fires a due timer. */
    get: async (actor?: Actor) => {
      const match = actor
        ? undefined
        : await regional.matches.localMatches.catchUpAndRead(matchId, 'serial', context().deadline)
      return match ?? matches.get(matchId, actor ?? { kind: 'operator' }, context())
    },
    update: (actor: Actor, { state, ...update }: Omit<StateUpdate, 'stateJson'> & { state: unknown }) =>
      matches.update(matchId, actor, { ...update, stateJson: JSON.stringify(state) }, context()),
    end: (actor: Actor, result: unknown) => matches.end(matchId, actor, JSON.stringify(result), context()),
    leave: (userId: string, ticketVersion?: number) =>
      matches.leave(matchId, { userId, ticketVersion }, context()),
    remove: (hostId: string, userId: string) =>
      matches.leave(matchId, { userId, remover: player(hostId) }, context()),
    updateLobby: (userId: string, update: Omit<LobbyUpdate, 'userId'>) =>
      matches.updateLobby(matchId, { userId, ...update }, context()),
    start: (userId: string) => lobbies.start(matchId, player(userId), context()),
    backfill: (actor: Actor, isOpen = true) => matches.setBackfill(matchId, actor, isOpen, context()),
    move: (userId: string, move: unknown, updateId?: string, stateVersion = 0) =>
      matches.move(matchId, { userId, moveJson: JSON.stringify(move), stateVersion, updateId }, context()),
    ready: (actor: ReturnType<typeof host>, server: unknown) =>
      matches.ready(matchId, actor, JSON.stringify(server), context()),
    /** Goes to the main server, which does not receive the reports. */
    heartbeat: (actor: ReturnType<typeof host>) => main.appDeps.matches.heartbeat(matchId, actor, context()),
    report: (userId: string | undefined, epoch: number) =>
      matches.reportUnreachable(
        matchId,
        userId === undefined ? { kind: 'operator' } : player(userId),
        epoch,
        context(),
      ),
  })
  const connect = (
    { followedTickets, matches: { viewer, watchers } }: typeof main,
    userId: string,
    query: Partial<FeedQuery> = {},
  ) => {
    const client = new Client()
    const feed = new Feed(client, 'session', ANONYMOUS, { after: 0, ...query }, runtime.monotonicNowMs())
    client.ping = () => {
      if (client.respondsToPings) feed.handlePong(runtime.monotonicNowMs())
    }
    const playerFeed = new PlayerFeed(feed, userId, {
      moves: NO_MOVES,
      rateLimiter: new RateLimiter(runtime),
      watchers,
      viewer,
      runtime,
    })
    let unfollow = followedTickets?.addFeed(userId, playerFeed)
    return {
      latest: () => client.messages.at(-1),
      messages: client.messages,
      rawMessages: client.rawMessages,
      closed: () => client.closed,
      watch: (ids: readonly string[], list = false) => playerFeed.watchMatches({ ids, list }),
      /** Stops reading, and returns a function that resumes. */
      stall: () => {
        client.unsentBytes = Infinity
        return () => {
          client.unsentBytes = 0
          feed.tick(runtime.monotonicNowMs())
        }
      },
      /** Drops the connection without closing it. */
      drop: () => void (client.respondsToPings = false),
      close: () => {
        feed.isOpen = false
        unfollow?.()
        unfollow = undefined
      },
    }
  }

  return {
    main,
    regional,
    memory,
    faults,
    sent,
    notices,
    slowPeers,
    allocations,
    deliveries,
    /** The fields of each error in the log. */
    errors,
    warnings,
    discards,
    matchOf,
    context,
    history: (userId: string) => tickets.listMatches(userId, context()),
    runtime,
    advance,
    freeze,
    setClock,
    put,
    get,
    cancel: (userId: string, number?: number) => tickets.cancel({ userId, number }, context()),
    /** Runs `interrupt` before the next write to a match. If it throws, the write is never sent. */
    beforeNextMatchWrite: (interrupt: () => unknown) => {
      let isPending = true
      faults.store.compareAndSet = async (table, ...args) => {
        if (table === 'matches' && isPending) {
          isPending = false
          await interrupt()
        }
        return memory.compareAndSet(table, ...args)
      }
    },
    /** Opens a live feed on the regional server. */
    connect: (userId: string) => connect(regional, userId),
    resumeMatch: (userId: string) => connect(regional, userId, { playing: 'true' }),
    connectToMain: (userId: string) => connect(main, userId),
    /** Queues the players, waits for their match, and returns the operations on that match. */
    play: async (...userIds: string[]) => {
      for (const userId of userIds) await put(userId)
      await advance(500)
      return matchOf((await get(userIds[0] ?? '')).ticket.matchId ?? '')
    },
    /** Creates a lobby, lets the guests join it, and returns the operations on that match. */
    lobby: async (hostId: string, ...guestIds: string[]) => {
      const { matchId = '', code = '' } = (await put(hostId, undefined, { lobby: 'new' })).ticket
      const join = (userId: string) => put(userId, undefined, { lobby: code })
      for (const userId of guestIds) await join(userId)
      return { ...matchOf(matchId), code, join }
    },
    /** Returns the request that the allocator received for an epoch. */
    allocation: (epoch: number): AllocationRequest => {
      const request = allocations.findLast((one) => one.epoch === epoch)
      if (!request) throw new Error(`the allocator did not receive epoch ${epoch}`)
      return request
    },
  }
}

import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { signPlayerToken } from '../../../src/backend/auth/player-tokens.ts'
import { BlackholeProxy } from '../../../test/support/blackhole-proxy.ts'
import { waitForRegions } from '../../../test/support/cluster.ts'
import { eventually } from '../../../test/support/eventually.ts'
import { freePorts } from '../../../test/support/ports.ts'
import type { Env, ServerProcess } from '../../../test/support/server-process.ts'
import { startStudioServer, WEBHOOK_ENV } from '../../../test/support/studio-server.ts'
import { type Cluster, inParallel } from '../../../test/support/load/server-cluster.ts'
import { QUEUES, startProxiedCluster } from '../../../test/support/load/deployment.ts'
import { startSession } from '../../../test/support/load/population.ts'
import { cpuMicros } from '../../../test/support/load/server-usage.ts'
import { sum } from '../../statistics.ts'
import { Duel } from './duel.ts'
import type { State } from '../../../test/support/load/timed-rules.ts'

export const PLAYER_KEY = 'the key that signs the tokens of the benchmark'
export const QUEUE = {
  ...QUEUES.duel,
  rules: join(import.meta.dirname, '../../../test/support/load/timed-rules.ts'),
}
const PARTY_QUEUE = { ...QUEUES.duel, team_size: 50, chat: true }
const REGIONS: readonly string[] = ['eu', 'us']
const CONCURRENCY = 16
/** Covers a whole turn and the time that players get to reconnect, or the first retry of a webhook. */
const WAIT_TIMEOUT_MS = 30_000
const POLL_MS = 200

export type Arena = Awaited<ReturnType<typeof startArena>>

/** A duel that has ended, with the state that the store has for it. */
export interface PlayedDuel {
  readonly duel: Duel
  readonly state: State
  /** Omitted if the queue has no webhook. */
  readonly isResultDelivered?: boolean
}

export function playerToken(userId: string): string {
  return signPlayerToken(PLAYER_KEY, userId)
}

/**
 * Starts a protected cluster for timed matches on Cassandra.
 * By default, a duel's first player is in the first region and the second player is in the second region.
 * `hasChat` turns on chat, and lets guests fill a lobby of 100 in the queue `party`.
 */
export async function startArena(directory: string, { hasChat = false } = {}) {
  await using stack = new AsyncDisposableStack()
  const deliveredMatchIds = new Set<string>()
  const receiver = stack.use(
    await startStudioServer(({ data }: { data: { match_id: string } }, response) => {
      deliveredMatchIds.add(data.match_id)
      response.end()
    }),
  )
  const env = { PLAYER_KEY, ...WEBHOOK_ENV, ...(hasChat && { GUESTS: 'true' }) }
  const { proxy, cluster } = stack.use(await startProxiedCluster(directory, env))
  const euStoreLink = stack.adopt(new BlackholeProxy(), (link) => link.close())
  const linkPort = await freePorts(1)
  await euStoreLink.forward(Number(proxy.address.split(':')[1]), linkPort, '127.0.0.1')

  const queues = {
    timed: { ...QUEUE, webhook: receiver.url, chat: hasChat },
    ...(hasChat && { party: PARTY_QUEUE }),
  }
  const servers = await startServers(cluster, queues, { CASSANDRA_HOSTS: `127.0.0.1:${linkPort}` })
  const urls = servers.map(({ url }) => url)
  const duels: Duel[] = []
  const clients = stack.use(new DisposableStack())

  function connectPlayer(duelNumber: number, seat: number, homes: readonly string[]) {
    const userId = `player-${duelNumber}-${seat}`
    return startSession(urls, userId, homes[seat] ?? 'main', { token: playerToken(userId) })
  }

  async function addDuels(count: number, { hasIdlePlayer = false, homes = REGIONS } = {}): Promise<Duel[]> {
    const first = duels.length
    const numbers = Array.from({ length: count }, (_, index) => first + index)
    const connectPair = async (number: number) => {
      const sessions = await Promise.all([connectPlayer(number, 0, homes), connectPlayer(number, 1, homes)])
      duels.push(clients.use(new Duel(sessions, hasIdlePlayer)))
    }

    await inParallel(numbers, connectPair, CONCURRENCY)
    await inParallel(duels.slice(first), (duel) => duel.start(), CONCURRENCY)
    return duels.slice(first)
  }

  async function stallStore(ms: number): Promise<void> {
    proxy.capacity = 0
    await sleep(ms)
    proxy.capacity = Infinity
  }

  async function failFirstRegion(fault: 'killed' | 'frozen'): Promise<void> {
    const [, server] = servers
    if (!server) throw new Error('the arena has no regions')

    if (fault === 'killed') await server.kill()
    else server.freeze()
  }

  /** Stops each duel just before it reads the match, so that no timer fires in between. Then ends the matches. */
  async function finish(): Promise<PlayedDuel[]> {
    const [url = ''] = urls
    const stopped: { duel: Duel; state: State }[] = []
    const read = async (duel: Duel) => {
      duel[Symbol.dispose]()
      stopped.push({ duel, state: await readState(url, duel) })
    }
    await inParallel(duels, read, CONCURRENCY)

    await inParallel(duels, (duel) => resign(url, duel), CONCURRENCY)
    await waitUntil(() => deliveredMatchIds.size === duels.length)
    return stopped.map(({ duel, state }) => ({
      duel,
      state,
      isResultDelivered: deliveredMatchIds.has(duel.matchId),
    }))
  }

  return Object.assign(stack.move(), {
    cluster,
    servers,
    urls,
    duels,
    proxy,
    euStoreLink,
    addDuels,
    readCpuMicros: async () => sum(await Promise.all(servers.map(cpuMicros))),
    stallStore,
    failFirstRegion,
    finish,
  })
}

/** Does not throw on a timeout, because the checks report what is missing. */
export async function waitUntil(isDone: () => boolean): Promise<void> {
  const deadlineMs = performance.now() + WAIT_TIMEOUT_MS
  while (!isDone() && performance.now() < deadlineMs) await sleep(POLL_MS)
}

async function startServers(cluster: Cluster, MATCH_QUEUES: object, euEnv: Env): Promise<ServerProcess[]> {
  const main = await cluster.addServer({ MATCH_QUEUES })
  const addRegion = async (region: string) => {
    const PORT = String(await freePorts(1))
    const settings = { PORT, PLAYER_URL: `http://127.0.0.1:${PORT}`, MATCH_QUEUES }
    return cluster.addRegion(main, region, { ...settings, ...(region === 'eu' && euEnv) })
  }

  const servers = [main, ...(await Promise.all(REGIONS.map(addRegion)))]
  for (const { url } of servers) await waitForRegions(url, REGIONS)
  return servers
}

export function readState(
  url: string,
  { matchId, sessions }: Duel,
  token = playerToken(sessions[0].userId),
): Promise<State> {
  const headers = { authorization: `Bearer ${token}` }
  return eventually(`the match ${matchId} can be read`, async () => {
    const response = await fetch(`${url}/game/matches/${matchId}`, { headers })
    return ((await response.json()) as { state?: State }).state
  })
}

async function resign(url: string, { matchId, sessions }: Duel): Promise<void> {
  const headers = {
    authorization: `Bearer ${playerToken(sessions[0].userId)}`,
    'content-type': 'application/json',
  }
  await eventually(`a player has left the match ${matchId}`, async () => {
    const response = await fetch(`${url}/game/matches/${matchId}/leave`, {
      method: 'POST',
      headers,
      body: '{}',
    })
    await response.body?.cancel()
    return response.ok
  })
}

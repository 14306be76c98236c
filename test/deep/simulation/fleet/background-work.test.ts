import { describe, expect, it } from '@jest/globals'
import { GOOD_LINKS } from '#src/lab/simulator/world/links.ts'
import { SimProcess } from '#support/simulation/world/sim-process.ts'
import { SimSocket } from '#support/simulation/world/sim-socket.ts'
import { HEALTHY_DATABASE } from '#support/simulation/fleet/database/faults.ts'
import { ALL_REPLICAS } from '#support/simulation/fleet/database/sites.ts'
import { randomPlan } from '#support/simulation/fleet/fleet-plan.ts'
import { FleetServer, NO_STUDIO } from '#support/simulation/fleet/fleet-server.ts'
import { FleetWorld } from '#support/simulation/fleet/fleet-world.ts'

const TTL_MS = 30_000
const REGIONS = ['eu', 'us']

/** Starts a main server and regional servers in two regions, without any faults. */
async function startFleet(serverCount: number) {
  const world = new FleetWorld(1, {
    ...randomPlan(1, 0),
    sessionSettings: { policy: 'resume', ttlMs: TTL_MS },
    retentionMs: 200_000,
    consistency: 'QUORUM',
    skewMs: 0,
    links: GOOD_LINKS,
    database: HEALTHY_DATABASE,
  })
  const { scheduler, network, database } = world
  const advance = (ms: number) => scheduler.runUntil(scheduler.nowMs + ms)
  const store = { statements: 0, stall: undefined as Promise<void> | undefined }
  /** Wraps a port, so that its calls are counted and wait for the end of a stall. */
  const intercept = <T extends object>(port: T, cost: number) =>
    new Proxy(port, {
      get(target, name) {
        const member: unknown = Reflect.get(target, name)
        if (typeof member !== 'function') return member
        // This method returns a list of promises.
        if (name === 'readClocks') return member.bind(target)
        return async (...args: unknown[]) => {
          store.statements += cost
          await store.stall
          return member.apply(target, args)
        }
      },
    })
  const servers = Array.from({ length: serverCount }, (_, index) => {
    const region = REGIONS[index % REGIONS.length] ?? ''
    const location = index
      ? { name: `server${index}`, region, mainUrl: 'http://main:8080' }
      : { name: 'main', region: 'main' }
    return new FleetServer(
      world,
      { ...location, dc: 'dc1' },
      { tables: (tables) => intercept(tables, 1), registry: (registry) => intercept(registry, 0) },
      NO_STUDIO,
    )
  })
  for (const server of servers) server.start()
  await advance(5_000)

  const players = new SimProcess('players', scheduler)
  const send = async (method: 'GET' | 'POST', url: string, body?: object) => {
    const response = await network.client(players).send({
      method,
      url,
      headers: { 'content-type': 'application/json' },
      ...(body && { body: JSON.stringify(body) }),
      signal: new AbortController().signal,
      maxResponseBytes: 100_000,
    })
    return JSON.parse(response.body)
  }
  const complete = async <T>(work: Promise<T>) => {
    let isSettled = false
    const settled = work.finally(() => (isSettled = true))
    for (let seconds = 0; seconds < 10; seconds++) if (!isSettled) await advance(1_000)
    // Virtual time stands still from here on, so waiting for unfinished work would hang.
    expect(isSettled).toBe(true)
    return settled
  }
  const connect = (origin: string, sessionId: string) => {
    const url = new URL(`/game/sessions/${sessionId}/live`, origin)
    const ping = () => {
      socket.send('{"type":"ping"}')
      players.arm(5_000, ping)
    }
    const listener = { opened: ping, message: () => {}, closed: () => {} }
    const socket: SimSocket = new SimSocket(network, world.random(sessionId), players, url, listener)
  }
  /** Starts sessions on the regional servers. Returns a function that reads their stored statuses. */
  const play = async (name: string, count: number, isConnected: boolean) => {
    const starts = Array.from({ length: count }, async (_, index) => {
      const { origin = '' } = servers[1 + (index % (serverCount - 1))] ?? {}
      const userId = `${name}-${index}`
      const { session_id: sessionId } = await send('POST', `${origin}/game/start`, { user_id: userId })
      if (isConnected) connect(origin, sessionId)
      return () => database.user(userId).row(sessionId, ALL_REPLICAS, scheduler.nowMs)?.session.status
    })
    const statuses = await complete(Promise.all(starts))
    return () => [...new Set(statuses.map((status) => status()))]
  }
  const stall = async (ms: number) => {
    store.stall = new Promise((resolve) => scheduler.after(ms, resolve))
    await advance(ms)
  }
  const get = (path: string) => complete(send('GET', `http://main:8080${path}`))
  return { servers, store, advance, play, stall, get }
}

describe('background work', () => {
  it('costs about as much on 10 servers as on 3, and every server knows the count', async () => {
    const measure = async (serverCount: number) => {
      const { store, advance, play, get } = await startFleet(serverCount)
      const statuses = await play('idle', 100, true)
      await advance(TTL_MS + 10_000)
      const before = store.statements
      await advance(TTL_MS)
      const statements = store.statements - before
      expect(statuses()).toEqual(['active'])
      const { servers } = await get('/api/servers')
      const counts = new Set<string>(
        servers.map(
          (one: { region: string; active_sessions: number }) => `${one.region} ${one.active_sessions}`,
        ),
      )
      expect([...counts].reduce((sum, count) => sum + Number(count.split(' ')[1]), 0)).toBe(100)
      return statements
    }
    const [few, many] = [await measure(3), await measure(10)]
    expect(many).toBeLessThan(1.5 * few)
  })

  it('[SES-28] expires abandoned sessions in a region that has lost all of its servers', async () => {
    const { servers, advance, play } = await startFleet(3)
    const statuses = await play('abandoned', 4, false)
    for (const server of servers.slice(1)) server.lose()
    await advance(2 * TTL_MS)
    expect(statuses()).toEqual(['expired'])
  })

  it('[SES-34] expires abandoned sessions but no connected player after the store stalls for two TTLs', async () => {
    const { advance, play, stall } = await startFleet(3)
    const connected = await play('connected', 20, true)
    await advance(2 * TTL_MS)
    const abandoned = await play('abandoned', 4, false)
    await stall(2 * TTL_MS)
    await advance(TTL_MS - 1_000)
    expect([connected(), abandoned()]).toEqual([['active'], ['active']])
    await advance(TTL_MS / 2)
    expect([connected(), abandoned()]).toEqual([['active'], ['expired']])
  })
})

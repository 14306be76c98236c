import { describe, expect, it } from '@jest/globals'
import { routeMatchEvents } from '#src/backend/hooks.ts'
import type { MatchStore } from '#src/backend/matches/ports.ts'
import { SHARDS } from '#src/backend/matches/reminders/reminders.ts'
import { queueDigest } from '#src/backend/matchmaking/queue-digests.ts'
import type { Queue, Queues } from '#src/backend/matchmaking/queue.ts'
import type { MeshMember } from '#src/backend/regions/discovery/mesh-port.ts'
import { rulesDigest } from '#src/backend/rules-vm/bundle.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { MAX_VALUE_BYTES } from '#src/mesh/wire/limits.ts'
import { directRules } from '#support/direct-rules.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { memoryMatchmaking, memoryMatchStore, NO_PEERS, testQueues } from '#support/memory-matches.ts'
import { recordingLogger } from '#support/recording-logger.ts'
import { regionServer } from '#support/region-server.ts'

const rules = directRules({ reduce: () => ({ state: 0 }), view: (state) => state })
const webhook = 'http://receiver'
const DUEL: Partial<Queue> = { name: 'duel', rules, webhook }
const DAILY: Partial<Queue> = { name: 'daily', rules, webhook, isAsync: true }
const ARENA: Partial<Queue> = { name: 'arena', rules }
const NEW_ARENA: Partial<Queue> = { ...ARENA, webhook, digest: 'changed0' }
const CURRENT = testQueues(DUEL, DAILY, ARENA)
const SWEEP_MS = 8_000

/** Servers that share a store, each with its own queues. The one named `main` is a main server. */
function createServers(queuesByServer: Record<string, Queues>) {
  const { runtime, advance } = manualRuntime()
  const memory = memoryMatchStore()
  const { log, lines } = recordingLogger()
  const sweepersByShard = new Map<string, Set<string>>()

  const member = (name: string, self?: string): MeshMember => ({
    name,
    address: name,
    isSelf: name === self,
    status: 'alive',
    descriptor: {
      ...regionServer(name),
      role: name === 'main' ? name : 'regional',
      ...server(name).descriptor,
    },
  })
  const createServer = (self: string, queues: Queues): ReturnType<typeof memoryMatchmaking> => {
    const listEntries: MatchStore['listEntries'] = (table, partition, ...rest) => {
      const shard = partition.replace(/ \d+$/, '')
      sweepersByShard.set(shard, new Set(sweepersByShard.get(shard)).add(self))
      return memory.listEntries(table, partition, ...rest)
    }
    const discovery: typeof NO_PEERS = {
      ...NO_PEERS,
      runId: self,
      members: () => Object.keys(queuesByServer).map((name) => member(name, self)),
      async send(name, topic, json) {
        if (topic === 'offers') server(name).receiveOffers(json)
        return true
      },
    }
    return memoryMatchmaking(runtime, { queues, store: { ...memory, listEntries }, log }, { discovery })
  }
  const servers = new Map(
    Object.entries(queuesByServer).map(([name, queues]) => [name, createServer(name, queues)]),
  )
  function server(name: string): ReturnType<typeof memoryMatchmaking> {
    const found = servers.get(name)
    if (!found) throw new Error(`there is no server named ${name}`)
    return found
  }
  for (const one of servers.values()) one.start()
  const context = () => ({ requestId: 'test', deadline: runtime.deadline(5_000), log: silentLogger })

  return {
    server,
    member,
    lines,
    /** Returns true if a player on each of the servers gets the same match. */
    async canMeet(queue: string, ...names: [string, string]): Promise<boolean> {
      const players = names.map((name) => ({ userId: `${queue} ${name}`, ...server(name).appDeps }))
      const request = { queue, skill: 0, pool: '', latenciesMs: { eu: 10 } }
      for (const { userId, tickets } of players)
        await tickets.create({ userId, number: undefined, request, isFromBackend: false }, context())
      await advance(1_000)

      const [a, b] = await Promise.all(players.map(({ userId, tickets }) => tickets.get(userId, context())))
      return a?.ticket.matchId !== undefined && a.ticket.matchId === b?.ticket.matchId
    },
    /** Returns the servers that sweep each shard that matches the pattern. */
    async sweepers(pattern: RegExp): Promise<Record<string, string[]>> {
      await advance(SWEEP_MS)
      const shards = [...sweepersByShard].filter(([shard]) => pattern.test(shard))
      return Object.fromEntries(shards.map(([shard, names]) => [shard, [...names].sort()]))
    },
  }
}

describe.each([
  ['changes', testQueues(DUEL, DAILY, NEW_ARENA)],
  ['removes', testQueues(DUEL, DAILY)],
  ['adds', testQueues({ name: 'solo' }, DUEL, DAILY, ARENA)],
])('a rollout that %s a queue', (_change, next) => {
  it("[UPG-90] lets the other queues' players meet", async () => {
    const servers = createServers({ main: CURRENT, eu: CURRENT, us: next })
    expect(await servers.canMeet('duel', 'eu', 'us')).toBe(true)
  })

  it("[UPG-90] leaves each shard of the other queues' reminders with its one server", async () => {
    const others = /^(duel|daily) /
    const before = await createServers({ eu: CURRENT, us: CURRENT, asia: CURRENT }).sweepers(others)
    const during = await createServers({ eu: CURRENT, us: next, asia: CURRENT }).sweepers(others)

    // Results, timers, deadlines and notifications.
    expect(Object.values(before).flat()).toHaveLength(4 * SHARDS)
    expect(new Set(Object.values(before).flat()).size).toBe(3)
    expect(during).toEqual(before)
  })
})

describe('a queue that the servers define differently', () => {
  const next = testQueues(DUEL, NEW_ARENA)

  it('[UPG-92] has a matcher for each definition', async () => {
    const files = { main: CURRENT, eu: next, us: next }
    expect(await createServers(files).canMeet('arena', 'main', 'eu')).toBe(false)
    expect(await createServers(files).canMeet('arena', 'eu', 'us')).toBe(true)
  })

  it('[UPG-92] is swept even if the main server lacks the queue or its webhook', async () => {
    const servers = createServers({ main: testQueues(ARENA), eu: next })
    expect(Object.values(await servers.sweepers(/^(arena \d|duel)/)).flat()).toEqual(
      Array(3 * SHARDS).fill('eu'),
    )
  })

  it('[UPG-92] includes a queue whose webhooks go to a hook that only one server has', async () => {
    const { queues } = routeMatchEvents(() => {}, CURRENT, { send: async () => {} })
    const servers = createServers({ main: CURRENT, eu: queues })
    expect(Object.values(await servers.sweepers(/^arena \d/)).flat()).toEqual(Array(SHARDS).fill('eu'))
    expect(await servers.canMeet('duel', 'main', 'eu')).toBe(true)
  })

  it('[UPG-93] is logged once for each peer', () => {
    const { server, member, lines } = createServers({ main: CURRENT, eu: CURRENT, us: next })
    for (const peer of ['eu', 'us', 'eu', 'us']) server('main').compareQueues(member(peer))
    expect(lines.map((line) => JSON.parse(line))).toMatchObject([
      { level: 'warn', server: 'us', queues: 'daily, arena' },
    ])
  })
})

it('[UPG-91] a digest covers the contents of the rules, but not their path, line endings or import order', () => {
  const digest = (path: string, ...sources: Parameters<typeof rulesDigest>) =>
    queueDigest({ teams: 2, rules: path }, rulesDigest(...sources))

  expect(digest('C:\\game\\rules.ts', 'a\r\n', ['c', 'b'])).toBe(digest('./rules.ts', 'a\n', ['b', 'c']))
  expect(digest('./rules.ts', 'a', ['b'])).not.toBe(digest('./rules.ts', 'a', ['c']))
  expect(digest('./rules.ts', 'a', ['b'])).not.toBe(digest('./rules.ts', 'b', ['a']))
})

it('a descriptor with 100 queues of the longest names fits in a mesh entry four times', () => {
  const names = Array.from({ length: 100 }, (_, index) => String(index).padEnd(32, 'x'))
  const file = testQueues(...names.map((name) => ({ name, digest: queueDigest({}) })))
  const { queues } = routeMatchEvents(() => {}, file, { send: async () => {} })
  const { descriptor } = memoryMatchmaking(manualRuntime().runtime, { queues })

  // The mesh's metadata holds the descriptor as a string of JSON.
  expect(JSON.stringify(JSON.stringify({ ...regionServer('eu'), ...descriptor })).length).toBeLessThan(
    MAX_VALUE_BYTES / 4,
  )
})

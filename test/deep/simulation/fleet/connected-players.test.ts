import { describe, expect, it } from '@jest/globals'
import { GOOD_LINKS } from '#src/lab/simulator/world/links.ts'
import { directRules } from '#support/direct-rules.ts'
import { testQueues } from '#support/memory-matches.ts'
import { HEALTHY_DATABASE } from '#support/simulation/fleet/database/faults.ts'
import { ALL_REPLICAS } from '#support/simulation/fleet/database/sites.ts'
import { randomPlan } from '#support/simulation/fleet/fleet-plan.ts'
import { FleetServer, NO_STUDIO, type Sabotage } from '#support/simulation/fleet/fleet-server.ts'
import { FleetWorld } from '#support/simulation/fleet/fleet-world.ts'
import { PlayerClient } from '#support/simulation/fleet/player-client.ts'
import { TURN_RULES, type TurnState } from '#support/simulation/fleet/turns/turn-rules.ts'
import { withMethods } from '#support/simulation/planted/planted-bug.ts'

const TTL_MS = 300_000
/** Each of a match's two players moves every 8 seconds. */
const THINKING_MS = 4_000
const GROUP_SIZE = 8
const QUEUES = testQueues(
  { name: 'playing', rules: directRules(TURN_RULES) },
  { name: 'seated', rules: directRules({ reduce: () => ({ state: 0 }), view: () => null }) },
)

interface View {
  readonly match_id: string
  readonly state_version: number
  readonly state: TurnState | null
}

/** Starts two servers without faults, and records the arguments of their statements. */
async function startFleet(ttlMs = TTL_MS) {
  const world = new FleetWorld(1, {
    ...randomPlan(1, 0),
    sessionSettings: { policy: 'resume', ttlMs },
    retentionMs: 0,
    consistency: 'QUORUM',
    skewMs: 0,
    links: GOOD_LINKS,
    database: HEALTHY_DATABASE,
  })
  const advance = (ms: number) => world.scheduler.runUntil(world.scheduler.nowMs + ms)

  const statements: string[] = []
  const record = <T extends object>(port: T) =>
    new Proxy(port, {
      get(target, name) {
        const member: unknown = Reflect.get(target, name)
        if (typeof member !== 'function') return member
        return (...args: unknown[]) => {
          const rows = name === 'write' && Array.isArray(args[0]) ? args[0] : [args]
          statements.push(...rows.map((row) => JSON.stringify(row)))
          return member.apply(target, args)
        }
      },
    })
  const ports: Sabotage = {
    // The simulation runs the hourly repair sweep every few seconds, so it is left out.
    tables: (tables) => record(withMethods(tables, { readAuthorityPage: async () => ({ rows: [] }) })),
    matches: record,
  }
  const servers = ['main', 'main2'].map(
    (name) =>
      new FleetServer(world, { name, region: 'main', dc: 'dc1' }, ports, { ...NO_STUDIO, queues: QUEUES }),
  )
  for (const server of servers) server.start()
  await advance(5_000)

  const play = async (client: PlayerClient<View>, ids: Set<string>, queue: string) => {
    const { userId } = client
    const sessionId = QUEUES.has(queue)
      ? await client.joinQueue(queue)
      : JSON.parse(await client.send('POST', '/game/start', { user_id: userId })).session_id
    ids.add(userId).add(sessionId)

    let turn = 0
    const takeTurn = ({ match }: { match: View | undefined }) => {
      if (match) ids.add(match.match_id)
      if (match?.state?.mover !== userId || match.state.turn <= turn) return
      turn = match.state.turn
      const fields = { move: turn, state_version: match.state_version, update_id: String(turn) }
      void client.runtime.sleep(THINKING_MS).then(() => client.move(match.match_id, fields))
    }
    await client.listen(sessionId, takeTurn, QUEUES.has(queue))
  }

  /** Returns a function that counts the statements about these players. Opponents are on different servers. */
  const addGroup = async (name: string) => {
    const ids = new Set<string>()
    for (let pair = 0; pair < GROUP_SIZE / 2; pair++) {
      for (const server of servers)
        void play(new PlayerClient(world, `${name}-${pair}-${server.name}`, [server.origin]), ids, name)
      await advance(2_000)
    }
    return () => statements.filter((statement) => [...ids].some((id) => statement.includes(id))).length
  }
  return { world, servers, advance, statements, addGroup }
}

describe('a connected player whose session is older than its TTL', () => {
  it('[LOAD-504] costs few statements apart from moves', async () => {
    const { advance, statements, addGroup } = await startFleet()
    const groups = [await addGroup('playing'), await addGroup('idle'), await addGroup('seated')]
    await advance(TTL_MS + 10_000)
    statements.length = 0
    await advance(TTL_MS)

    const [playing, idle, seated] = groups.map((count) => count() / GROUP_SIZE / (TTL_MS / 1_000))
    expect(playing).toBeLessThanOrEqual(0.16)
    expect(idle).toBeLessThanOrEqual(0.06)
    // These players lack the real client's poll, which makes two reads every 30 seconds.
    expect(seated).toBeLessThanOrEqual(0.21 - 2 / 30)

    // The lower limits show that the moves, the ticket polls and the match polls were counted.
    expect(playing).toBeGreaterThan(1 / 8)
    expect(idle).toBeGreaterThan(1 / 30)
    expect(seated).toBeGreaterThan(1 / 10)
  })
})

describe('a player whose server fails during a match', () => {
  it.each([
    ['the opponent is on the new server', 'main', 0, 4],
    ['the match is new to that server', 'main2', 0, 5],
    ['the session is also older than its TTL', 'main2', TTL_MS, 6],
  ])(
    '[LOAD-24] costs few statements until they can move, if %s',
    async (_title, opponentAt, ttlMs, count) => {
      const { world, servers, advance, statements } = await startFleet(ttlMs)
      const clientAt = (userId: string, serverName: string) => {
        const origins = servers.filter(({ name }) => name === serverName).map(({ origin }) => origin)
        return new PlayerClient<View>(world, userId, origins)
      }
      const join = async (client: PlayerClient<View>) => {
        const id = await client.joinQueue('seated')
        void client.listen(id, () => {})
        return id
      }
      const joined = Promise.all([join(clientAt('ann', 'main2')), join(clientAt('bob', opponentAt))])
      await advance(ttlMs + 10_000)
      const [sessionId] = await joined

      servers[1]?.lose()
      statements.length = 0
      const ids = new Set(['"ann"', sessionId])
      void clientAt('ann', 'main').listen(sessionId, ({ match }) => void (match && ids.add(match.match_id)))
      // This includes the write that records the player's new server.
      await advance(1_500)

      expect(ids.size).toBe(3)
      expect(statements.filter((text) => [...ids].some((id) => text.includes(id)))).toHaveLength(count)
    },
  )
})

describe('a disconnected session', () => {
  it('[SES-35] lasts for about its TTL, whether its socket closes or its server crashes', async () => {
    const { world, servers, advance } = await startFleet()
    const connect = async (client: PlayerClient<View>) => {
      const session = JSON.parse(await client.send('POST', '/game/start', { user_id: client.userId }))
      await client.listen(session.session_id, () => {})
      const disconnectedAtMs = world.trueMs

      return () => {
        const row = world.database
          .user(client.userId)
          .row(session.session_id, ALL_REPLICAS, world.scheduler.nowMs)
        return row?.session.status === 'expired' ? row.session.exitedAtMs - disconnectedAtMs : Infinity
      }
    }

    // The players arrive over a whole poll interval, so their last polls have different ages.
    const players = []
    for (let index = 0; index < 20; index++) {
      for (const { name, origin } of servers) {
        const client = new PlayerClient<View>(world, `${name}-${index}`, [origin])
        players.push({ client, lifetime: connect(client) })
      }
      await advance(5_000)
    }
    servers[1]?.lose()
    for (const { client } of players) client.socket?.close()
    await advance(1.5 * TTL_MS)

    const lifetimesMs = await Promise.all(players.map(async ({ lifetime }) => (await lifetime)()))
    // A poll can be one second late.
    expect(Math.min(...lifetimesMs)).toBeGreaterThanOrEqual(TTL_MS - 31_000)
    expect(Math.max(...lifetimesMs)).toBeLessThanOrEqual(TTL_MS + 71_000)
  })
})

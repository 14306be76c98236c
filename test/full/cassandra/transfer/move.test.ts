import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import { type Move, type State, TURN_MS } from '#support/load/timed-rules.ts'
import { writeExportFile } from '#src/cli/transfer/export-file.ts'
import { connect, type GameSession, type Match } from '#src/client/index.ts'
import { inTime, testHosts, testKeyspace, type TestKeyspace } from '#support/cassandra/keyspaces.ts'
import { runGamemesh } from '#support/e2e/gamemesh-process.ts'
import { ProcessCluster, waitForRegions } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { DUEL_QUEUES } from '#support/queues.ts'
import { samplePlayers } from '#support/sample-players.ts'
import type { Env } from '#support/server-process.ts'
import { startStudioServer, WEBHOOK_ENV } from '#support/studio-server.ts'
import { TURNS } from './rules.ts'

const SESSION_TTL_MS = 20_000
const DOWNTIME_MS = 4 * TURN_MS
const SUCCESS = expect.objectContaining({ status: 0 })

type TimedMatch = Match<{ state: State; move: Move }>

let cleanup: AsyncDisposableStack
let keyspace: TestKeyspace
let onCassandra: Env

beforeEach(async () => {
  cleanup = new AsyncDisposableStack()
  keyspace = cleanup.adopt(await testKeyspace(), (held) => held.drop())
  onCassandra = {
    STORAGE: 'cassandra',
    CASSANDRA_HOSTS: testHosts().join(),
    CASSANDRA_KEYSPACE: keyspace.name,
  }
})
afterEach(() => cleanup.disposeAsync())

function spawnCommand(cluster: ProcessCluster, args: string[], settings?: Env) {
  return runGamemesh(args, { folder: cluster.folder, environment: cluster.environment(settings) })
}

async function startPlayer(cluster: ProcessCluster, url: string, userId: string): Promise<GameSession> {
  const token = (await cluster.run(['token', '--player', userId])).stdout.trim()
  const client = await connect(url, { token })
  return cleanup.adopt(await client.start(userId), (session) => session.disconnect())
}

async function playTurns(seats: readonly TimedMatch[], from: number, to: number): Promise<void> {
  for (let turn = from; turn < to; turn++) await seats[turn % 2]?.move({ id: turn, turn })
}

describe('a move from one server to Cassandra', () => {
  it('[OPS-704] costs open clients no turn, session, lobby, ticket or result, although it outlasts their timers', async () => {
    const results = new Map<string, unknown>()
    let acceptsResults = false
    using receiver = await startStudioServer(
      (body: { data: { match_id: string; result: unknown } }, response) => {
        if (acceptsResults) results.set(body.data.match_id, body.data.result)
        response.writeHead(acceptsResults ? 204 : 503).end()
      },
    )
    const timed = { ...DUEL_QUEUES.duel, rules: join(import.meta.dirname, 'rules.ts'), webhook: receiver.url }
    await using cluster = new ProcessCluster({
      ...WEBHOOK_ENV,
      PLAYER_KEY: 'the secret of the login service 01',
      SESSION_TTL_SECONDS: String(SESSION_TTL_MS / 1_000),
      MATCH_QUEUES: { ...DUEL_QUEUES, timed },
    })
    const single = await cluster.addServer()
    const arrive = (userId: string) => startPlayer(cluster, single.url, userId)

    const rivals = [await arrive('alice'), await arrive('bob')]
    const host = await arrive('host')
    const waiter = await arrive('waiter')
    const lobby = await host.createLobby('duel')
    const waiting = waiter.play('duel')
    const startMatch = () =>
      Promise.all(rivals.map((session) => session.play<{ state: State; move: Move }>('timed')))
    const undelivered = await startMatch()
    await playTurns(undelivered, 0, TURNS)
    await eventually('both see the end', () => undelivered.every(({ status }) => status === 'ended'))
    const running = await startMatch()
    await playTurns(running, 0, 3)

    await single.stop()
    const downtime = sleep(DOWNTIME_MS)
    expect(await spawnCommand(cluster, ['export', 'file']).finished).toEqual(SUCCESS)
    expect(await spawnCommand(cluster, ['import', 'file'], onCassandra).finished).toEqual(SUCCESS)
    await downtime

    acceptsResults = true
    const reconnected = rivals.map(
      (session) =>
        new Promise((resolve) =>
          session.on('connection', ({ status }) => status === 'live' && resolve(status)),
        ),
    )
    await Promise.all([
      cluster.addServer({ ...onCassandra, PORT: String(single.port) }),
      ...['eu', 'us'].map((REGION) =>
        cluster.addServer({ ...onCassandra, REGION, MAIN_SERVER_URL: single.url }),
      ),
      Promise.all(reconnected).then(() => playTurns(running, 3, TURNS)),
    ])
    await waitForRegions(single.url, ['eu', 'us'])

    expect((await (await arrive('friend')).joinLobby(lobby.code ?? '')).id).toBe(lobby.id)
    expect((await (await arrive('newcomer')).play('duel')).id).toBe((await waiting).id)

    await eventually('both results are delivered', () => results.size === 2)
    expect([...results.values()]).toEqual([{ lostTurns: 0 }, { lostTurns: 0 }])

    // A new server expires nothing during its first TTL.
    await sleep(SESSION_TTL_MS)
    for (const { id } of [...rivals, host, waiter]) {
      const { stdout } = await cluster.run(['sessions', 'show', id, '--json'], onCassandra)
      expect(JSON.parse(stdout)).toMatchObject({ status: 'active' })
    }
    expect((await cluster.run(['export', 'again'], onCassandra)).stderr).toContain('stop all servers')
  })

  it('[OPS-703] keeps servers out after the import is killed, until it has been repeated', async () => {
    await using cluster = new ProcessCluster(onCassandra)
    await writeExportFile(join(cluster.folder, 'file'), samplePlayers(12_000))

    const killed = spawnCommand(cluster, ['import', 'file'])
    await eventually('it writes', async () => (await keyspace.cql('SELECT * FROM KS.players LIMIT 1'))[0])
    killed.signal('SIGKILL')
    expect(await killed.finished).toMatchObject({ signal: 'SIGKILL' })
    await expect(cluster.addServer()).rejects.toThrow('an import into this store is not complete')

    expect(await spawnCommand(cluster, ['import', 'file']).finished).toEqual(SUCCESS)
    await cluster.addServer()

    const store = cleanup.adopt(await keyspace.open(), (held) => held.close())
    const best = await inTime(60_000, (deadline) => store.players.best(100, deadline))
    expect(best.map(({ state }) => Number(state.score))).toEqual(
      Array.from({ length: 100 }, (_, rank) => 11_999 - rank),
    )
    expect(await inTime(60_000, (deadline) => store.countActive('main', deadline))).toBe(1_200)
  })
})

import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer } from 'node:net'
import { join } from 'node:path'
import { MAX_RULES_STATE_BYTES } from '../../src/backend/matches/match-config.ts'
import { inParallel } from '../../test/support/load/server-cluster.ts'
import type { Env } from '../../test/support/server-process.ts'
import type { MeasuredNode } from '../cassandra/node.ts'
import { play } from '../saturation/loads.ts'
import { type Machine, RunningSystem } from '../saturation/running-system.ts'
import { gamemesh } from '../saturation/systems/gamemesh.ts'
import { sum } from '../statistics.ts'

const ROUNDS = 10
const MOVES_IN_FLIGHT = 16
/** Cassandra deletes a segment after a flush, so each one must be seen before then. */
const SEGMENT_POLL_MS = 50
const MIB = 2 ** 20

export interface Load {
  readonly players: number
  readonly seconds: number
}

export type CassandraCost = Awaited<ReturnType<typeof measureOnCassandra>>

export async function measureOnEmbeddedStore(stateKib: number, machine: Machine, load: Load) {
  await using running = await RunningSystem.start(gameOfSize(stateKib, machine), machine)
  await running.growTo(load.players)
  await playRounds(running)
  return { stateKib, serverMs: (await play(running, load.seconds)).cpuMicrosPerMove / 1_000 }
}

/** Uses a new keyspace. Every figure is per move, unless its name says otherwise. */
export async function measureOnCassandra(stateKib: number, node: MeasuredNode, machine: Machine, load: Load) {
  const keyspace = `state_${stateKib}`
  const paxosMibBefore = node.sizeMib('system', 'paxos')
  await using stack = new AsyncDisposableStack()
  const proxy = stack.use(await startCountingProxy(node.host))
  const storeEnv = { STORAGE: 'cassandra', CASSANDRA_HOSTS: proxy.address, CASSANDRA_KEYSPACE: keyspace }
  const running = stack.use(await RunningSystem.start(gameOfSize(stateKib, machine, storeEnv), machine))
  await running.growTo(load.players)
  const matches = running.tables.length

  const sentBytesBefore = proxy.sentBytes()
  const commitLogBytes = await countCommitLogBytes(node, () => playRounds(running))
  const sentBytes = proxy.sentBytes() - sentBytesBefore

  const paced = await play(running, load.seconds)
  await stack.disposeAsync()
  await node.compact(keyspace)

  return {
    stateKib,
    serverMs: paced.cpuMicrosPerMove / 1_000,
    cassandraMs: (1_000 * paced.shares.store) / paced.movesPerSecond,
    playerBytes: paced.bytesPerMove / 2,
    cassandraBytes: sentBytes / (ROUNDS * matches),
    commitLogBytes: commitLogBytes / (ROUNDS * matches),
    tableBytesPerMatch: (node.sizeMib(keyspace, 'matches') * MIB) / matches,
    paxosBytesPerMatch: ((node.sizeMib('system', 'paxos') - paxosMibBefore) * MIB) / matches,
  }
}

/** Makes a fixed number of moves in every match, which also warms up the server. */
async function playRounds(running: RunningSystem): Promise<void> {
  using load = new DisposableStack()
  load.use(running.startPings())
  for (let round = 0; round < ROUNDS; round++)
    await inParallel(running.tables, (table) => table.move(), MOVES_IN_FLIGHT)
}

function gameOfSize(stateKib: number, { directory }: Machine, storeEnv: Env = {}) {
  const queue = { rules: writeRules(directory, stateKib), max_state_kib: MAX_RULES_STATE_BYTES / 1024 }
  return gamemesh(`${stateKib} KiB`, join(import.meta.dirname, '../..'), { storeEnv, queue })
}

function writeRules(directory: string, stateKib: number): string {
  const path = join(directory, `rules-${stateKib}.js`)
  const source = JSON.stringify(join(import.meta.dirname, 'rules.ts'))
  writeFileSync(
    path,
    `import { createRules } from ${source}\nexport const { reduce, view } = createRules(${stateKib})\n`,
  )
  return path
}

async function countCommitLogBytes(node: MeasuredNode, work: () => Promise<void>): Promise<number> {
  const sizes = new Map<string, number>()
  function poll(): number {
    for (const [file, bytes] of node.commitLogSegments())
      sizes.set(file, Math.max(bytes, sizes.get(file) ?? 0))
    return sum([...sizes.values()])
  }

  const bytesBefore = poll()
  const timer = setInterval(poll, SEGMENT_POLL_MS)
  await work().finally(() => clearInterval(timer))
  return poll() - bytesBefore
}

/** Counts the bytes that a server sends to Cassandra. */
async function startCountingProxy(target: string) {
  const [host = '', port = '9042'] = target.split(':')
  let sentBytes = 0
  const server = createServer({ noDelay: true }, (client) => {
    const upstream = connect({ host, port: Number(port), noDelay: true })
    client.on('data', (data) => (sentBytes += data.length))
    client.on('error', () => upstream.destroy())
    upstream.on('error', () => client.destroy())
    client.pipe(upstream).pipe(client)
  })
  await once(server.listen(0, host), 'listening')

  return {
    address: `${host}:${(server.address() as AddressInfo).port}`,
    sentBytes: () => sentBytes,
    [Symbol.dispose]: () => void server.close(),
  }
}

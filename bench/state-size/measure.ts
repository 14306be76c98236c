import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer } from 'node:net'
import { join } from 'node:path'
import { MAX_RULES_STATE_BYTES } from '../../src/backend/matches/match-config.ts'
import { inParallel } from '../../test/support/load/server-cluster.ts'
import type { MeasuredNode } from '../cassandra/node.ts'
import { play } from '../saturation/loads.ts'
import { type Machine, RunningSystem } from '../saturation/running-system.ts'
import { gamemesh } from '../saturation/systems/gamemesh.ts'
import { sum } from '../statistics.ts'

const COUNTED_ROUNDS = 10
const MOVES_IN_FLIGHT = 16
/** Cassandra deletes a segment after a flush, so each one must be seen before then. */
const SEGMENT_POLL_MS = 50
const MIB = 2 ** 20

export interface Load {
  readonly players: number
  readonly seconds: number
}

export type Cost = Awaited<ReturnType<typeof measure>>

/** Plays matches of one size on a new server and in a new keyspace. Every figure is per move, unless its name says otherwise. */
export async function measure(
  stateKib: number,
  node: MeasuredNode,
  machine: Machine,
  { players, seconds }: Load,
) {
  const keyspace = `state_${stateKib}`
  const paxosMibBefore = node.sizeMib('system', 'paxos')
  await using stack = new AsyncDisposableStack()
  const proxy = stack.use(await startCountingProxy(node.host))
  const system = gamemesh(`${stateKib} KiB`, join(import.meta.dirname, '../..'), {
    storeEnv: { STORAGE: 'cassandra', CASSANDRA_HOSTS: proxy.address, CASSANDRA_KEYSPACE: keyspace },
    queue: { rules: writeRules(machine.directory, stateKib), max_state_kib: MAX_RULES_STATE_BYTES / 1024 },
  })
  const running = stack.use(await RunningSystem.start(system, machine))
  await running.growTo(players)
  const { tables } = running

  // A fixed number of moves counts the bytes, and also warms up the server.
  const sentBytesBefore = proxy.sentBytes()
  const commitLogBytes = await countCommitLogBytes(node, async () => {
    using load = new DisposableStack()
    load.use(running.startPings())
    for (let round = 0; round < COUNTED_ROUNDS; round++)
      await inParallel(tables, (table) => table.move(), MOVES_IN_FLIGHT)
  })
  const sentBytes = proxy.sentBytes() - sentBytesBefore
  const countedMoves = COUNTED_ROUNDS * tables.length

  const paced = await play(running, seconds)
  await stack.disposeAsync()
  await node.compact(keyspace)

  return {
    stateKib,
    serverMs: paced.cpuMicrosPerMove / 1_000,
    cassandraMs: (1_000 * paced.shares.store) / paced.movesPerSecond,
    playerBytes: paced.bytesPerMove / 2,
    cassandraBytes: sentBytes / countedMoves,
    commitLogBytes: commitLogBytes / countedMoves,
    tableBytesPerMatch: (node.sizeMib(keyspace, 'matches') * MIB) / tables.length,
    paxosBytesPerMatch: ((node.sizeMib('system', 'paxos') - paxosMibBefore) * MIB) / tables.length,
  }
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

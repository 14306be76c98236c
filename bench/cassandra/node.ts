import { globSync, statSync } from 'node:fs'
import cassandra from 'cassandra-driver'
import { startWithJava } from '../../test/support/cassandra/java/cluster.ts'
import { cpuMicros, threadCpuMicros } from '../saturation/linux.ts'
import { play, saturate } from '../saturation/loads.ts'
import type { RunningSystem } from '../saturation/running-system.ts'

const WARM_UP_ROUND_SECONDS = 10
const MAX_WARM_UP_ROUNDS = 20
/** The node is warm once Java's compiler uses less than this share of a core. */
const WARM_COMPILER_SHARE = 0.05
const MIB = 2 ** 20
const BLOCK_BYTES = 512

export type MeasuredNode = Awaited<ReturnType<typeof startNode>>

/** Starts Cassandra without Docker, so that its threads and its files can be measured. */
export async function startNode(folder: string, { nodetool = false } = {}) {
  await using stack = new AsyncDisposableStack()
  const cluster = await startWithJava({ folder, dedicated: true, nodetool })
  stack.defer(() => cluster.stop())
  const [host = ''] = cluster.hosts
  const pid = Number(cluster.nodes[0]?.pid)
  const client = new cassandra.Client({ contactPoints: [host], localDataCenter: 'main' })
  stack.defer(() => client.shutdown())

  const compilerMicros = () => threadCpuMicros(pid, /Compiler/)

  /** Saturation makes the code hot, and the steady load then leaves the compiler time to compile it. */
  async function warmUp(running: RunningSystem): Promise<void> {
    for (let round = 0; round < MAX_WARM_UP_ROUNDS; round++) {
      const [startMs, before] = [performance.now(), compilerMicros()]
      await saturate(running, WARM_UP_ROUND_SECONDS)
      await play(running, WARM_UP_ROUND_SECONDS)

      const share = (compilerMicros() - before) / (performance.now() - startMs) / 1_000
      console.error(`  warming up: Java's compiler uses ${share.toFixed(2)} cores`)
      if (share < WARM_COMPILER_SHARE) return
    }
    console.error('Warning: Cassandra is still warming up')
  }

  /** Excludes the rows that are only in memory and in the commit log. */
  function sizeMib(keyspace: string, table = '*'): number {
    const files = globSync(`${folder}/*/node1/data/data/${keyspace}/${table}-*/*.db`)
    // A compaction can delete a file at any time.
    return files.reduce((sum, file) => sum + (statSync(file, { throwIfNoEntry: false })?.size ?? 0), 0) / MIB
  }

  /** Leaves one copy of each row on disk, including those in `system.paxos`. It needs `nodetool`. */
  async function compact(keyspace: string): Promise<void> {
    await cluster.shell?.(
      `nodetool flush; nodetool compact ${keyspace} matches; nodetool compact system paxos`,
    )
  }

  /** Returns the bytes that have been written to each of the commit log's current segments, which are sparse files. */
  function commitLogSegments(): [file: string, bytes: number][] {
    const files = globSync(`${folder}/*/node1/data/commitlog/*.log`)
    return files.map((file) => [file, (statSync(file, { throwIfNoEntry: false })?.blocks ?? 0) * BLOCK_BYTES])
  }

  /** Returns the 99th percentile of each table's recent reads. */
  async function tombstonesPerRead(keyspace: string): Promise<Record<string, number>> {
    const { rows } = await client.execute('SELECT * FROM system_views.tombstones_per_read')
    const tables = rows.filter((row) => row['keyspace_name'] === keyspace)
    return Object.fromEntries(tables.map((row) => [row['table_name'], row['p99th']]))
  }

  return Object.assign(stack.move(), {
    host,
    cpuMicros: () => cpuMicros(pid),
    compilerMicros,
    warmUp,
    sizeMib,
    compact,
    commitLogSegments,
    tombstonesPerRead,
  })
}

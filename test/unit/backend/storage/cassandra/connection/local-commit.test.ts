import { describe, expect, it } from '@jest/globals'
import {
  LocalCommitGuard,
  RECHECK_INTERVAL_MS,
} from '#src/backend/storage/cassandra/connection/local-commit.ts'
import type { CassandraNode } from '#src/backend/storage/cassandra/checks/node-settings.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { recordingLogger } from '#support/recording-logger.ts'
import { nodesIn } from '../sessions/clusters.ts'

const SAFE_NODES = nodesIn({ eu: 1, us: 1, asia: 1 })

function startGuard(nodes: readonly CassandraNode[]) {
  const { runtime, advance } = manualRuntime()
  const { log, lines } = recordingLogger()
  const cluster = { nodes, down: '', reads: 0 }
  const guard = new LocalCommitGuard({
    hosts: () =>
      cluster.nodes.map(({ address, dataCenter }) => ({
        address,
        datacenter: dataCenter,
        isUp: () => address !== cluster.down,
      })),
    readNodes: async () => {
      cluster.reads++
      return cluster.nodes
    },
    runtime,
    log,
  })
  guard.start(nodes)
  return { guard, cluster, lines, recheck: () => advance(RECHECK_INTERVAL_MS) }
}

describe('[SITE-20] a commit at LOCAL_QUORUM', () => {
  it.each([
    nodesIn({ witness: 1 }, { paxos_variant: 'v1' }),
    nodesIn({ witness: 1 }, { paxos_variant: 'v2_without_linearizable_reads' }),
    nodesIn({ witness: 1 }, { paxos_state_purging: 'gc_grace' }),
    [{ address: 'witness1', dataCenter: 'witness' }],
  ])('is unsafe with the node %j', (node) => {
    expect(startGuard([...SAFE_NODES, node]).guard.isSafe()).toBe(false)
  })

  it('becomes unsafe as soon as a node goes down', () => {
    const { guard, cluster } = startGuard(SAFE_NODES)
    expect(guard.isSafe()).toBe(true)
    cluster.down = 'us1'
    expect(guard.isSafe()).toBe(false)
  })

  it('is unsafe from the moment a node joins until its settings have been read', async () => {
    const { guard, cluster, recheck } = startGuard(SAFE_NODES)
    cluster.nodes = [...SAFE_NODES, ...nodesIn({ witness: 1 })]
    expect(guard.isSafe()).toBe(false)
    await recheck()
    expect(guard.isSafe()).toBe(true)
  })

  it('follows changed settings, and logs each switch once', async () => {
    const { guard, cluster, lines, recheck } = startGuard(SAFE_NODES)
    cluster.nodes = [...nodesIn({ eu: 1, us: 1 }), ...nodesIn({ asia: 1 }, { paxos_variant: 'v1' })]
    await recheck()
    expect(guard.isSafe()).toBe(false)
    await recheck()
    cluster.nodes = SAFE_NODES
    await recheck()
    expect(guard.isSafe()).toBe(true)
    expect(lines.map((line) => JSON.parse(line))).toMatchObject([
      { level: 'warn', message: expect.stringContaining('commit at QUORUM'), nodes: 'asia1' },
      { level: 'info', message: expect.stringContaining('commit at LOCAL_QUORUM') },
    ])
  })

  it('is not rechecked in a single data center, or after the guard has stopped', async () => {
    const [single, stopped] = [startGuard(nodesIn({ eu: 3 })), startGuard(SAFE_NODES)]
    stopped.guard.stop()
    await single.recheck()
    await stopped.recheck()
    expect([single.cluster.reads, stopped.cluster.reads]).toEqual([0, 0])
  })
})

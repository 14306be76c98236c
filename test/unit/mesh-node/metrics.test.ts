import { describe, expect, it } from '@jest/globals'
import type { MemberEventKind, MemberInfo, NodeEvent, NodeStats } from '#src/mesh/sdk/node-event.ts'
import { MAX_PHI_PEERS, createMeshMetrics } from '#src/mesh-node/metrics.ts'

const STATS: NodeStats = {
  name: 'n',
  address: 'h:1',
  generation: 1,
  members: { alive: 2, suspect: 1, dead: 0, left: 0 },
  keys: 1,
  unwritten: 2,
  early: 0,
  openQueries: 0,
  rejectedInputs: 0,
  engine: {
    entries: 4,
    bytes: 44,
    hash: { low: 0, high: 0 },
    localHealth: 1,
    waitingWrites: 4,
    updatesPerSecond: 10,
    overloads: 0,
  },
  transport: {
    framesIn: 5,
    framesOut: 7,
    bytesIn: 100,
    bytesOut: 200,
    links: 2,
    queuedFrames: 3,
    dropped: { too_large: 1 },
    rejected: {},
  },
}

function member(name: string, generation = 1): MemberInfo {
  return { name, address: 'h:1', generation, incarnation: 0, status: 'alive', metadata: {}, isSelf: false }
}

/** Creates metrics for a fake node with the given members. The test emits the node's events. */
function measured(members: readonly MemberInfo[] = [], writtenMsAgo = 0) {
  let listener: (event: NodeEvent) => unknown = () => {}
  const written = { stamp: { node: 'other', nanos: BigInt(Date.now() - writtenMsAgo) * 1_000_000n } }
  const metrics = createMeshMetrics({
    name: 'n',
    stats: () => STATS,
    members: () => [...members],
    phi: (name) => Number(name.slice(1)),
    get: () => written as never,
    onEvent(added) {
      listener = added
      return () => {}
    },
  })
  const lines = async () =>
    (await metrics.text()).text.split('\n').filter((line) => line.startsWith('gossip_'))
  return { lines, emit: (event: NodeEvent) => void listener(event) }
}

describe("a node's metrics", () => {
  it('[TEL-1] report rounds, mismatches, round trips, deltas, broadcasts, overloads and stalls', async () => {
    const { lines, emit } = measured([], 200)
    emit({ kind: 'round', peer: 'p', roundTripMs: 4, mismatch: true })
    emit({ kind: 'round', peer: 'p', roundTripMs: 0, mismatch: false })
    emit({ kind: 'delta', owner: 'p', key: 'k', version: 1, isDeletion: false })
    emit({ kind: 'change', key: 'k', value: 1, before: undefined, type: undefined })
    emit({ kind: 'broadcast', from: 'p', name: 'b', payload: undefined as never })
    emit({ kind: 'overload', what: 'writes', begins: true, detail: '' })
    emit({ kind: 'stalled', ms: 2 })
    emit({ kind: 'fault', from: '', reason: 'x' })
    emit({ kind: 'ignored', from: '', reason: 'unknown_type' })
    expect(await lines()).toEqual(
      expect.arrayContaining([
        'gossip_rounds_total{node="n"} 2',
        'gossip_digest_mismatches_total{node="n"} 1',
        'gossip_round_trip_seconds_count{node="n"} 1',
        'gossip_deltas_total{node="n"} 1',
        'gossip_broadcasts_received_total{node="n"} 1',
        'gossip_convergence_seconds_count{node="n"} 1',
        'gossip_overloads_total{what="writes",node="n"} 1',
        'gossip_stalls_total{node="n"} 1',
        'gossip_faults_total{node="n"} 1',
        'gossip_ignored_total{reason="unknown_type",node="n"} 1',
      ]),
    )
  })

  it('[TEL-1] never report a negative value age, and skip values that arrive very late', async () => {
    const change: NodeEvent = { kind: 'change', key: 'k', value: 1, before: undefined, type: undefined }
    const [ahead, late] = [measured([], -5_000), measured([], 70_000)]
    ahead.emit(change)
    late.emit(change)
    expect(await ahead.lines()).toContain('gossip_convergence_seconds_sum{node="n"} 0')
    expect(await late.lines()).toContain('gossip_convergence_seconds_count{node="n"} 0')
  })

  it('[TEL-1] read traffic, members and queues on each scrape, and limit the number of peer labels', async () => {
    const { lines } = measured(Array.from({ length: MAX_PHI_PEERS + 10 }, (_, index) => member(`p${index}`)))
    for (const text of [await lines(), await lines()]) {
      expect(text).toEqual(
        expect.arrayContaining([
          'gossip_messages_total{direction="in",node="n"} 5',
          'gossip_messages_total{direction="out",node="n"} 7',
          'gossip_bytes_total{direction="out",node="n"} 200',
          'gossip_dropped_frames_total{reason="too_large",node="n"} 1',
          'gossip_members{state="suspicious",node="n"} 1',
          'gossip_queued_frames{node="n"} 3',
          'gossip_waiting_writes{node="n"} 6',
          'gossip_phi{peer="p73",node="n"} 73',
        ]),
      )
      expect(text.filter((line) => line.startsWith('gossip_phi{'))).toHaveLength(MAX_PHI_PEERS)
    }
  })

  it('count a death as false only if the member returns with the same generation', async () => {
    const { lines, emit } = measured()
    const changes: ReadonlyArray<readonly [MemberEventKind, string, number]> = [
      ['suspect', 'a', 1],
      ['dead', 'a', 1],
      ['suspect', 'b', 1],
      ['dead', 'b', 1],
      ['alive', 'a', 1],
      ['restart', 'b', 2],
      ['suspect', 'a', 1],
      ['alive', 'a', 1],
    ]
    for (const [kind, name, generation] of changes) emit({ kind, member: member(name, generation) })
    expect(await lines()).toEqual(
      expect.arrayContaining([
        'gossip_suspicions_total{node="n"} 3',
        'gossip_deaths_total{node="n"} 2',
        'gossip_false_deaths_total{node="n"} 1',
        'gossip_refutations_total{node="n"} 2',
        'gossip_restarts_total{node="n"} 1',
      ]),
    )
  })
})

import { describe, expect, it } from '@jest/globals'
import type { NodeProgram } from '#src/lab/maelstrom/node/node-port.ts'
import { InterleavedLog } from '#src/lab/maelstrom/workloads/kafka/interleaved.ts'
import { kafkas } from '#src/lab/maelstrom/workloads/kafka/variants.ts'
import { type KafkaFigures, runKafka } from './kafka-run.ts'
import { StoredKeys } from '../stored-keys.ts'
import { VirtualNetwork } from '#support/maelstrom/virtual-network.ts'

const each = Object.entries(kafkas).map(
  ([name, program]) => [name, program, name === 'single' ? 1 : 2] as const,
)
const { efficient, interleaved, 'interleaved-slow': interleavedSlow, multi } = kafkas

function started(program: NodeProgram, nodes: number): VirtualNetwork {
  const network = new VirtualNetwork(program, { nodes })
  network.service('lin-kv', new StoredKeys().service)
  return network
}

/** Checks that every message has exactly one offset, and that every reader has seen every message. */
function expectCompleteLogs({ sent, seen }: KafkaFigures): void {
  expect(new Set(sent.map(({ key, offset }) => `${key} ${offset}`)).size).toBe(sent.length)
  for (const logs of seen.values()) {
    for (const [key, messages] of logs) {
      const expected = sent.filter((one) => one.key === key).toSorted((a, b) => a.offset - b.offset)
      const polled = new Set(messages.map(([offset, message]) => `${offset} ${message}`))
      expect(expected.filter(({ offset, message }) => !polled.has(`${offset} ${message}`))).toEqual([])
    }
  }
}

describe('a Kafka-style log', () => {
  it.each(each)(
    '[MAEL-3] replies with exactly the fields that the protocol defines (%s)',
    (_, program, nodes) => {
      const network = started(program, nodes)
      const { offset, ...sent } = network.call('n0', { type: 'send', key: '7', msg: { any: [1] } })
      expect(sent).toEqual({ type: 'send_ok', in_reply_to: expect.any(Number) })
      network.runFor(1000)
      expect(network.call('n0', { type: 'poll', offsets: { 7: 0, none: 0 } })).toEqual({
        type: 'poll_ok',
        in_reply_to: expect.any(Number),
        msgs: { 7: [[offset, { any: [1] }]] },
      })
      expect(network.call('n0', { type: 'commit_offsets', offsets: { 7: offset } })).toEqual({
        type: 'commit_offsets_ok',
        in_reply_to: expect.any(Number),
      })
      expect(network.call('n0', { type: 'list_committed_offsets', keys: ['7', 'none'] })).toEqual({
        type: 'list_committed_offsets_ok',
        in_reply_to: expect.any(Number),
        offsets: { 7: offset },
      })
      expect(network.call('n0', { type: 'poll', offsets: {} })).toMatchObject({ msgs: {} })
      expect(network.call('n0', { type: 'commit_offsets', offsets: {} })).toMatchObject({
        type: 'commit_offsets_ok',
      })
      expect(network.call('n0', { type: 'list_committed_offsets', keys: [] })).toMatchObject({ offsets: {} })
    },
  )

  it.each(each)('[MAEL-3] rejects malformed requests (%s)', (_, program, nodes) => {
    const network = started(program, nodes)
    for (const body of [
      { type: 'send', key: 7, msg: 1 },
      { type: 'send', key: '7' },
      { type: 'poll', offsets: { 7: '0' } },
      { type: 'commit_offsets' },
      { type: 'list_committed_offsets', keys: [7] },
    ]) {
      expect(network.call('n0', body)).toMatchObject({ type: 'error', code: 12 })
    }
  })

  it.each(each)('[MAEL-20] never decreases a committed offset on any node (%s)', (_, program, nodes) => {
    const network = started(program, nodes)
    for (const offset of [5, 3]) {
      network.call(network.names.at(-1) ?? '', { type: 'commit_offsets', offsets: { a: offset } })
      network.runFor(1000)
      for (const node of network.names) {
        const { offsets } = network.call(node, { type: 'list_committed_offsets', keys: ['a', 'b'] })
        expect(offsets).toEqual({ a: 5 })
      }
    }
  })

  it.each(each)(
    '[MAEL-20] delivers every message to every reader without skipping any (%s)',
    (_, program, nodes) => {
      expectCompleteLogs(runKafka(program, { nodes, rate: 200, seconds: 2 }))
    },
  )

  it.each(each.slice(2))('[MAEL-20] delivers every message despite a partition (%s)', (_, program) => {
    const faults = (network: VirtualNetwork) => {
      network.after(1000, () => network.isolate('n1'))
      network.after(4000, () => network.heal())
    }
    const figures = runKafka(program, { nodes: 3, latencyMs: 10, rate: 200, seconds: 5, faults })
    expect(figures.sent.length).toBeGreaterThan(300)
    expectCompleteLogs(figures)
  })

  it.each([
    ['efficient', 1.37, 250, efficient],
    ['interleaved', 0.04, 150, interleaved],
    ['interleaved-slow', 0.01, 600, interleavedSlow],
  ])(
    '[MAEL-13] %s sends at most %s messages per operation and makes them visible within %s ms, with two nodes at 1,000 operations per second',
    (_, messages, ms, program) => {
      const figures = runKafka(program, { nodes: 2, rate: 1000, seconds: 4 })
      expect(figures.messagesPerOperation).toBeLessThanOrEqual(messages)
      // Allow time for the next poll to arrive.
      expect(figures.visibleMs).toBeLessThanOrEqual(ms + 20)
    },
  )

  it('[MAEL-20] retries at the next offset when two nodes compete for an offset in lin-kv', () => {
    const { keys } = runKafka(multi, { nodes: 2, latencyMs: 5, rate: 400, seconds: 1 })
    expect(keys.tally.get('lost races')).toBeGreaterThan(0)
    expect(runKafka(efficient, { nodes: 2, latencyMs: 5, rate: 400, seconds: 1 }).keys.tally.size).toBe(0)
  })

  it('fails a send when lin-kv does not reply', () => {
    const network = new VirtualNetwork(multi, { nodes: 1 })
    network.partition(['n0'], ['lin-kv'])
    expect(network.call('n0', { type: 'commit_offsets', offsets: { k: 3 } })).toMatchObject({ code: 0 })
  })

  it('[MAEL-20] reports an unknown outcome for a send whose key owner is unreachable', () => {
    const network = started(efficient, 3)
    network.isolate('n0')
    const replies = ['a', 'b', 'c', 'd', 'e', 'f'].map((key) =>
      network.call('n0', { type: 'send', key, msg: 1 }),
    )
    for (const { type, code } of replies) expect(type === 'send_ok' || code === 0).toBe(true)
    expect(new Set(replies.map(({ type }) => type))).toEqual(new Set(['send_ok', 'error']))
  })
})

describe('an interleaved log', () => {
  it("[MAEL-20] assigns only offsets that belong to its node, and exposes only messages below every writer's frontier", () => {
    const log = new InterleavedLog(3, 1)
    expect([log.append('a'), log.append('b')]).toEqual([1, 4])
    expect(log.visible).toEqual([])
    log.receiveFrontier(0, 3)
    log.receiveFrontier(2, 8)
    expect(log.visible).toEqual([[1, 'a']])
    log.receive(0, 6, 'c')
    expect(log.visible).toEqual([
      [1, 'a'],
      [4, 'b'],
      [6, 'c'],
    ])
    expect([log.localFrontier, log.append('d'), log.append('e')]).toEqual([7, 7, 10])
    expect(log.visible.at(-1)).toEqual([7, 'd'])
  })
})

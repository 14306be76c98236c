import { describe, expect, it } from '@jest/globals'
import { seededStream } from '#src/base/rng.ts'
import { command, noFields, query, readInteger } from '#src/lab/maelstrom/node/call.ts'
import type { NodeProgram } from '#src/lab/maelstrom/node/node-port.ts'
import type { RpcResult } from '#src/lab/maelstrom/node/pending-requests.ts'
import { MAX_EARLY_MESSAGES, nodeProgram } from '#src/lab/maelstrom/node/program.ts'
import type { Body, Envelope } from '#src/lab/maelstrom/protocol/messages.ts'
import { VirtualNetwork } from '#support/maelstrom/virtual-network.ts'

/** Runs a single node and records the messages that it sends. */
function alone(program: NodeProgram) {
  const sent: Envelope[] = []
  const logs: string[] = []
  const timers: Array<() => void> = []
  const node = program({
    nowMs: () => 0,
    after: (_, fire) => {
      timers.push(fire)
      return () => void timers.splice(timers.indexOf(fire), 1)
    },
    random: seededStream(1, 'node'),
    send: (message) => void sent.push(message),
    log: (line) => void logs.push(line),
  })
  const send = (src: string, body: Body) => node.receive({ src, dest: 'n1', body })
  const init = () => send('c0', { type: 'init', msg_id: 1, node_id: 'n1', node_ids: ['n1', 'n2'] })
  return { sent, logs, timers, send, init, bodies: () => sent.splice(0).map(({ body }) => body) }
}

const counting = nodeProgram(() => {
  let total = 0
  return {
    add: command(
      ({ delta }) => readInteger(delta),
      (delta, call) => {
        total += delta
        call.reply()
        call.reply({ again: true })
      },
    ),
    read: query(noFields, (_, call) => call.reply({ value: total })),
    fail: query(noFields, () => {
      throw new Error('an error')
    }),
  }
})

describe('a node', () => {
  it('[MAEL-3] replies to each request once, with no extra fields', () => {
    const { send, init, bodies } = alone(counting)
    init()
    send('c1', { type: 'add', msg_id: 2, delta: 3 })
    send('c1', { type: 'read', msg_id: 3 })
    expect(bodies()).toEqual([
      { type: 'init_ok', in_reply_to: 1 },
      { type: 'add_ok', in_reply_to: 2 },
      { type: 'read_ok', in_reply_to: 3, value: 3 },
    ])
  })

  it('[MAEL-3] returns error 10 for unknown requests, 12 for malformed requests and 13 for internal errors', () => {
    const { send, init, bodies, logs } = alone(counting)
    init()
    bodies()
    send('c1', { type: 'toString', msg_id: 2 })
    send('c1', { type: 'add', msg_id: 3, delta: '1' })
    send('c1', { type: 'fail', msg_id: 4 })
    expect(bodies().map(({ type, code, in_reply_to: to }) => [type, code, to])).toEqual([
      ['error', 10, 2],
      ['error', 12, 3],
      ['error', 13, 4],
    ])
    expect(logs).toEqual(['request from c1 failed: an error'])
  })

  it('[MAEL-3] rejects an init that omits its node ID or tries to change it', () => {
    const { send, init, bodies } = alone(counting)
    send('c0', { type: 'init', msg_id: 1, node_id: 'n1', node_ids: ['n2'] })
    init()
    init()
    send('c0', { type: 'init', msg_id: 2, node_id: 'n2', node_ids: ['n1', 'n2'] })
    expect(bodies().map(({ type, code }) => [type, code])).toEqual([
      ['error', 12],
      ['init_ok', undefined],
      ['init_ok', undefined],
      ['error', 12],
    ])
  })

  it('buffers server messages until init, and rejects earlier client requests with error 11', () => {
    const { send, init, bodies } = alone(counting)
    send('n2', { type: 'add', msg_id: 1, delta: 5 })
    send('c1', { type: 'read', msg_id: 1 })
    init()
    send('c1', { type: 'read', msg_id: 2 })
    expect(bodies()).toEqual([
      expect.objectContaining({ type: 'error', code: 11, in_reply_to: 1 }),
      { type: 'init_ok', in_reply_to: 1 },
      { type: 'add_ok', in_reply_to: 1 },
      { type: 'read_ok', in_reply_to: 2, value: 5 },
    ])
  })

  it('buffers a limited number of messages before init', () => {
    const { send, init, bodies, logs } = alone(counting)
    for (let id = 1; id <= MAX_EARLY_MESSAGES + 2; id++) send('n2', { type: 'add', msg_id: id, delta: 1 })
    init()
    bodies()
    send('c1', { type: 'read', msg_id: 2 })
    expect(bodies()).toEqual([{ type: 'read_ok', in_reply_to: 2, value: MAX_EARLY_MESSAGES }])
    expect(logs).toHaveLength(2)
  })

  it('[MAEL-3] runs a duplicate request only once, and resends the reply', () => {
    const { send, init, bodies } = alone(counting)
    init()
    bodies()
    send('c1', { type: 'add', msg_id: 2, delta: 3 })
    send('c1', { type: 'add', msg_id: 2, delta: 3 })
    send('c2', { type: 'add', msg_id: 2, delta: 3 })
    send('c1', { type: 'read', msg_id: 3 })
    expect(bodies().map(({ type, value }) => [type, value])).toEqual([
      ['add_ok', undefined],
      ['add_ok', undefined],
      ['add_ok', undefined],
      ['read_ok', 6],
    ])
  })
})

describe('a request between nodes', () => {
  const requesting = (replies: RpcResult[]) =>
    nodeProgram((context) => ({
      ask: query(noFields, (_, call) => {
        context.request('n2', { type: 'read' }, { timeoutMs: 100, attempts: 3 }, (reply) => {
          replies.push(reply)
          call.reply()
        })
      }),
    }))

  it('is retried a limited number of times with the same msg_id, and then fails', () => {
    const replies: RpcResult[] = []
    const { send, init, bodies, timers } = alone(requesting(replies))
    init()
    bodies()
    send('c1', { type: 'ask', msg_id: 2 })
    for (let turn = 0; turn < 5; turn++) timers.shift()?.()
    const requests = bodies().filter(({ type }) => type === 'read')
    expect(requests.map(({ msg_id: id }) => id)).toEqual([1, 1, 1])
    expect(replies).toEqual([{ ok: false, code: 0, text: 'n2 did not reply' }])
  })

  it('completes with the first reply from its recipient', () => {
    const replies: RpcResult[] = []
    const { send, init } = alone(requesting(replies))
    init()
    send('c1', { type: 'ask', msg_id: 2 })
    send('n3', { type: 'read_ok', in_reply_to: 1, value: 0 })
    send('n2', { type: 'error', in_reply_to: 1, code: 20, text: 'none' })
    send('n2', { type: 'read_ok', in_reply_to: 1, value: 2 })
    expect(replies).toEqual([{ ok: false, code: 20, text: 'none' }])
  })
})

describe('a run in virtual time', () => {
  it('[SIM-1] is deterministic for a given seed', () => {
    const runTrace = (seed: number) => {
      const network = new VirtualNetwork(counting, { nodes: 3, latencyMs: 10, seed })
      const replies = network.names.map((name) => network.call(name, { type: 'add', delta: 1 }))
      return [replies, network.random.next()]
    }
    expect(runTrace(1)).toEqual(runTrace(1))
    expect(runTrace(1)).not.toEqual(runTrace(2))
  })
})

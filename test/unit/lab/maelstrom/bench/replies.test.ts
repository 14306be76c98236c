import { describe, expect, it } from '@jest/globals'
import { seededStream } from '#src/base/rng.ts'
import { attachClient } from '#src/lab/maelstrom/bench/client.ts'
import { ProtocolErrors } from '#src/lab/maelstrom/bench/checkers/general.ts'
import {
  readReply,
  type Reply,
  BROADCAST_OK,
  COUNTER_READ_OK,
  LIST_OK,
  MESSAGES_READ_OK,
  POLL_OK,
  SEND_OK,
} from '#src/lab/maelstrom/bench/replies.ts'
import { VirtualClock } from '#src/lab/maelstrom/bench/clock.ts'
import { Journal } from '#src/lab/maelstrom/bench/network/journal.ts'
import { Network } from '#src/lab/maelstrom/bench/network/network.ts'
import type { Body } from '#src/lab/maelstrom/protocol/messages.ts'

describe('a reply body', () => {
  it.each([
    [{ type: 'broadcast_ok', in_reply_to: 1 }, BROADCAST_OK],
    [{ type: 'broadcast_ok', in_reply_to: 1, msg_id: 9 }, BROADCAST_OK],
    [{ type: 'read_ok', messages: [], in_reply_to: 1 }, MESSAGES_READ_OK],
    [{ type: 'poll_ok', msgs: { k: [[1, null]], l: [] }, in_reply_to: 1 }, POLL_OK],
    [{ type: 'list_committed_offsets_ok', offsets: {}, in_reply_to: 1 }, LIST_OK],
  ])('is accepted: %j', (body, shape) => {
    expect(readReply(body, shape)).toEqual({ kind: 'ok', body })
  })

  it.each([
    [{ type: 'broadcast_ok', in_reply_to: 1, note: 'x' }, BROADCAST_OK],
    [{ type: 'ok', in_reply_to: 1 }, BROADCAST_OK],
    [{ type: 'broadcast_ok', in_reply_to: 1, msg_id: Number.NaN }, BROADCAST_OK],
    [{ type: 'read_ok', in_reply_to: 1 }, MESSAGES_READ_OK],
    [{ type: 'read_ok', messages: { 0: 1 }, in_reply_to: 1 }, MESSAGES_READ_OK],
    [{ type: 'read_ok', value: '3', in_reply_to: 1 }, COUNTER_READ_OK],
    [{ type: 'send_ok', offset: 1.5, in_reply_to: 1 }, SEND_OK],
    [{ type: 'poll_ok', msgs: { k: [[1]] }, in_reply_to: 1 }, POLL_OK],
    [{ type: 'poll_ok', msgs: { k: [['0', 1]] }, in_reply_to: 1 }, POLL_OK],
    [{ type: 'list_committed_offsets_ok', offsets: { k: null }, in_reply_to: 1 }, LIST_OK],
    [{ type: 'error', in_reply_to: 1, text: 'no code' }, BROADCAST_OK],
  ])('is malformed: %j', (body, shape) => {
    expect(readReply(body, shape).kind).toBe('malformed')
  })
})

function exchange() {
  const clock = new VirtualClock()
  const latency = { meanMs: 0, kind: 'constant' } as const
  const network = new Network(
    clock,
    { latency, loss: 0, delivery: 'prompt' },
    seededStream(1, 'x'),
    new Journal(false),
  )
  const protocolErrors = new ProtocolErrors()
  network.attach('n0', () => undefined)
  const send = attachClient('c0', network, clock, protocolErrors)
  const replies: Reply[] = []
  send('n0', { type: 'read' }, MESSAGES_READ_OK, (reply) => replies.push(reply), 1000)
  const sendReply = (body: Body) => void network.send({ src: 'n0', dest: 'c0', body })
  const play = () => {
    while (clock.step());
    return { replies, counts: protocolErrors.verdict().counts }
  }
  return { clock, sendReply, play }
}

const READ = { type: 'read_ok', messages: [], in_reply_to: 1 }

describe('a client', () => {
  it('accepts the first reply', () => {
    const { sendReply, play } = exchange()
    sendReply(READ)
    expect(play()).toEqual({ replies: [{ kind: 'ok', body: READ }], counts: {} })
  })

  it('does not report a late reply as an error', () => {
    const { clock, sendReply, play } = exchange()
    clock.after(2000, () => sendReply(READ))
    expect(play()).toEqual({ replies: [{ kind: 'timeout' }], counts: {} })
  })

  it('[GLOM-1] reports a duplicate reply, even if the first reply was late', () => {
    const { clock, sendReply, play } = exchange()
    clock.after(2000, () => sendReply(READ))
    clock.after(2001, () => sendReply(READ))
    expect(play()).toEqual({ replies: [{ kind: 'timeout' }], counts: { 'duplicate-reply': 1 } })
  })

  it('[GLOM-1] reports replies to requests that it never sent', () => {
    const { sendReply, play } = exchange()
    sendReply({ ...READ, in_reply_to: 2 })
    sendReply({ type: 'read_ok', messages: [] })
    expect(play().counts).toEqual({ 'unsolicited-reply': 2 })
  })
})

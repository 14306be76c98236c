import type { Body } from '#src/lab/maelstrom/protocol/messages.ts'
import { type Handlers, type Self, smallNode } from './small-node.ts'

export interface SetFaults {
  /** Drops these values after acknowledging them. */
  readonly lose?: (value: number) => boolean
  readonly replyTwice?: boolean
  readonly extraKey?: boolean
  readonly showTwice?: boolean
  readonly invent?: boolean
  /** Sends each value once, without retries. */
  readonly forget?: boolean
  readonly strangers?: boolean
  /** Delays acknowledgments. */
  readonly lateMs?: number
}

const RETRY_MS = 500

/** Sends each value to all other nodes until they acknowledge it. */
export function broadcastNode(faults: SetFaults = {}) {
  return smallNode((self) => {
    const values = new Set<number>()
    const pending = new Map<string, Set<number>>()
    let isRetrying = false
    const push = (value: number) => {
      for (const peer of self.peers) {
        self.send(peer, { type: 'value', value })
        if (!faults.forget) pending.set(peer, (pending.get(peer) ?? new Set<number>()).add(value))
      }
      if (!isRetrying) retry(self, pending)
      isRetrying = true
    }
    return createHandlers(self, values, pending, push, faults)
  })
}

function retry(self: Self, pending: ReadonlyMap<string, ReadonlySet<number>>): void {
  self.host.after(RETRY_MS, () => {
    for (const [peer, values] of pending)
      for (const value of values) self.send(peer, { type: 'value', value })
    retry(self, pending)
  })
}

function createHandlers(
  self: Self,
  values: Set<number>,
  pending: Map<string, Set<number>>,
  push: (value: number) => void,
  faults: SetFaults,
): ReturnType<Handlers> {
  const shown = () => {
    const list = [...values]
    if (faults.showTwice && list.length > 3) list.push(list[0] ?? 0)
    if (faults.invent && list.length > 3) list.push(-1)
    return list
  }
  return {
    topology: () => ({ type: 'topology_ok' }),
    broadcast: ({ message, msg_id: msgId }, src) => {
      const value = Number(message)
      if (!faults.lose?.(value)) {
        values.add(value)
        push(value)
      }
      const reply: Body = { type: 'broadcast_ok', ...(faults.extraKey && { note: 'thanks' }) }
      if (faults.replyTwice && msgId !== undefined) self.send(src, { ...reply, in_reply_to: msgId })
      if (faults.strangers) self.send('n99', { type: 'hello' })
      if (faults.lateMs === undefined) return reply
      self.host.after(faults.lateMs, () => self.send(src, { ...reply, in_reply_to: Number(msgId) }))
      return undefined
    },
    read: () => ({ type: 'read_ok', messages: shown() }),
    value: ({ value }, src) => {
      values.add(Number(value))
      self.send(src, { type: 'got', value })
      return undefined
    },
    got: ({ value }, src) => {
      pending.get(src)?.delete(Number(value))
      return undefined
    },
  }
}

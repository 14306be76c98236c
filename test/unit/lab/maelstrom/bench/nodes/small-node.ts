import type { NodeHost, NodeProgram } from '#src/lab/maelstrom/node/node-port.ts'
import type { Body } from '#src/lab/maelstrom/protocol/messages.ts'

export interface Self {
  readonly host: NodeHost
  id: string
  peers: readonly string[]
  /** Sends a message without waiting for a reply. */
  readonly send: (dest: string, body: Body) => void
}

type Reply = Body | undefined
export type Handler = (body: Body, src: string) => Reply
export type Handlers = (self: Self) => Readonly<Record<string, Handler>>

/** Builds a small node, correct or faulty, for tests of the bench. */
export function smallNode(handlers: Handlers): NodeProgram {
  return (host) => {
    const self: Self = {
      host,
      id: '',
      peers: [],
      send: (dest, body) => host.send({ src: self.id, dest, body }),
    }
    const known = handlers(self)
    return {
      receive({ src, body }) {
        if (body.type === 'init') {
          self.id = String(body['node_id'])
          self.peers = (body['node_ids'] as string[]).filter((peer) => peer !== self.id)
        }
        const reply = body.type === 'init' ? { type: 'init_ok' } : known[body.type]?.(body, src)
        if (reply && body.msg_id !== undefined) self.send(src, { ...reply, in_reply_to: body.msg_id })
      },
    }
  }
}

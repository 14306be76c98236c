import { smallNode } from './small-node.ts'

const GOSSIP_EVERY_MS = 200

/** Each node sends its local sum to the other nodes. `distort` corrupts that sum. */
export function counterNode(distort: (local: number) => number = (local) => local) {
  return smallNode((self) => {
    const sums = new Map<string, number>()
    let isGossiping = false
    const send = () => {
      for (const peer of self.peers) self.send(peer, { type: 'sum', sum: distort(sums.get(self.id) ?? 0) })
      self.host.after(GOSSIP_EVERY_MS, send)
    }
    return {
      add: ({ delta }) => {
        sums.set(self.id, (sums.get(self.id) ?? 0) + Number(delta))
        if (!isGossiping) send()
        isGossiping = true
        return { type: 'add_ok' }
      },
      read: () => ({ type: 'read_ok', value: [...sums.values()].reduce((a, b) => a + b, 0) }),
      sum: ({ sum }, src) => {
        sums.set(src, Number(sum))
        return undefined
      },
    }
  })
}

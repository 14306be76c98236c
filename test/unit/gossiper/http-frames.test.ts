import { describe, expect, it } from '@jest/globals'
import { encodeFrame } from '#src/mesh/wire/frame.ts'
import { HttpFrames } from '#src/gossiper/http-frames.ts'
import { type PeerResponse, PeerError } from '#src/gossiper/peer-client.ts'
import { noGossiperEvents } from '#support/no-events.ts'

const FRAME = encodeFrame({ type: 'relay-ack', seq: 1, target: 'x', reached: true, incarnation: 0 }, 1)
const TYPE = 'application/vnd.gamemesh.frames'

function world(events = noGossiperEvents) {
  const nodes = new Map<string, HttpFrames>()
  const notifications = new Map<string, string[]>()
  const add = (address: string, reaction?: (from: string) => void) => {
    const client = {
      async post(peer: string, body: Uint8Array): Promise<PeerResponse> {
        const node = nodes.get(peer)
        if (!node) throw new PeerError('unreachable', 'ECONNREFUSED')
        const response = node.receive(address, body)
        return { status: 200, contentType: TYPE, header: () => node.address, body: Buffer.from(response) }
      },
    }
    const log: string[] = []
    const frames = new HttpFrames({
      address: () => address,
      client,
      events,
      schedule: (run) => void setImmediate(run),
      nowMs: () => 0,
    })
    void frames.listen({
      onFrame(from, frame) {
        log.push(`${frame.length} from ${from}`)
        reaction?.(from)
      },
      onUnreachable: (peer, reason) => log.push(`${peer} ${reason}`),
      onFault: (peer, reason) => log.push(`${peer} ${reason}`),
      onError: (error) => log.push(String(error)),
    })
    nodes.set(address, frames)
    notifications.set(address, log)
    return frames
  }
  return { add, notifications, nodes }
}

const turns = async () => {
  for (let turn = 0; turn < 5; turn++) await new Promise((resolve) => setImmediate(resolve))
}

describe('the HTTP frame transport', () => {
  it("[GSP-12] sends queued frames in one request and receives the peer's frames in the response", async () => {
    const { add, notifications } = world()
    const a = add('a:1')
    const b: HttpFrames = add('b:1', (from) => b.send(from, FRAME))
    a.send('b:1', FRAME)
    a.send('b:1', FRAME)
    expect(notifications.get('b:1')).toEqual([])
    await turns()
    const arrived = `${FRAME.length} from `
    expect(notifications.get('b:1')).toEqual([`${arrived}a:1`, `${arrived}a:1`])
    expect(notifications.get('a:1')).toEqual([`${arrived}b:1`, `${arrived}b:1`])
  })

  it.each(['gossipBytes', 'exchangeFailed'])(
    '[BUG-11] keeps sending frames after %s throws',
    async (event) => {
      let isBroken = true
      const fail = () => {
        if (isBroken) throw new TypeError('planted bug')
      }
      const { add, notifications } = world({ ...noGossiperEvents, [event]: fail })
      const a = add('a:1')
      a.send('b:1', FRAME)
      await turns()
      expect(notifications.get('a:1')).toContain('TypeError: planted bug')
      isBroken = false
      add('b:1')
      a.send('b:1', FRAME)
      await turns()
      expect(notifications.get('b:1')).toEqual([`${FRAME.length} from a:1`])
    },
  )

  it('[GSP-12] reports an unreachable peer', async () => {
    const { add, notifications } = world()
    add('a:1').send('nobody:1', FRAME)
    await turns()
    expect(notifications.get('a:1')).toEqual(['nobody:1 unreachable'])
  })

  it('[GSP-16] does not deliver frames to their sender, even under another hostname', async () => {
    const { add, notifications, nodes } = world()
    const a = add('a:1')
    nodes.set('alias:1', a)
    a.send('alias:1', FRAME)
    await turns()
    expect(notifications.get('a:1')).toEqual(['alias:1 own_address'])
  })

  it('[GSP-12] reports a truncated frame but accepts the complete frames before it', () => {
    const { add, notifications } = world()
    const a = add('a:1')
    a.receive('b:1', Buffer.concat([FRAME, FRAME.subarray(0, 9)]))
    expect(notifications.get('a:1')).toEqual([`${FRAME.length} from b:1`, 'b:1 truncated'])
  })

  it('[GSP-12] limits the size of its send queue', async () => {
    const { add } = world()
    const a = add('a:1')
    const large = new Uint8Array(65_536)
    for (let count = 0; count < 100; count++) a.send('b:1', large)
    expect(a.counts.dropped).toEqual({ queue_full: 36 })
    await turns()
  })
})

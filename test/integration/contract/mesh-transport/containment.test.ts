import { afterEach, describe, expect, it } from '@jest/globals'
import { plainLayer, type SocketLayer } from '#src/mesh/transport/socket-layer.ts'
import { pskLayer } from '#src/mesh/transport/tls-psk.ts'
import { RawClient } from './raw-client.ts'
import { TcpNodes } from './tcp-nodes.ts'
import { CLUSTER, unusedAddress } from './tcp-world.ts'
import { encodeFrame, type TestNode } from './test-node.ts'

const nodes = new TcpNodes()
afterEach(() => nodes.close())

const BUG = new TypeError('planted bug')
const bug = (): never => {
  throw BUG
}

/** `arm` makes the next `check` throw. */
function trap() {
  let isArmed = false
  return {
    arm: () => void (isArmed = true),
    check: (): void => {
      if (!isArmed) return
      isArmed = false
      bug()
    },
  }
}

/** Links a second node to `node`, and returns a check that this same link still carries frames. */
async function connectBystander(node: TestNode, layer = plainLayer): Promise<() => Promise<void>> {
  const other = await nodes.open({ layer })
  other.send(node, 'before')
  await node.waitFor('before')
  return async () => {
    other.send(node, 'after')
    await node.waitFor('after')
    expect([other.unreachable, node.errors]).toEqual([[], [BUG]])
  }
}

describe('exception containment in the TCP transport', () => {
  it('[BUG-11] closes only the link whose frame caused an exception', async () => {
    const node = await nodes.open()
    const expectUnaffected = await connectBystander(node)
    node.onFrame = (_from, text) => (text === 'poison' ? bug() : undefined)
    const client = await new RawClient(node.address).connected()
    client.greet()
    client.write(Buffer.concat([encodeFrame('poison'), encodeFrame('next')]))
    await client.closed
    await expectUnaffected()
    expect(node.texts).toEqual(['before', 'poison', 'after'])
  })

  it.each(['plainFrom', 'take'])('[BUG-11] closes only the new connection if %s throws', async (step) => {
    const { arm, check } = trap()
    const plainFrom = () => {
      if (step === 'plainFrom') check()
      return true
    }
    const node = await nodes.open({ other: { take: check, plainFrom } })
    const expectUnaffected = await connectBystander(node)
    arm()
    const client = await new RawClient(node.address).connected()
    client.write('GET / HTTP/1.1\r\n\r\n')
    await client.closed
    await expectUnaffected()
  })

  it('[BUG-11] closes only the connection whose TLS handshake threw', async () => {
    const { arm, check } = trap()
    const current = new Uint8Array(32)
    const secret = {
      current,
      get accepted() {
        check()
        return [current]
      },
    }
    const layer = pskLayer({ cluster: CLUSTER, secret })
    const node = await nodes.open({ layer })
    const expectUnaffected = await connectBystander(node, layer)
    arm()
    await (await nodes.open({ layer })).sendUntilReceived(node, 'retried')
    await expectUnaffected()
  })

  it('[BUG-11] treats an exception while dialing as a failed attempt, and retries', async () => {
    const { arm, check } = trap()
    const layer: SocketLayer = {
      ...plainLayer,
      dial(...args) {
        check()
        return plainLayer.dial(...args)
      },
    }
    const [node, target] = [await nodes.open({ layer }), await nodes.open()]
    arm()
    await node.sendUntilReceived(target, 'retried')
    expect([node.reasons[0], node.errors]).toEqual(['internal_error', [BUG]])
  })

  it('[BUG-11] delivers the remaining notifications after one of them throws', async () => {
    const node = await nodes.open()
    node.onUnreachable = (address) => (address === 'no address' ? bug() : undefined)
    for (const address of ['no address', node.address, await unusedAddress()]) node.send(address, 'lost')
    await node.until(() => node.unreachable.length === 3)
    expect(node.errors).toEqual([BUG])
  })
})

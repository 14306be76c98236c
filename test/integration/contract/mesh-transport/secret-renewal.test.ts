import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import type { Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { afterEach, expect, it } from '@jest/globals'
import { parseAddress } from '#src/mesh/transport/addresses.ts'
import type { SocketLayer } from '#src/mesh/transport/socket-layer.ts'
import { pskLayer, renewableKeys } from '#src/mesh/transport/tls-psk.ts'
import { eventually } from '#support/eventually.ts'
import { TcpNodes } from './tcp-nodes.ts'
import { CLUSTER } from './tcp-world.ts'

const nodes = new TcpNodes()
afterEach(() => nodes.close())

const [LEAKED, RENEWED] = [randomBytes(32), randomBytes(32)]
const BEFORE = { current: LEAKED, accepted: [LEAKED] }
const DURING = { current: RENEWED, accepted: [RENEWED, LEAKED] }
const AFTER = { current: RENEWED, accepted: [RENEWED] }

/** Opens a node that has the leaked secret, and records the connections that it opens. */
async function openNode() {
  const secret = { ...BEFORE }
  const psk = pskLayer({ cluster: CLUSTER, secret })
  const dialed: Socket[] = []
  const layer: SocketLayer = {
    ...psk,
    dial(...args) {
      const socket = psk.dial(...args)
      dialed.push(socket)
      return socket
    },
  }
  const node = await nodes.open({ layer })
  return Object.assign(node, { dialed, use: (next: typeof BEFORE) => Object.assign(secret, next) })
}

it('[ACC-2200] closes the links of an expired secret, whichever side has opened them', async () => {
  const [node, dialer, listener] = [await openNode(), await openNode(), await openNode()]
  await dialer.sendUntilReceived(node, 'from an intruder')
  await node.sendUntilReceived(listener, 'to an intruder')

  node.use(AFTER)
  await eventually('both links are closed', () => node.transport.counts.links === 0)
  expect(node.reasons).toEqual(['secret_expired', 'secret_expired'])

  for (const intruder of [dialer, listener]) {
    node.send(intruder, 'private')
    intruder.send(node, 'forged')
  }
  await eventually('no frame waits', () =>
    [node, dialer, listener].every(({ transport }) => transport.counts.queuedFrames === 0),
  )
  expect([node.texts, dialer.texts, listener.texts]).toEqual([['from an intruder'], [], ['to an intruder']])
})

it('[ACC-2201] moves a busy link to the new secret before the old one expires, and loses no frame', async () => {
  const [ann, bob, intruder] = [await openNode(), await openNode(), await openNode()]
  await ann.sendUntilReceived(bob, 'hello')
  const sent: string[] = []
  using traffic = setInterval(() => {
    const text = String(sent.length)
    sent.push(text)
    ann.send(bob, text)
    bob.send(ann, text)
  }, 1)
  const [first] = ann.dialed
  for (const node of [ann, bob]) await intruder.sendUntilReceived(node, 'hello')

  for (const node of [ann, bob]) node.use(DURING)
  await eventually('the first link is closed', () => first?.destroyed)
  for (const node of [ann, bob]) node.use(AFTER)
  for (const node of [ann, bob]) await node.until(() => node.unreachable.includes(intruder.address))

  clearInterval(traffic)
  for (const node of [ann, bob]) await eventually('every frame arrives', () => hasAll(node.texts, sent))
  expect([ann.unreachable, bob.unreachable]).toEqual([[intruder.address], [intruder.address]])
  expect([ann.dialed.length, bob.dialed.length]).toEqual([2, 0])
})

it('[ACC-2201] keeps using a link while the peer does not have the new secret yet', async () => {
  const [ann, bob] = [await openNode(), await openNode()]
  await ann.sendUntilReceived(bob, 'before')
  ann.use(DURING)
  await eventually('an attempt fails', () => ann.dialed[1]?.destroyed)
  ann.send(bob, 'during')
  await bob.waitFor('during')

  bob.use(DURING)
  await eventually('the first link is closed', () => ann.dialed[0]?.destroyed)
  expect([ann.unreachable, bob.unreachable]).toEqual([[], []])
})

it('[ACC-2200] rejects a peer that resumes a TLS session instead of using the secret', async () => {
  const node = await openNode()
  const address = parseAddress(node.address)
  const options = { ...address, ca: [], checkServerIdentity: () => undefined }
  const key = renewableKeys(CLUSTER, BEFORE).current()
  const first = connectTls({ ...options, pskCallback: () => key, ciphers: 'TLS_AES_128_GCM_SHA256' }).resume()
  const [session] = (await once(first, 'session')) as [Buffer]
  first.destroy()

  node.use(AFTER)
  const resumed = connectTls({ ...options, session, ciphers: 'TLS_AES_128_GCM_SHA256' })
  const received: Buffer[] = []
  resumed.on('data', (data: Buffer) => received.push(data)).on('error', () => {})
  await new Promise((resolve) => resumed.on('close', resolve))
  expect(received).toEqual([])
})

function hasAll(received: readonly string[], expected: readonly string[]): boolean {
  return new Set(received).isSupersetOf(new Set(expected))
}

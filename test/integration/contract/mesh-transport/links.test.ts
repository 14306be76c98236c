import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { afterEach, describe, expect, it } from '@jest/globals'
import { eventually } from '#support/eventually.ts'
import { TcpNodes } from './tcp-nodes.ts'
import { tcpTransport, unusedAddress } from './tcp-world.ts'

const nodes = new TcpNodes()
afterEach(() => nodes.close())

const linkCounts = (...list: ReadonlyArray<{ transport: { counts: { links: number } } }>) =>
  list.map(({ transport }) => transport.counts.links)
const parsePort = (address: string) => Number(address.split(':')[1])

describe('a TCP node', () => {
  it('shares one bidirectional link with a peer, even if both dial at the same time', async () => {
    const [a, b] = [await nodes.open(), await nodes.open()]
    for (let round = 0; round < 20; round++) {
      a.send(b, `a${round}`)
      b.send(a, `b${round}`)
      await Promise.all([b.waitFor(`a${round}`), a.waitFor(`b${round}`)])
      await eventually('one link remains', () => linkCounts(a, b).join() === '1,1')
      a.transport.drop(b.address, 'next round')
      await eventually('the links close', () => linkCounts(a, b).join() === '0,0')
    }
    expect([a.texts.length, b.texts.length]).toEqual([20, 20])
    expect([a.unreachable, b.unreachable, a.faults, b.faults]).toEqual([[], [], [], []])
  })

  it('keeps one link per peer when every node dials every other node', async () => {
    const mesh = await Promise.all(Array.from({ length: 10 }, () => nodes.open()))
    for (const from of mesh) for (const to of mesh) if (from !== to) from.send(to, 'x')
    await Promise.all(mesh.map((node) => node.until(() => node.received.length === 9)))
    await eventually('every pair has one link', () => linkCounts(...mesh).every((links) => links === 9))
  })

  it('identifies a peer by its advertised address, regardless of the hostname dialed', async () => {
    const [a, b] = [await nodes.open(), await nodes.open()]
    const name = `localhost:${parsePort(b.address)}`
    a.send(name, 'by name')
    await b.waitFor('by name')
    b.send(a, 'back')
    await a.waitFor('back')
    expect(a.received[0]?.from).toBe(b.address)
    a.send(name, 'by name again')
    a.send(b, 'by address')
    await b.waitFor('by name again', 'by address')
    expect(linkCounts(a, b)).toEqual([1, 1])
  })

  it('never links to itself, even under another hostname', async () => {
    const a = await nodes.open()
    const name = `localhost:${parsePort(a.address)}`
    a.send(name, 'me?')
    await a.until(() => a.unreachable.includes(name))
    await eventually('the link closes', () => a.transport.counts.links === 0)
    a.send(name, 'me again?')
    await a.until(() => a.reasons.at(-1) === 'own_address')
    expect([a.received, a.faults]).toEqual([[], []])
    expect(a.transport.counts.dropped).toEqual({ unreachable: 1, own_address: 1 })
  })

  it('reconnects after the backoff delay when it has frames to send', async () => {
    const a = await nodes.open()
    const address = await unusedAddress()
    a.send(address, 'lost')
    await a.until(() => a.reasons.includes('ECONNREFUSED'))
    const b = await nodes.open({ listen: address })
    a.send(address, 'waits', 'probe')
    await a.until(() => a.reasons.includes('waits_for_retry'))
    await b.waitFor('waits')
    expect(b.texts).toEqual(['waits'])
  })

  it('increases the backoff delay for a peer that accepts and then disconnects', async () => {
    const times: number[] = []
    const server = createServer((socket) => {
      times.push(performance.now())
      socket.destroy()
    }).listen(0, '127.0.0.1')
    await once(server, 'listening')
    const a = await nodes.open()
    const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
    const sendTimer = setInterval(() => a.send(address, 'x'), 1)
    await eventually('four attempts', () => times.length >= 4)
    clearInterval(sendTimer)
    server.close()
    const gaps = times.slice(1).map((time, index) => time - (times[index] ?? 0))
    // Check only lower bounds, because timers can fire arbitrarily late on a busy machine.
    for (const [index, minimum] of [100, 150, 300].entries()) expect(gaps[index]).toBeGreaterThan(minimum - 5)
  })

  it('can close while a peer is unreachable', async () => {
    const a = await nodes.open()
    const address = await unusedAddress()
    a.send(address, 'lost')
    await a.until(() => a.unreachable.length > 0)
    a.send(address, 'waits')
    // This deadline is longer than the test timeout, so the test fails if `close` waits for it.
    await a.transport.close(600_000)
    expect(a.transport.counts).toMatchObject({ links: 0, queuedFrames: 0 })
  })

  it('closes idle links and reopens them on demand', async () => {
    const limits = { idleTimeoutMs: 50 }
    const [a, b] = [await nodes.open({ limits }), await nodes.open({ limits })]
    a.send(b, 'one')
    await b.waitFor('one')
    await eventually('the links close', () => linkCounts(a, b).join() === '0,0')
    b.send(a, 'two')
    await a.waitFor('two')
    expect([...a.unreachable, ...b.unreachable]).toEqual([])
  })

  it('[TRANS-19] keeps its outgoing links open for two-way traffic when it is behind NAT', async () => {
    const limits = { idleTimeoutMs: 50 }
    const [b, c] = [await nodes.open({ limits }), await nodes.open({ limits })]
    const nat = await nodes.openBehindNat({ limits })
    nat.send(b, 'here I am')
    c.send(b, 'me too')
    await b.waitFor('here I am', 'me too')
    await eventually('only b and nat are linked', () => linkCounts(b, c, nat).join() === '1,0,1')
    b.send(nat.address, 'served')
    await nat.waitFor('served')
  })

  it('[TRANS-19] reopens a lost link when it is behind NAT', async () => {
    const b = await nodes.open()
    const nat = await nodes.openBehindNat()
    nat.send(b, 'one')
    await b.waitFor('one')
    b.transport.drop(nat.address, 'test')
    // Frames are lost until the node behind NAT reopens its link, so keep sending.
    await eventually('the frame arrives', () => {
      b.send(nat.address, 'served again')
      return nat.texts.includes('served again')
    })
    await eventually('one link remains', () => linkCounts(b, nat).join() === '1,1')
  })

  it('[TRANS-19] never dials a peer that is behind NAT', async () => {
    const b = await nodes.open()
    const nat = await nodes.openBehindNat()
    nat.send(b, 'one')
    await b.waitFor('one')
    await nat.transport.close(500)
    await eventually('the link closes', () => linkCounts(b).join() === '0')
    for (const text of ['two', 'three']) b.send(nat.address, text)
    await b.until(() => b.unreachable.length > 0)
    expect(b.reasons).toEqual(['not_dialable'])
    expect(b.transport.counts).toMatchObject({ queuedFrames: 0, dropped: { unreachable: 2 } })
  })

  it('reconnects to a peer that restarts at the same address', async () => {
    const a = await nodes.open()
    const first = await nodes.open()
    a.send(first, 'one')
    await first.waitFor('one')
    const address = first.address
    await first.transport.close(500)
    const second = await nodes.open({ listen: address })
    second.send(a, 'I am new')
    await a.waitFor('I am new')
    a.send(address, 'two')
    await second.waitFor('two')
    expect(second.texts).toEqual(['two'])
  })

  it('reports a dead peer without waiting for the next send', async () => {
    const a = await nodes.open()
    const server = createServer((socket) => {
      socket.on('error', () => {})
      socket.once('data', (hello) => socket.write(String(hello).includes('GMHI') ? '' : 'x'))
    }).listen(0, '127.0.0.1')
    await once(server, 'listening')
    const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
    server.on('connection', (socket) => setImmediate(() => socket.resetAndDestroy()))
    a.send(address, 'x')
    await a.until(() => a.unreachable.includes(address))
    server.close()
  })

  it('rejects a peer from another cluster or with an incompatible protocol version', async () => {
    const a = await nodes.open()
    const other = await nodes.open({ cluster: 'other' })
    const newer = await nodes.open({ versions: { oldest: 2, newest: 3 } })
    const healthyPeer = await nodes.open()
    other.send(a, 'let me in')
    newer.send(a, 'and me')
    await a.until(() => a.faults.length === 2)
    await Promise.all([other, newer].map((node) => node.until(() => node.unreachable.length > 0)))
    expect(a.faults.toSorted()).toEqual(['no_common_version', 'other_cluster'])
    expect([other.reasons, newer.reasons]).toEqual([['other_cluster'], ['no_common_version']])
    healthyPeer.send(a, 'hello')
    await a.waitFor('hello')
    expect(a.texts).toEqual(['hello'])
    expect(a.transport.counts.rejected).toEqual({ other_cluster: 1, no_common_version: 1 })
  })

  it("requires its own address and the peer's address to match the network type", async () => {
    const rejected = tcpTransport({ listen: '127.0.0.1:0', networkType: 'PRIVATE' })
    const handler = { onFrame() {}, onUnreachable() {}, onFault() {}, onError() {} }
    await expect(rejected.listen(handler)).rejects.toThrow(
      /127\.0\.0\.1 is a loopback address, which -clusterNetwork=PRIVATE does not allow/,
    )
    const local = await nodes.open({ networkType: 'LOCAL' })
    const [dialed, far] = ['192.168.1.5:7000', await nodes.open({ advertise: '192.168.1.6:7000' })] as const
    local.send(dialed, 'x')
    far.send(local, 'x')
    await local.until(() => local.unreachable.includes(dialed) && local.faults.includes('wrong_network'))
    expect(local.reasons).toEqual(['wrong_network'])
    await rejected.close(0)
  })

  it('can listen on one address and advertise another', async () => {
    const a = await nodes.open({ advertise: 'game.example.org:7000' })
    const b = await nodes.open()
    expect(a.address).toBe('game.example.org:7000')
    a.send(b, 'who am I?')
    await b.waitFor('who am I?')
    expect(b.received[0]?.from).toBe('game.example.org:7000')
    b.send('game.example.org:7000', 'you')
    await a.waitFor('you')
  })

  it('fails to listen on a port that is in use', async () => {
    const a = await nodes.open()
    const second = tcpTransport({ listen: a.address })
    const handler = { onFrame() {}, onUnreachable() {}, onFault() {}, onError() {} }
    await expect(second.listen(handler)).rejects.toMatchObject({ code: 'EADDRINUSE' })
    await second.close(0)
  })
})

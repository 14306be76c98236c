import { connect } from 'node:net'
import { afterAll, afterEach, describe, expect, it } from '@jest/globals'
import { eventually } from '../../../support/eventually.ts'
import { freePorts } from '../../../support/ports.ts'
import { MeshNodes } from '../../../support/e2e/mesh-nodes.ts'

const TIMEOUT_MS = 120_000
const mesh = new MeshNodes()

afterEach(() => mesh.stopAll(), TIMEOUT_MS)
afterAll(() => mesh.remove())

/** Returns the hello message that a node sends to a new connection. */
async function greetingOf(port: number): Promise<string> {
  const socket = connect(port, '127.0.0.1').setEncoding('latin1')
  socket.write('GM')
  let text = ''
  for await (const piece of socket) if ((text += piece).includes('}')) break
  return text
}

describe('a mesh of processes', () => {
  it('[MESH-14] declares a killed node dead and lets any address reuse its name', async () => {
    const port = await freePorts(4)
    const seed = await mesh.seed('seed', port)
    await mesh.node('other', port + 1, seed.address)
    const victim = await mesh.node('victim', port + 2, seed.address)
    await seed.waitForMember('victim', 'alive')
    victim.signal('SIGKILL')
    await seed.waitForMember('victim', 'dead')
    await seed.waitForLine('Node left: victim')
    const again = await mesh.node('victim', port + 3, seed.address)
    expect(await seed.waitForMember('victim', 'alive')).toMatchObject({ address: again.address })
  })

  it('[MESH-16] marks a frozen node suspicious or dead, and alive again when it resumes', async () => {
    const port = await freePorts(3)
    const seed = await mesh.seed('seed', port)
    await mesh.node('other', port + 1, seed.address)
    const sleeper = await mesh.node('sleeper', port + 2, seed.address)
    const { generation } = await seed.waitForMember('sleeper', 'alive')
    sleeper.signal('SIGSTOP')
    await eventually('the seed notices', () => seed.written().stderr.includes('sleeper ('))
    expect(seed.written().stderr).toMatch(/sleeper \(.*\) is not responding and is now suspicious/)
    sleeper.signal('SIGCONT')
    expect(await seed.waitForMember('sleeper', 'alive')).toMatchObject({ generation })
    expect((await sleeper.waitForMember('other', 'alive')).name).toBe('other')
  })

  it('[TRANS-19] treats a node started with --behind-nat as a full member', async () => {
    const port = await freePorts(4)
    const seed = await mesh.seed('seed', port)
    const other = await mesh.node('other', port + 1, seed.address)
    // Nothing listens at the advertised address.
    const hidden = ['--behind-nat', `--advertise=localhost:${port + 3}`]
    const node = await mesh.node('hidden', port + 2, seed.address, ...hidden)
    await node.waitForMember('other', 'alive')
    await other.waitForMember('hidden', 'alive')
    expect(await greetingOf(port + 2)).toContain('"dialable":false')
    expect(await greetingOf(port)).toContain('"dialable":true')
    await node.cli('set', 'from/hidden', '1')
    await other.cli('set', 'from/other', '2')
    await other.has('from/hidden', 1)
    await node.has('from/other', 2)
    // By now, every member has probed the hidden node.
    expect((await seed.cli('query', 'ping', '--to=hidden')).stdout).toBe('hidden: pong\n')
    for (const watcher of [seed, other]) {
      expect(await watcher.waitForMember('hidden', 'alive')).toMatchObject({
        address: `localhost:${port + 3}`,
      })
      expect(watcher.written().stdout).not.toContain('Node left: hidden')
    }
  })

  it('[MESH-1] resyncs a seed that restarts with no state', async () => {
    const port = await freePorts(3)
    const routes = `-routes=localhost:${port}`
    const seed = await mesh.seed('seed', port, routes)
    const one = await mesh.node('one', port + 1, seed.address)
    await mesh.node('two', port + 2, seed.address)
    await seed.waitForMember('two', 'alive')
    await one.cli('set', 'game/map', '"desert"')
    seed.signal('SIGKILL')
    await seed.finished
    const back = await mesh.seed('seed', port, routes)
    await back.waitForMember('one', 'alive')
    await back.waitForMember('two', 'alive')
    await back.has('game/map', 'desert')
  })
})

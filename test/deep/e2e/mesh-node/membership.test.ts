import { connect } from 'node:net'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'
import { type MeshNode, MeshNodes } from '#support/e2e/mesh-nodes.ts'

const mesh = new MeshNodes()
let seed: MeshNode
let other: MeshNode

beforeAll(async () => {
  seed = await mesh.seed('seed', await freePorts(1))
  other = await mesh.node('other', await freePorts(1), seed.address)
  await seed.waitForMember('other', 'alive')
})

afterAll(async () => {
  await mesh.stopAll()
  mesh.remove()
})

/** Returns the hello message that a node sends to a new connection. */
async function greetingOf({ address }: MeshNode): Promise<string> {
  const socket = connect(Number(address.split(':')[1]), '127.0.0.1').setEncoding('latin1')
  socket.write('GM')
  let text = ''
  for await (const piece of socket) if ((text += piece).includes('}')) break
  return text
}

describe('gamemesh node', () => {
  it('[MESH-1] joins if either of its two routes is reachable', async () => {
    const port = await freePorts(2)
    const node = await mesh.node('guest', port + 1, `localhost:${port},${seed.address}`)
    await node.waitForMember('seed', 'alive')
    await seed.waitForMember('guest', 'alive')
  })

  it('[MESH-2] exits with status 1 if a live member already has its name, without affecting that member', async () => {
    const args = [
      'node',
      '-name=other',
      `-nodeAddr=localhost:${await freePorts(1)}`,
      `-routes=${seed.address}`,
    ]
    const second = await mesh.run(args).finished
    expect(second.status).toBe(1)
    expect(second.stderr).toContain('the name "other" is already used by a live member')
    expect(await seed.waitForMember('other', 'alive')).toMatchObject({ address: other.address })
  })

  it('[MESH-13] leaves the mesh gracefully when stopped and exits with status 0', async () => {
    const port = await freePorts(2)
    const [one, two] = await Promise.all([
      mesh.node('one', port, seed.address),
      mesh.node('two', port + 1, seed.address),
    ])
    for (const node of [one, two]) await node.waitForLine('Node joined: seed')

    one.signal('SIGTERM')
    expect((await two.cli('leave')).stdout).toBe('two is leaving\n')
    for (const { name, finished } of [one, two]) {
      expect((await finished).status).toBe(0)
      await seed.waitForMember(name, 'left')
      await seed.waitForLine(`Node left: ${name}`)
    }
  })

  it('[TRANS-19] is a full member if it is started with --behind-nat', async () => {
    const port = await freePorts(2)
    // Nothing listens at the advertised address.
    const address = `localhost:${port + 1}`
    const node = await mesh.node('hidden', port, seed.address, '--behind-nat', `--advertise=${address}`)
    await node.waitForMember('other', 'alive')
    expect(await greetingOf(node)).toContain('"dialable":false')
    expect(await greetingOf(seed)).toContain('"dialable":true')
    await node.cli('set', 'from/hidden', '1')
    await other.cli('set', 'from/other', '2')
    await other.has('from/hidden', 1)
    await node.has('from/other', 2)

    for (const watcher of [seed, other]) {
      await eventually(`it responds to a probe from ${watcher.name}`, async () => {
        expect(await watcher.members()).toContainEqual(
          expect.objectContaining({ name: 'hidden', address, state: 'alive', rtt_ms: expect.any(Number) }),
        )
        return true
      })
      expect(watcher.written().stdout).not.toContain('Node left: hidden')
    }
    expect((await seed.cli('query', 'ping', '--to=hidden')).stdout).toBe('hidden: pong\n')
  })
})

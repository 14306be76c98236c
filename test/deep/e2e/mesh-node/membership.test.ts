import { afterAll, afterEach, describe, expect, it } from '@jest/globals'
import { eventually } from '../../../support/eventually.ts'
import { freePorts } from '../../../support/ports.ts'
import { MeshNodes } from '../../../support/e2e/mesh-nodes.ts'

const TIMEOUT_MS = 90_000
const mesh = new MeshNodes()

afterEach(() => mesh.stopAll(), TIMEOUT_MS)
afterAll(() => mesh.remove())

describe('gamemesh node', () => {
  it('[MESH-1] logs once that it is waiting for its seed, and joins when the seed starts', async () => {
    const port = await freePorts(2)
    const node = await mesh.node('early', port, `localhost:${port + 1}`)
    const waits = () => node.written().stderr.match(/no seed node has responded yet/g)?.length
    await eventually('the node logs that it is waiting', waits)
    await mesh.seed('late', port + 1)
    await node.waitForLine('Node joined: late')
    expect(waits()).toBe(1)
  })

  it('[MESH-1] joins if either of its two routes is reachable', async () => {
    const port = await freePorts(3)
    const seed = await mesh.seed('second', port + 1)
    const node = await mesh.node('guest', port + 2, `localhost:${port},localhost:${port + 1}`)
    await node.waitForMember('second', 'alive')
    await seed.waitForMember('guest', 'alive')
  })

  it('[MESH-2] exits with status 1 if a live member already has its name, without affecting that member', async () => {
    const port = await freePorts(3)
    const seed = await mesh.seed('seed', port)
    const holder = await mesh.node('twin', port + 1, seed.address)
    await seed.waitForMember('twin', 'alive')
    const args = ['node', '-name=twin', `-nodeAddr=localhost:${port + 2}`, `-routes=${seed.address}`]
    const second = await mesh.run(args).finished
    expect(second.status).toBe(1)
    expect(second.stderr).toContain('the name "twin" is already used by a live member')
    expect(await seed.waitForMember('twin', 'alive')).toMatchObject({ address: holder.address })
  })

  it('[MESH-13] leaves the mesh gracefully when stopped and exits with status 0', async () => {
    const port = await freePorts(3)
    const seed = await mesh.seed('seed', port)
    const [one, two] = [
      await mesh.node('one', port + 1, seed.address),
      await mesh.node('two', port + 2, seed.address),
    ]
    await seed.waitForMember('two', 'alive')
    one.signal('SIGTERM')
    expect((await one.finished).status).toBe(0)
    await seed.waitForMember('one', 'left')
    await seed.waitForLine('Node left: one')
    expect((await two.cli('leave')).stdout).toBe('two is leaving\n')
    expect((await two.finished).status).toBe(0)
    await seed.waitForMember('two', 'left')
  })
})

import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'
import { type MeshNode, MeshNodes } from '#support/e2e/mesh-nodes.ts'

const mesh = new MeshNodes(['--preset=local'])
let seed: MeshNode

beforeAll(async () => {
  seed = await mesh.seed('seed', await freePorts(1))
  await mesh.node('other', await freePorts(1), seed.address)
})

afterAll(async () => {
  await mesh.stopAll()
  mesh.remove()
})

describe('a mesh of processes', () => {
  it('[MESH-14] declares a killed node dead and lets any address reuse its name', async () => {
    const port = await freePorts(2)
    const victim = await mesh.node('victim', port, seed.address)
    await seed.waitForMember('victim', 'alive')
    victim.signal('SIGKILL')
    await seed.waitForMember('victim', 'dead')
    await seed.waitForLine('Node left: victim')
    const again = await mesh.node('victim', port + 1, seed.address)
    await again.waitForLine('Node joined: seed')
    expect(await seed.waitForMember('victim', 'alive')).toMatchObject({ address: again.address })
  })

  it('[MESH-16] marks a frozen node suspicious or dead, and alive again when it resumes', async () => {
    const sleeper = await mesh.node('sleeper', await freePorts(1), seed.address)
    const { generation } = await seed.waitForMember('sleeper', 'alive')
    sleeper.signal('SIGSTOP')
    await eventually('the seed notices', async () =>
      (await seed.members()).some(({ name, state }) => name === 'sleeper' && state !== 'alive'),
    )
    await eventually('the seed reports it', () =>
      /sleeper \(.*\) is (not responding and is now suspicious|dead)/.test(seed.written().stderr),
    )
    sleeper.signal('SIGCONT')
    expect(await seed.waitForMember('sleeper', 'alive')).toMatchObject({ generation })
    await sleeper.waitForMember('other', 'alive')
  })

  it("[MESH-2104] warns and keeps running if a seed restarts cleanly with a running node's name", async () => {
    const port = await freePorts(2)
    const first = await mesh.seed('first', port)
    const node = await mesh.node('twin', port + 1, first.address)
    await node.waitForLine('Node joined: first')
    first.signal('SIGTERM')
    await first.finished
    await mesh.seed('twin', port)
    await eventually('a warning', () => node.written().stderr.includes(`the route ${first.address} rejected`))
    expect(await node.waitForMember('twin', 'alive')).toMatchObject({ address: node.address })
  })

  it('[MESH-1] forms once a late seed starts, and resyncs that seed when it restarts with no state', async () => {
    const port = await freePorts(2)
    const node = await mesh.node('early', port + 1, `localhost:${port}`)
    const waits = () => node.written().stderr.match(/no seed node has responded yet/g)?.length
    await eventually('the node logs that it is waiting', waits)
    const routes = `-routes=localhost:${port}`
    const late = await mesh.seed('late', port, routes)
    await node.waitForLine('Node joined: late')
    expect(waits()).toBe(1)

    await node.cli('set', 'game/map', '"desert"')
    late.signal('SIGKILL')
    await late.finished
    const back = await mesh.seed('late', port, routes)
    await back.waitForMember('early', 'alive')
    await back.has('game/map', 'desert')
  })
})

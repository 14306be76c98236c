import { afterAll, afterEach, describe, expect, it } from '@jest/globals'
import { callCli } from '../../support/cli.ts'
import { eventually } from '../../support/eventually.ts'
import { closed, listenOn } from '../gamemesh-process.ts'
import { freePorts } from '../../support/ports.ts'
import { MeshNodes } from './mesh-nodes.ts'

const TIMEOUT_MS = 90_000
const mesh = new MeshNodes()

afterEach(() => mesh.stopAll(), TIMEOUT_MS)
afterAll(() => mesh.remove())

describe('gamemesh node', () => {
  it('joins a seed that lists itself in its routes, and both nodes see each other', async () => {
    const port = await freePorts(2)
    const [one, two] = [`localhost:${port}`, `localhost:${port + 1}`]
    const seedArgs = ['node', '-mode=seed', '-name=test1', '-clusterNetwork=LOCAL', `-nodeAddr=${one}`]
    const seed = await mesh.start('test1', one, [...seedArgs, `-routes=${one}`])
    const nodeArgs = ['node', '-mode=node', '-name=test2', '-clusterNetwork=LOCAL', `-nodeAddr=${two}`]
    const node = await mesh.start('test2', two, [...nodeArgs, `-routes=${one}`])
    await node.waitForMember('test1', 'alive')
    await seed.waitForMember('test2', 'alive')
    await seed.waitForLine('Node joined: test2')
    await node.waitForLine('Node joined: test1')
    expect(await seed.cli('node', 'members')).toMatchObject({
      stdout: `Member: test1 ${one}\nMember: test2 ${two}\n`,
    })
    expect(seed.written().stdout).toBe('Node joined: test2\n')
    expect(seed.written().stderr).not.toContain('seed node has responded')
  })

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

  it('exits with status 1 and a one-line error if the port is in use', async () => {
    const server = await listenOn(0)
    const address = server.address()
    const port = typeof address === 'object' && address ? address.port : 0
    const running = mesh.run(['node', '-mode=seed', '-name=x', `-nodeAddr=127.0.0.1:${port}`])
    const { status, stderr } = await running.finished
    await closed(server)
    expect({ status, lines: stderr.trim().split('\n').length }).toEqual({ status: 1, lines: 1 })
    expect(stderr).toContain(`127.0.0.1:${port} is in use`)
  })

  it.each([
    ['-mode', ['-mode=boss', '-name=x', '-nodeAddr=localhost:9', '-routes=localhost:8']],
    ['-nodeAddr', ['-mode=seed', '-name=x', '-nodeAddr=localhost']],
    ['-nodeAddr', ['-mode=seed', '-name=x', '-clusterNetwork=LOCAL', '-nodeAddr=192.168.1.5:5000']],
    ['-nodeAddr', ['-mode=seed', '-name=x', '-clusterNetwork=PRIVATE', '-nodeAddr=localhost:5000']],
    ['-routes', ['-name=x', '-nodeAddr=localhost:9']],
    ['--detector', ['-mode=seed', '-name=x', '-nodeAddr=localhost:9', '--detector=guess']],
    ['-secret-file', ['-mode=seed', '-name=x', '-nodeAddr=localhost:9', '--secret-file=./none']],
  ])('exits with status 2 and a one-line error for an invalid %s', async (flag, args) => {
    const { status, stderr, stdout } = await callCli(['node', ...args], { folder: mesh.folder })
    expect({ status, stdout, lines: stderr.trim().split('\n').length }).toEqual({
      status: 2,
      stdout: '',
      lines: 1,
    })
    expect(stderr).toContain(`gamemesh: ${flag}`)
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

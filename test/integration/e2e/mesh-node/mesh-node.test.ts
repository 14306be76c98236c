import { afterAll, afterEach, describe, expect, it } from '@jest/globals'
import { callCli } from '#support/cli.ts'
import { closed, listenOn } from '#support/e2e/gamemesh-process.ts'
import { freePorts } from '#support/ports.ts'
import { MeshNodes } from '#support/e2e/mesh-nodes.ts'

const TIMEOUT_MS = 90_000
const mesh = new MeshNodes()

afterEach(() => mesh.stopAll(), TIMEOUT_MS)
afterAll(() => mesh.remove())

describe('gamemesh node', () => {
  it('[MESH-2100] joins a seed that lists itself in its routes, and finds it again after a clean restart', async () => {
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

    await node.cli('set', 'feature_x_enabled', 'true')
    seed.signal('SIGTERM')
    await seed.finished
    await node.waitForMember('test1', 'left')
    const restarted = await mesh.start('test1', one, [...seedArgs, `-routes=${one}`])
    await restarted.has('feature_x_enabled', true)
    await node.waitForMember('test1', 'alive')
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
})

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { runGamemesh } from '#support/e2e/gamemesh-process.ts'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'
import { type MeshNode, MeshNodes } from '#support/e2e/mesh-nodes.ts'

const mesh = new MeshNodes()

let pair: { seed: MeshNode; node: MeshNode }

beforeAll(async () => {
  const port = await freePorts(2)
  const seed = await mesh.seed('seed', port)
  const node = await mesh.node('node', port + 1, seed.address, '--meta', 'zone=eu')
  await seed.waitForMember('node', 'alive')
  await node.waitForMember('seed', 'alive')
  pair = { seed, node }
})

afterAll(async () => {
  await mesh.stopAll()
  mesh.remove()
})

describe('the CLI for a running node', () => {
  it('[CTL-2] sets, gets, lists and deletes keys across the mesh, and exits with status 1 for a missing key', async () => {
    const { seed, node } = pair
    expect(await seed.cli('set', 'flags/new', 'true')).toMatchObject({ status: 0, stdout: '' })
    expect(await seed.cli('set', 'motd', 'Hello there')).toMatchObject({ status: 0 })
    await node.has('flags/new', true)
    expect(await node.cli('get', 'flags/new')).toMatchObject({ status: 0, stdout: 'true\n' })
    const listed = await node.cli('keys', 'flags/', '--json')
    expect(JSON.parse(listed.stdout)).toEqual({ keys: [{ key: 'flags/new', value: true }], more: false })
    expect(await node.cli('delete', 'flags/new')).toMatchObject({ status: 0 })
    await eventually('it is gone', async () => {
      const { status, stderr } = await seed.cli('get', 'flags/new')
      return status === 1 && stderr.includes('"flags/new" does not exist')
    })
  })

  it('[CTL-2] streams changes under a prefix until watch is stopped', async () => {
    const { seed, node } = pair
    const watch = mesh.run(['watch', 'game/', '--json', `--addr=${node.address}`])
    await eventually('the watcher hears', async () => {
      await seed.cli('set', 'other', '0')
      await seed.cli('set', 'game/speed', String(performance.now()))
      return watch.written().stdout.includes('game/speed')
    })
    watch.signal('SIGINT')
    expect((await watch.finished).status).toBe(0)
    const changes = watch.written().stdout.trim().split('\n')
    expect(changes.map((line) => (JSON.parse(line) as { key: string }).key)).toEqual(
      changes.map(() => 'game/speed'),
    )
  })

  it('[CTL-2] sends broadcasts, queries the named members and prints rounds as spans', async () => {
    const { seed, node } = pair
    const events = mesh.run(['events', '--rounds', '--json', `--addr=${node.address}`])
    const seen = (what: string) =>
      eventually(`the event ${what}`, () =>
        events
          .written()
          .stdout.split('\n')
          .slice(0, -1)
          .map((line): Record<string, unknown> => JSON.parse(line))
          .find(({ event }) => event === what),
      )
    expect(await seen('round')).toMatchObject({ name: 'gossip.round', attributes: { 'peer.name': 'seed' } })
    expect(await seed.cli('broadcast', 'greeting', 'Hello, cluster!')).toMatchObject({ status: 0 })
    expect(await seen('broadcast')).toEqual({
      event: 'broadcast',
      from: 'seed',
      name: 'greeting',
      payload: 'Hello, cluster!',
    })
    expect((await seed.cli('query', 'ping')).stdout.split('\n').toSorted()).toEqual([
      '',
      'node: pong',
      'seed: pong',
    ])
    expect((await seed.cli('query', 'ping', '--to=node')).stdout).toBe('node: pong\n')
    const unknown = await seed.cli('query', 'ping', '--to=nobody')
    expect(unknown).toMatchObject({ status: 1 })
    expect(unknown.stderr).toContain('"nobody" is not a live member')
  })

  it('[CLI-15] ends an event stream when its reader exits, and the node keeps running', async () => {
    const port = await freePorts(2)
    const seed = await mesh.seed('seed', port)
    seed.closeOutput()
    const node = await mesh.node('node', port + 1, seed.address)
    await seed.waitForMember('node', 'alive')
    const events = mesh.run(['events', '--rounds', `--addr=${node.address}`])
    await eventually('the first event', () => events.written().stdout !== '')
    events.closeOutput()
    expect(await events.finished).toMatchObject({ status: 0, stderr: '' })
    seed.signal('SIGTERM')
    expect((await seed.finished).status).toBe(0)
  })

  it('[CLI-15] exits with status 1 if it cannot write its output', async () => {
    const under = ['sh', '-c', 'exec "$@" >/dev/full', 'sh']
    const { status, stderr } = await runGamemesh(['--help'], { folder: mesh.folder, under }).finished
    expect(stderr).toMatch(/^gamemesh: cannot write to standard output: ENOSPC.*\n$/)
    expect(status).toBe(1)
  })

  it('reports new metadata as an update event and in the member list', async () => {
    const { seed, node } = pair
    expect(await node.cli('meta', 'ready=true')).toMatchObject({ status: 0 })
    await seed.waitForLine('Node updated: node')
    await eventually('the metadata', async () => {
      const row = (await seed.members()).find(({ name }) => name === 'node')
      return JSON.stringify(row).includes('"metadata":{"zone":"eu","ready":true}')
    })
  })

  it('can read metrics from the mesh port and from --metrics-addr', async () => {
    const port = await freePorts(2)
    const metrics = `localhost:${port + 1}`
    const seed = await mesh.seed('seed', port, `--metrics-addr=${metrics}`)
    for (const address of [seed.address, metrics]) {
      const text = await (await fetch(`http://${address}/metrics`)).text()
      expect(text).toContain('gossip_messages_total{direction="in",node="seed"}')
      expect(text).toContain('gossip_convergence_seconds_count{node="seed"}')
      expect(text).toContain('gossip_members{state="alive",node="seed"} 1')
    }
    expect((await fetch(`http://${metrics}/members`)).status).toBe(404)
  })

  it('[CONF-4] reads settings from a configuration file and reports errors with their line number', async () => {
    const port = await freePorts(1)
    const file = join(mesh.folder, 'node.conf')
    writeFileSync(file, `# a seed\nmode = seed\nname = from-file\nnodeAddr = localhost:${port}\n`)
    const args = ['node', '--config', file, '-name', 'from-flag']
    const node = await mesh.start('from-flag', `localhost:${port}`, args)
    expect((await node.members()).map(({ name }) => name)).toEqual(['from-flag'])
    writeFileSync(file, 'mode = seed\nname x\n')
    const { status, stderr } = await mesh.run(['node', '--config', file, '-nodeAddr=localhost:1']).finished
    expect(status).toBe(2)
    expect(stderr).toContain(`${file}:2:`)
  })
})

import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'
import {
  GossiperNodes,
  agreed,
  isServing,
  metric,
  stateOf,
  textAt,
  update,
} from '#support/e2e/gossiper-nodes.ts'

let nodes: GossiperNodes
beforeEach(() => {
  nodes = new GossiperNodes()
})
afterEach(() => nodes.stopAll())

const FAST = ['--gossip-interval=100ms']

describe('gossipers', () => {
  it('[GSP-16] keep every write when a load balancer spreads the writes across nodes', async () => {
    const ports = await nodes.openCluster(3, [...FAST, '--fanout=2'])
    await Promise.all(
      Array.from({ length: 60 }, (_, index) => update(ports[index % 3] ?? 0, `p${index}`, index)),
    )
    const state = await agreed(ports, (players) => Object.keys(players).length === 60)
    expect(JSON.parse(state)['p59'].score).toBe(59)
  })

  it('[GSP-16] run with no peers or unreachable peers, and count failures without logging them', async () => {
    const port = await freePorts(2)
    const node = nodes.run([`-addr`, `localhost:${port}`, `-peers=localhost:${port + 1}`, ...FAST])
    await isServing(port)
    await eventually(
      'failures are counted',
      async () => (await metric(port, 'gamemesh_gossiper_exchange_failures_total', 'unreachable')) > 3,
    )
    expect(await stateOf(port)).toBe('{}')
    expect(node.written().stdout.trim().split('\n')).toHaveLength(1)
    expect(node.written().stdout).toContain('"id":"node1"')
    const metrics = await textAt(port, '/metrics')
    for (const name of ['rounds_total', 'gossip_bytes_total', 'players', 'merged_writes_total', 'converged'])
      expect(metrics).toContain(`# TYPE gamemesh_gossiper_${name} `)
  })

  it('log each round as a trace span at --log-level=debug', async () => {
    const port = await freePorts(2)
    const args = [`--addr=localhost:${port}`, `--peers=localhost:${port + 1}`, ...FAST]
    const node = nodes.run([...args, '--log-level=debug'])
    const span = (predicate: (line: Record<string, unknown>) => boolean) =>
      eventually('a span', () =>
        node
          .written()
          .stdout.split('\n')
          .slice(0, -1)
          .map((line): Record<string, unknown> => JSON.parse(line))
          .find((line) => line['message'] === 'gossip.round' && predicate(line)),
      )
    const failed = await span((line) => line['error.type'] === 'unreachable')
    expect(failed['peer.name']).toBe(`localhost:${port + 1}`)
    await nodes.open(['--id=other', `--addr=localhost:${port + 1}`])
    const ended = await span((line) => line['gossip.mismatch'] === false)
    expect(ended['trace_id']).toMatch(/^[0-9a-f]{32}$/)
  })

  it('exit with status 1 and a one-line error if the port is in use', async () => {
    const port = await freePorts(1)
    await nodes.open([`--addr=localhost:${port}`])
    const { status, stderr } = await nodes.run([`--addr=localhost:${port}`]).finished
    expect({ status, stderr }).toEqual({
      status: 1,
      stderr: `gamemesh: localhost:${port} is in use by another program: stop it, or choose another --addr\n`,
    })
  })

  it('[GSP-1] handle concurrent updates while serving reads', async () => {
    const port = await freePorts(1)
    await nodes.open([`--addr=localhost:${port}`])
    const updates = Array.from({ length: 200 }, (_, index) => update(port, `p${index % 100}`, index))
    const reads = Array.from({ length: 20 }, async () => JSON.parse(await stateOf(port)))
    await Promise.all([...updates, ...reads])
    expect(Object.keys(JSON.parse(await stateOf(port)))).toHaveLength(100)
  })

  it('[PLY-7] show concurrent writes under --conflicts=siblings until a later write replaces them', async () => {
    const first = await freePorts(2)
    const ports = [first, first + 1]
    for (const port of ports)
      await nodes.open([`--id=n${port}`, `--addr=localhost:${port}`, '--conflicts=siblings'])
    // The nodes are not peers, so the test transfers their state itself.
    const transfer = async (from: number, to: number) => {
      const headers = { 'content-type': 'application/json' }
      const body = await stateOf(from)
      expect((await fetch(`http://localhost:${to}/gossip`, { method: 'POST', headers, body })).status).toBe(
        200,
      )
    }
    const [one = 0, two = 0] = ports
    await update(one, 'a', 1)
    await update(two, 'a', 2)
    await transfer(one, two)
    await transfer(two, one)
    expect(JSON.parse(await stateOf(one)).a).toMatchObject({ score: 2, siblings: [{ score: 1 }] })
    expect(await stateOf(two)).toBe(await stateOf(one))
    await update(one, 'a', 3)
    await transfer(one, two)
    expect(JSON.parse(await stateOf(two)).a).toMatchObject({ score: 3 })
    expect(JSON.parse(await stateOf(two)).a).not.toHaveProperty('siblings')
  })

  it('[GSP-8] lock their data directory until they are killed, and find the same state there afterward', async () => {
    const port = await freePorts(2)
    const args = (on: number) => [`--addr=localhost:${on}`, '--data-dir=kept']
    const first = nodes.run(args(port))
    await isServing(port)
    await update(port, 'a', 1)
    expect(await nodes.run(args(port + 1)).finished).toMatchObject({
      status: 1,
      stderr:
        'gamemesh: the data directory kept is in use by another gossiper; stop that process or choose a different --data-dir\n',
    })
    await update(port, 'b', 7, '&metadata=%7B%22level%22:5%7D')
    const before = await stateOf(port)

    await nodes.kill(first)
    const next = nodes.run(args(port + 1))
    await isServing(port + 1)
    expect(await stateOf(port + 1)).toBe(before)

    next.signal('SIGTERM')
    expect(await next.finished).toMatchObject({ status: 0 })
    await nodes.open([`--addr=localhost:${port}`, `--data-dir=${join(nodes.folder, 'kept')}`])
    expect(await stateOf(port)).toBe(before)
  })
})

import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import { eventually } from '../../../support/eventually.ts'
import { freePorts } from '../../../support/ports.ts'
import {
  GossiperNodes,
  agreed,
  clusterOf,
  isServing,
  metric,
  stateOf,
  textAt,
  update,
} from '../../../support/e2e/gossiper-nodes.ts'

const TEST_MS = 120_000

let nodes: GossiperNodes
beforeEach(() => {
  nodes = new GossiperNodes()
})
afterEach(() => nodes.stopAll(), TEST_MS)

const FAST = ['--gossip-interval=100ms']

describe('gossipers', () => {
  it('[GSP-16] start in any order, survive a node failure, and resync the node when it restarts empty', async () => {
    const cluster = await clusterOf(3, FAST)
    const [one, two, three] = cluster.map(({ port }) => port)
    const start = (index: number) => nodes.run(cluster[index]?.args ?? [])
    if (one === undefined || two === undefined || three === undefined) throw new Error('three nodes')
    start(0)
    await isServing(one)
    await update(one, 'early', 1)
    start(1)
    const third = start(2)
    await agreed([one, two, three], ({ early }) => early?.score === 1)

    await nodes.kill(third)
    await Promise.all([update(one, 'a', 2), update(two, 'b', 3)])
    await agreed([one, two], (players) => players['a'] !== undefined && players['b'] !== undefined)

    const again = start(2)
    await isServing(three)
    await update(three, 'c', 4)
    await agreed([one, two, three], (players) => Object.keys(players).length === 4)
    expect(again.written().stdout).not.toMatch(/"level":"(warn|error)"/)
  })

  it('[GSP-16] keep every write when a load balancer spreads the writes across nodes', async () => {
    const cluster = await clusterOf(3, [...FAST, '--fanout=2'])
    for (const { args } of cluster) nodes.run(args)
    const ports = cluster.map(({ port }) => port)
    for (const port of ports) await isServing(port)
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
    nodes.run(['--id=other', `--addr=localhost:${port + 1}`])
    const ended = await span((line) => line['gossip.mismatch'] === false)
    expect(ended['trace_id']).toMatch(/^[0-9a-f]{32}$/)
  })

  it('exit with status 1 and a one-line error if the port is in use', async () => {
    const port = await freePorts(1)
    nodes.run([`--addr=localhost:${port}`])
    await isServing(port)
    const { status, stderr } = await nodes.run([`--addr=localhost:${port}`]).finished
    expect({ status, stderr }).toEqual({
      status: 1,
      stderr: `gamemesh: localhost:${port} is in use by another program: stop it, or choose another --addr\n`,
    })
  })

  it('[GSP-1] handle a thousand concurrent updates while serving reads', async () => {
    const port = await freePorts(1)
    nodes.run([`--addr=localhost:${port}`])
    await isServing(port)
    const updates = Array.from({ length: 1000 }, (_, index) => update(port, `p${index % 500}`, index))
    const reads = Array.from({ length: 100 }, async () => JSON.parse(await stateOf(port)))
    await Promise.all([...updates, ...reads])
    expect(Object.keys(JSON.parse(await stateOf(port)))).toHaveLength(500)
  })

  it('[PLY-7] show concurrent writes under --conflicts=siblings until a later write replaces them', async () => {
    const first = await freePorts(2)
    const ports = [first, first + 1]
    for (const port of ports) nodes.run([`--id=n${port}`, `--addr=localhost:${port}`, '--conflicts=siblings'])
    for (const port of ports) await isServing(port)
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

  it('[GSP-8] keep acknowledged writes after kill -9 only if they have a data directory', async () => {
    const port = await freePorts(1)
    const args = [`--addr=localhost:${port}`, '--data-dir=kept']
    const first = nodes.run(args)
    await isServing(port)
    await Promise.all(Array.from({ length: 200 }, (_, index) => update(port, `p${index}`, index)))
    await update(port, 'a', 7, '&metadata=%7B%22level%22:5%7D')
    const before = await stateOf(port)
    await nodes.kill(first)
    const second = nodes.run(args)
    await isServing(port)
    expect(await stateOf(port)).toBe(before)
    await nodes.kill(second)
    nodes.run([`--addr=localhost:${port}`])
    await isServing(port)
    expect(await stateOf(port)).toBe('{}')
  })
})

import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import { encodeFrame } from '../../../../src/mesh/wire/frame.ts'
import { eventually } from '../../../support/eventually.ts'
import { freePorts } from '../../../support/ports.ts'
import {
  GossiperNodes,
  agreed,
  clusterOf,
  isServing,
  metric,
  update,
} from '../../../support/e2e/gossiper-nodes.ts'

const TEST_MS = 180_000
const FAST = ['--gossip-interval=200ms']

let nodes: GossiperNodes
beforeEach(() => {
  nodes = new GossiperNodes()
})
afterEach(() => nodes.stopAll(), TEST_MS)

async function startAll(extra: readonly string[]) {
  const cluster = await clusterOf(3, extra)
  const running = cluster.map(({ args }) => nodes.run(args))
  for (const { port } of cluster) await isServing(port)
  return { ports: cluster.map(({ port }) => port), running, cluster }
}

function playersAsJson(count: number): string {
  const players = Array.from({ length: count }, (_, index) => [
    `player${index}`,
    { score: index, timestamp: 1_696_012_345_000_000 + index },
  ])
  return JSON.stringify(Object.fromEntries(players))
}

async function gossip(port: number, body: string): Promise<void> {
  const headers = { 'content-type': 'application/json' }
  const response = await fetch(`http://localhost:${port}/gossip`, { method: 'POST', headers, body })
  if (response.status !== 200) throw new Error(`/gossip: ${response.status}`)
}

/** Measures the bytes that a node sends and receives per round after all nodes have converged. */
async function idleBytesPerRound(port: number): Promise<number> {
  const read = async () => ({
    bytes: await metric(port, 'gamemesh_gossiper_gossip_bytes_total'),
    rounds: await metric(port, 'gamemesh_gossiper_rounds_total'),
    mismatches: await metric(port, 'gamemesh_gossiper_mismatches_total'),
  })
  return eventually('ten rounds without a difference', async () => {
    const before = await read()
    const after = await eventually('ten rounds', async () => {
      const now = await read()
      return now.rounds >= before.rounds + 10 ? now : undefined
    })
    if (after.mismatches > before.mismatches) return undefined
    return (after.bytes - before.bytes) / (after.rounds - before.rounds)
  })
}

function rejection(seedAddress: string, detail: string): Uint8Array<ArrayBuffer> {
  const message = {
    type: 'join-rejected',
    code: 'name_taken',
    knownGeneration: 0,
    detail,
    seedAddress,
  } as const
  return Uint8Array.from(encodeFrame(message, 1))
}

describe('gossipers with --delta', () => {
  it('accept join rejections only from configured peers, and escape control characters in the reason', async () => {
    const port = await freePorts(2)
    const node = nodes.run([`--addr=localhost:${port}`, `--peers=localhost:${port + 1}`, ...FAST, '--delta'])
    await isServing(port)
    const post = async (seedAddress: string, detail: string) => {
      const headers = { 'content-type': 'application/vnd.gamemesh.frames', 'gossip-from': seedAddress }
      const body = rejection(seedAddress, detail)
      return (await fetch(`http://localhost:${port}/gossip`, { method: 'POST', headers, body })).status
    }
    expect(await post('10.0.0.1:1', 'not asked')).toBe(200)
    await update(port, 'a', 1)
    expect(await metric(port, 'gamemesh_gossiper_players')).toBe(1)
    await post(`localhost:${port + 1}`, 'so \u001b[2J').catch(() => {})
    const { status, stderr } = await node.finished
    expect({ status, stderr }).toEqual({
      status: 1,
      stderr: `gamemesh: localhost:${port + 1} rejected this node's join request: so \\u001b[2J\n`,
    })
  })

  it('[GSP-12] converge, and their idle traffic does not grow with the number of players', async () => {
    const { ports } = await startAll([...FAST, '--delta'])
    const [one = 0] = ports
    await update(one, 'alice', 100, '&metadata=%7B%22level%22:5%7D')
    await agreed(ports, ({ alice }) => alice?.score === 100)
    const few = await idleBytesPerRound(one)
    await gossip(one, playersAsJson(3000))
    await agreed(ports, (players) => Object.keys(players).length === 3001)
    expect(few).toBeLessThan(1000)
    // Responses from earlier rounds may still be in flight.
    await eventually(
      'an idle round costs as little as before',
      async () => (await idleBytesPerRound(one)) < 1.5 * few + 100,
    )
  })

  it('[GSP-12] send far less idle traffic than gossipers that exchange full state', async () => {
    const { ports } = await startAll(FAST)
    const [one = 0] = ports
    await gossip(one, playersAsJson(3000))
    await agreed(ports, (players) => Object.keys(players).length === 3000)
    expect(await idleBytesPerRound(one)).toBeGreaterThan(100_000)
  })

  it("[GSP-12] keep a dead node's players and restore them when the node returns", async () => {
    const { ports, running, cluster } = await startAll([...FAST, '--delta'])
    const [one = 0, two = 0, three = 0] = ports
    await gossip(one, playersAsJson(200))
    await agreed(ports, (players) => Object.keys(players).length === 200)
    const [first] = running
    if (!first) throw new Error('a first node')
    await nodes.kill(first)
    await eventually(
      'the death is known',
      async () =>
        (await metric(two, 'gamemesh_gossiper_members', 'dead')) === 1 &&
        (await metric(three, 'gamemesh_gossiper_members', 'dead')) === 1,
    )
    await update(two, 'later', 1)
    await agreed([two, three], (players) => Object.keys(players).length === 201)
    nodes.run(cluster[0]?.args ?? [])
    await isServing(one)
    await agreed(ports, (players) => Object.keys(players).length === 201)
    await update(one, 'player7', 777)
    await agreed(ports, (players) => players['player7']?.score === 777)
    expect(await metric(two, 'gamemesh_gossiper_members', 'alive')).toBe(3)
  })

  it('[GSP-12, PLY-7] let a write replace every write that its node has seen when vector clocks are enabled', async () => {
    const { ports } = await startAll([...FAST, '--delta', '--conflicts=siblings'])
    const [one = 0, two = 0] = ports
    await Promise.all([update(one, 'a', 1), update(two, 'a', 2)])
    await agreed(ports, ({ a }) => a !== undefined)
    await update(one, 'a', 3)
    const state = await agreed(ports, ({ a }) => a?.score === 3)
    expect(JSON.parse(state).a).not.toHaveProperty('siblings')
  })
})

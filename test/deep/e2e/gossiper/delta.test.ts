import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import { encodeFrame } from '#src/mesh/wire/frame.ts'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'
import { GossiperNodes, agreed, isServing, metric, update } from '#support/e2e/gossiper-nodes.ts'

const FAST = ['--gossip-interval=100ms']

let nodes: GossiperNodes
beforeEach(() => {
  nodes = new GossiperNodes()
})
afterEach(() => nodes.stopAll())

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

  it('[MESH-2100] restore the players of a first node that has no peers after its clean restart', async () => {
    const port = await freePorts(2)
    const args = [
      '--id=first',
      `--addr=127.0.0.1:${port}`,
      `--advertise=localhost:${port}`,
      ...FAST,
      '--delta',
    ]
    const first = nodes.run(args)
    // The route differs from the address that the first node advertises.
    const route = `--peers=127.0.0.1:${port}`
    const { lines } = await nodes.open([
      '--id=second',
      `--addr=localhost:${port + 1}`,
      route,
      ...FAST,
      '--delta',
    ])
    await update(port + 1, 'alice', 100)
    await agreed([port, port + 1], ({ alice }) => alice?.score === 100)

    first.signal('SIGTERM')
    await first.finished
    await eventually('the first node has left', () =>
      lines.some((line) => JSON.parse(line).change === 'left'),
    )
    nodes.run(args)
    await agreed([port, port + 1], ({ alice }) => alice?.score === 100)
  })

  it('[MESH-2104] keep running and warn if a peer restarts with their ID', async () => {
    const port = await freePorts(2)
    const args = [`--addr=localhost:${port}`, ...FAST, '--delta']
    const first = nodes.run(['--id=first', ...args])
    const route = `--peers=localhost:${port}`
    const { lines } = await nodes.open([`--addr=localhost:${port + 1}`, route, ...FAST, '--delta'])
    await update(port + 1, 'alice', 100)
    await agreed([port, port + 1], ({ alice }) => alice?.score === 100)

    first.signal('SIGTERM')
    await first.finished
    nodes.run(args)
    await eventually('a warning', () => lines.some((line) => JSON.parse(line).code === 'name_taken'))
    await agreed([port + 1], ({ alice }) => alice?.score === 100)
  })

  it('[GSP-12] converge, and their idle traffic does not grow with the number of players', async () => {
    const ports = await nodes.openCluster(3, [...FAST, '--delta'])
    const [one = 0] = ports
    await update(one, 'alice', 100, '&metadata=%7B%22level%22:5%7D')
    await agreed(ports, ({ alice }) => alice?.score === 100)
    // A round costs more while the nodes are still joining, or if a slow response has raised a suspicion.
    const few = await eventually('an idle round is small', async () => {
      const bytes = await idleBytesPerRound(one)
      return bytes < 1000 && bytes
    })
    await gossip(one, playersAsJson(1000))
    await agreed(ports, (players) => Object.keys(players).length === 1001)
    // Responses from earlier rounds may still be in flight.
    await eventually(
      'an idle round costs as little as before',
      async () => (await idleBytesPerRound(one)) < 1.5 * few + 100,
    )
  })

  it('[GSP-12] send far less idle traffic than gossipers that exchange full state', async () => {
    const ports = await nodes.openCluster(3, FAST)
    const [one = 0] = ports
    await gossip(one, playersAsJson(1000))
    await agreed(ports, (players) => Object.keys(players).length === 1000)
    await eventually(
      'an idle round carries every player',
      async () => (await idleBytesPerRound(one)) > 100_000,
    )
  })

  it('[GSP-12, PLY-7] let a write replace every write that its node has seen when vector clocks are enabled', async () => {
    const ports = await nodes.openCluster(3, [...FAST, '--delta', '--conflicts=siblings'])
    const [one = 0, two = 0] = ports
    await Promise.all([update(one, 'a', 1), update(two, 'a', 2)])
    await agreed(ports, ({ a }) => a !== undefined)
    await update(one, 'a', 3)
    const state = await agreed(ports, ({ a }) => a?.score === 3)
    expect(JSON.parse(state).a).not.toHaveProperty('siblings')
  })
})

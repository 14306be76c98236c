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
  update,
} from '../../../support/e2e/gossiper-nodes.ts'
import { PartitionProxy } from '../mesh-node/partition-proxy.ts'

const FAST = '--gossip-interval=100ms'
/** This integer is too large for a JavaScript number to represent exactly. */
const EXACT = '9007199254740993'
const MODES: ReadonlyArray<readonly [string, readonly string[]]> = [
  ['full states', []],
  ['--delta', ['--delta']],
]

let nodes: GossiperNodes
let proxy: PartitionProxy
beforeEach(() => {
  nodes = new GossiperNodes()
  proxy = new PartitionProxy()
})
afterEach(async () => {
  await nodes.stopAll()
  await proxy.close()
})

const writeScore = (port: number, playerId: string) =>
  fetch(`http://localhost:${port}/update?playerId=${playerId}&score=${EXACT}`).then((response) =>
    expect(response.status).toBe(200),
  )

describe.each(MODES)('gossipers with %s', (_mode, more) => {
  it('[GSP-16] keep running while one node is frozen, and converge when it resumes', async () => {
    const cluster = await clusterOf(3, [FAST, ...more])
    const running = cluster.map(({ args }) => nodes.run(args))
    const [one = 0, two = 0, three = 0] = cluster.map(({ port }) => port)
    for (const port of [one, two, three]) await isServing(port)
    await writeScore(three, 'early')
    await agreed([one, two, three], ({ early }) => early !== undefined)

    running[2]?.signal('SIGSTOP')
    await writeScore(one, 'a')
    await writeScore(two, 'b')
    await agreed([one, two], ({ a, b }) => a !== undefined && b !== undefined)
    running[2]?.signal('SIGCONT')
    await writeScore(three, 'c')
    const state = await agreed([one, two, three], (players) => Object.keys(players).length === 4)
    expect(state.match(new RegExp(`"score":${EXACT},"timestamp":\\d{19}}`, 'g'))).toHaveLength(4)
  })

  it('[GSP-16] accept writes on both sides of a partition and converge exactly after it heals', async () => {
    const { ports, part } = await behindProxy(more)
    const [one = 0, two = 0, three = 0] = ports
    await writeScore(one, 'early')
    await agreed(ports, ({ early }) => early !== undefined)

    await part(one)
    await writeScore(one, 'left')
    await update(one, 'both', 1)
    await writeScore(two, 'right')
    await update(three, 'both', 2)
    await agreed([two, three], ({ right, both }) => right !== undefined && both?.score === 2)
    const apart = JSON.parse(await stateOf(one))
    expect(apart).toMatchObject({ both: { score: 1 } })
    expect(apart).not.toHaveProperty('right')

    proxy.heal()
    const state = await agreed(ports, (players) => Object.keys(players).length === 4)
    expect(JSON.parse(state)).toMatchObject({ both: { score: 2 } })
    for (const player of ['early', 'left', 'right']) expect(state).toContain(`"${player}":{"score":${EXACT},`)
  })

  it('[GSP-8] recover every acknowledged update after being killed under load', async () => {
    const port = await freePorts(1)
    const args = [`--addr=localhost:${port}`, '--data-dir=kept', ...more]
    const first = nodes.run(args)
    await isServing(port)
    const acknowledged = await updateUntilKilled(port, () => nodes.kill(first))
    expect(acknowledged.size).toBe(WRITERS)
    nodes.run(args)
    await isServing(port)
    const players = JSON.parse(await stateOf(port))
    for (const [player, score] of acknowledged) expect(players[player].score).toBeGreaterThanOrEqual(score)
  })
})

/** Starts three nodes that communicate through a proxy, which can partition them. */
async function behindProxy(more: readonly string[]) {
  const isDelta = more.length > 0
  const first = await freePorts(12)
  const ports = [first, first + 1, first + 2]
  // Mesh frames identify their sender. Full-state requests do not, so each sender needs its own proxy port.
  const proxyPort = (from: number, to: number) => first + 3 + (isDelta ? to : 3 * from + to)
  const numbers = [0, 1, 2]
  for (const to of numbers) {
    if (isDelta) await proxy.open(proxyPort(0, to), first + to)
    for (const from of isDelta ? [] : numbers.filter((other) => other !== to))
      await proxy.open(proxyPort(from, to), first + to, { from: first + from, to: first + to })
  }
  for (const index of numbers) {
    const peers = numbers.filter((to) => to !== index).map((to) => `localhost:${proxyPort(index, to)}`)
    const args = [`--id=node${index}`, `--addr=localhost:${first + index}`, `--peers=${peers.join(',')}`]
    const reached = isDelta ? [`--advertise=localhost:${proxyPort(0, index)}`] : []
    nodes.run([...args, FAST, ...more, ...reached])
  }
  for (const port of ports) await isServing(port)
  const part = async (port: number) => {
    proxy.part([isDelta ? proxyPort(0, port - first) : port])
    const series = 'gamemesh_gossiper_exchange_failures_total'
    const before = await metric(port, series)
    await eventually('nothing passes any more', async () => (await metric(port, series)) > before + 1)
  }
  return { ports, part }
}

const WRITERS = 8
const ENOUGH = 400

/** Increases scores until the node is killed. Returns the last acknowledged score for each player. */
async function updateUntilKilled(port: number, kill: () => Promise<void>) {
  const acknowledged = new Map<string, number>()
  let count = 0
  let killed: Promise<void> | undefined
  const write = async (player: string) => {
    for (let score = 1; ; score++) {
      const isAcknowledged = await update(port, player, score).then(
        () => true,
        () => false,
      )
      if (!isAcknowledged) return
      acknowledged.set(player, score)
      if (++count === ENOUGH) killed = kill()
    }
  }
  await Promise.all(Array.from({ length: WRITERS }, (_, index) => write(`p${index}`)))
  await killed
  return acknowledged
}

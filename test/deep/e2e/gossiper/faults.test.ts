import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'
import {
  GossiperNodes,
  agreed,
  clusterOf,
  isServing,
  metric,
  stateOf,
  update,
} from '#support/e2e/gossiper-nodes.ts'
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
  /** Starts the node that will fail as a process, and then its two peers. They all know its first write. */
  async function startWithVictim() {
    const [victim, ...peers] = await clusterOf(3, [FAST, ...more])
    if (!victim) throw new Error('the cluster has no nodes')
    const running = nodes.run(victim.args)
    await isServing(victim.port)
    await writeScore(victim.port, 'early')
    for (const { args } of peers) await nodes.open(args)
    const [one = 0, two = 0] = peers.map(({ port }) => port)
    const ports = [one, two, victim.port]
    await agreed(ports, ({ early }) => early !== undefined)
    return { victim, running, one, two, ports }
  }

  it('[GSP-16] keep running while one node is frozen, and converge when it resumes', async () => {
    const { victim, running, one, two, ports } = await startWithVictim()
    running.signal('SIGSTOP')
    await writeScore(one, 'a')
    await writeScore(two, 'b')
    await agreed([one, two], ({ a, b }) => a !== undefined && b !== undefined)

    running.signal('SIGCONT')
    await writeScore(victim.port, 'c')
    const state = await agreed(ports, (players) => Object.keys(players).length === 4)
    expect(state.match(new RegExp(`"score":${EXACT},"timestamp":\\d{19}}`, 'g'))).toHaveLength(4)
  })

  it("[GSP-12, GSP-16] keep a killed node's players, and resync the node when it restarts empty", async () => {
    const { victim, running, one, two, ports } = await startWithVictim()
    const waitForMembers = async (state: string, count: number) => {
      // Only gossipers with --delta track their members.
      for (const port of more.length > 0 ? [one, two] : [])
        await eventually(
          `${count} members are ${state}`,
          async () => (await metric(port, 'gamemesh_gossiper_members', state)) === count,
        )
    }
    await waitForMembers('alive', 3)
    await nodes.kill(running)
    await waitForMembers('dead', 1)
    await Promise.all([update(one, 'a', 2), update(two, 'b', 3)])
    await agreed([one, two], (players) => Object.keys(players).length === 3)

    const { lines } = await nodes.open(victim.args)
    await agreed(ports, (players) => Object.keys(players).length === 3)
    await update(victim.port, 'early', 777)
    await agreed(ports, ({ early }) => early?.score === 777)
    await waitForMembers('alive', 3)
    expect(lines.join('\n')).not.toMatch(/"level":"(warn|error)"/)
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
    await nodes.open([...args, FAST, ...more, ...reached])
  }
  const part = async (port: number) => {
    proxy.part([isDelta ? proxyPort(0, port - first) : port])
    const series = 'gamemesh_gossiper_exchange_failures_total'
    const before = await metric(port, series)
    await eventually('nothing passes any more', async () => (await metric(port, series)) > before + 1)
  }
  return { ports, part }
}

const WRITERS = 8
const WRITES_EACH = 25

/** Increases scores until the node is killed. Returns the last acknowledged score for each player. */
async function updateUntilKilled(port: number, kill: () => Promise<void>) {
  const acknowledged = new Map<string, number>()
  let killed: Promise<void> | undefined
  const write = async (player: string) => {
    for (let score = 1; ; score++) {
      const isAcknowledged = await update(port, player, score).then(
        () => true,
        () => false,
      )
      if (!isAcknowledged) return
      acknowledged.set(player, score)
      const isEnough = acknowledged.size === WRITERS && Math.min(...acknowledged.values()) >= WRITES_EACH
      if (isEnough) killed ??= kill()
    }
  }
  await Promise.all(Array.from({ length: WRITERS }, (_, index) => write(`p${index}`)))
  await killed
  return acknowledged
}

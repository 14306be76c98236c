import { describe, expect, it } from '@jest/globals'
import { MIN_RECOVERY_GAP_MS } from '#src/mesh/sdk/engine-runner.ts'
import type { GossipNode } from '#src/mesh/sdk/index.ts'
import { eventually } from '#support/eventually.ts'
import { failingEngines, isFrameWith } from '#support/failing-engine.ts'
import { live, nextEvent, nodes, until } from './nodes.ts'

const { start } = nodes()
const plantBug = failingEngines()

/** Starts three connected nodes and records the first node's errors. */
async function trio(onError: (node: GossipNode) => void = () => {}) {
  const errors: unknown[] = []
  const a: GossipNode = await start('a', {
    onError(error) {
      errors.push(error)
      onError(a)
    },
  })
  const [b, c] = [await start('b'), await start('c')]
  for (const node of [b, c]) await node.join([a.address])
  await allAlive(a, b, c)
  return { a, b, c, errors }
}

const allAlive = (...all: GossipNode[]) => Promise.all(all.map((node) => until(node, () => live(node) === 3)))
const waitForValue = (node: GossipNode, key: string, value: unknown) =>
  until(node, () => node.get(key) === value)
const PLANTED = new TypeError('planted bug')

describe('an exception in the engine', () => {
  it('[BUG-11] is reported if a frame causes it, and the node keeps its data and its peers', async () => {
    const { a, b, c, errors } = await trio((node) => node.set('own', 'written during recovery'))
    a.set('own', 'written before')
    a.set('kept', 1)
    c.set('other', 2)
    await waitForValue(a, 'other', 2)
    plantBug((node, input) => node === 'a' && errors.length === 0 && isFrameWith('poison', input))
    const reborn = nextEvent(a, 'reborn')
    b.set('poison', 3)
    await reborn
    c.set('later', 4)
    // The failed step had stored this key without reporting it, so the old engine would never have delivered it.
    await waitForValue(a, 'poison', 3)
    await waitForValue(a, 'later', 4)
    await waitForValue(c, 'own', 'written during recovery')
    await allAlive(a, b, c)
    expect([c.get('kept'), a.get('other'), errors]).toEqual([1, 2, [PLANTED]])
  })

  it('[BUG-11] restarts the engine at a limited rate if it repeats on a timer, and probing resumes afterward', async () => {
    const { a, b, c, errors } = await trio()
    const restartsMs: number[] = []
    a.on('reborn', () => restartsMs.push(performance.now()))
    const startedAtMs = performance.now()
    plantBug((node, { kind }) => node === 'a' && kind === 'wake' && errors.length < 2)
    await until(a, () => restartsMs.length === 2)
    expect(restartsMs[1]).toBeGreaterThan(startedAtMs + MIN_RECOVERY_GAP_MS - 10)
    await nextEvent(a, 'round')
    await allAlive(a, b, c)
    expect(errors).toEqual([PLANTED, PLANTED])
  })

  it('[BUG-11] closes the node if the node cannot get a new generation', async () => {
    const errors: unknown[] = []
    let nowMs = Date.now()
    const node = await start('a', { onError: (error) => errors.push(error) }, { wallMs: () => nowMs })
    const closed = nextEvent(node, 'closed')
    plantBug(() => {
      nowMs = Number.MAX_VALUE
      return true
    })
    await closed
    expect(errors).toEqual([PLANTED, expect.any(RangeError)])
  })
})

describe('an exception outside the engine', () => {
  it('[BUG-11] is reported if a timer throws it, and the timer fires again', async () => {
    const errors: unknown[] = []
    let isBroken = false
    const wallMs = () => {
      if (isBroken) throw PLANTED
      return Date.now()
    }
    const node = await start('a', { onError: (error) => errors.push(error) }, { wallMs })
    isBroken = true
    await eventually('two errors', () => errors.length >= 2)
    isBroken = false
    node.set('key', 1)
    expect([node.get('key'), ...errors.slice(0, 2)]).toEqual([1, PLANTED, PLANTED])
  })

  it('[BUG-11] is reported if a query handler throws it, and the caller receives a failure', async () => {
    const { a, b, errors } = await trio()
    a.respond('load', () => Promise.reject(PLANTED))
    const { responses } = await b.query('load', undefined, { to: 'a', timeoutMs: 60_000 }).collect()
    expect([responses, errors]).toMatchObject([[{ ok: false }], [PLANTED]])
  })
})

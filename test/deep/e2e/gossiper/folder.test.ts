import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import { freePorts } from '../../../support/ports.ts'
import { GossiperNodes, isServing, stateOf, update } from '../../../support/e2e/gossiper-nodes.ts'

const TEST_MS = 120_000

let nodes: GossiperNodes
beforeEach(() => {
  nodes = new GossiperNodes()
})
afterEach(() => nodes.stopAll(), TEST_MS)

describe("a gossiper's data directory", () => {
  it('is locked against a second process, and unlocked when the first is killed', async () => {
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
    await update(port, 'a', 2)
    await nodes.kill(first)
    const next = nodes.run(args(port + 1))
    await isServing(port + 1)
    expect(await stateOf(port + 1)).toContain('"score":2')
    next.signal('SIGTERM')
    expect(await next.finished).toMatchObject({ status: 0 })
    nodes.run(args(port))
    await isServing(port)
  })
})

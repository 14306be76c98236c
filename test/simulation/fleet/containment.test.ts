import { describe, expect, it } from '@jest/globals'
import { runChaos } from '#src/lab/simulator/cluster/chaos/run-chaos.ts'
import { runFleet } from '#support/simulation/fleet/fleet.ts'
import { failingEngines } from '#support/failing-engine.ts'

const plantBug = failingEngines()

function failOnce(): void {
  let frames = 0
  plantBug((_node, { kind }) => kind === 'frame' && ++frames === 20)
}

describe('an exception that a real node would recover from', () => {
  it('[BUG-11] fails a fleet simulation', async () => {
    failOnce()
    const { violations } = await runFleet({ seed: 42, seconds: 5 })
    expect(JSON.stringify(violations)).toContain('planted bug')
  })

  it('[BUG-11] fails a mesh simulation', () => {
    failOnce()
    expect(() => runChaos(9)).toThrow('planted bug')
  })
})

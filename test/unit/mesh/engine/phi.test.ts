import { describe, expect, it } from '@jest/globals'
import { ObservedMesh } from './observed-mesh.ts'

describe("a member's phi", () => {
  for (const detector of ['swim', 'phi'] as const) {
    it(`does not rise while this process is paused (${detector})`, () => {
      const mesh = ObservedMesh.formed({ nodes: 2, config: { detector } })
      const { engine } = mesh.node(0)
      engine.step(mesh.world.nowMs + 60_000, { kind: 'wake' })
      expect(engine.phi('node-1')).toBeLessThan(1)
    })

    it(`is 0 after the member has been forgotten (${detector})`, () => {
      const mesh = ObservedMesh.formed({ nodes: 4, config: { detector } })
      mesh.node(2).command({ kind: 'leave' })
      mesh.world.play(400)
      for (const departed of [2, 3]) mesh.node(departed).kill()
      mesh.world.play(620_000)
      const { engine } = mesh.node(0)
      expect(engine.members()).toHaveLength(2)
      expect(['node-2', 'node-3'].map((name) => engine.phi(name))).toEqual([0, 0])
    })
  }
})

import { describe, expect, it } from '@jest/globals'
import { SiteMesh, siteOf } from './site-mesh.ts'

const SEEDS = [1, 2, 3]

describe.each([['eu1 us1 asia1'], ['eu1 eu2 us1 us2 asia1']])('a mesh of %s', (layout) => {
  const names = layout.split(' ')

  it.each([
    ['eu', 8_000, 200],
    ['eu', 30_000, 5_000],
    ['asia', 30_000, 200],
  ])(
    '[MESH-17] does not declare same-side members dead when %s reconnects after %i ms, and heals within %i ms',
    (site, durationMs, resumeWithinMs) => {
      for (const seed of SEEDS) {
        const mesh = new SiteMesh(names, seed)
        mesh.cutOff(site, durationMs, resumeWithinMs)
        mesh.play(durationMs + resumeWithinMs + 10_000)
        const sameSide = mesh.deaths.filter(({ by, of }) => (siteOf(by) === site) === (siteOf(of) === site))
        expect(mesh.deaths).not.toEqual([])
        expect(sameSide).toEqual([])
        for (const { engine } of mesh.nodes.values()) expect(engine.liveCount()).toBe(names.length)
      }
    },
  )

  it('[MESH-17] declares a crashed member dead on all nodes within 5 s', () => {
    for (const [seed, name] of names.entries()) {
      const mesh = new SiteMesh(names, seed)
      mesh.nodes.get(name)?.kill()
      mesh.play(5_000)
      expect(mesh.deaths.map(({ of }) => of)).toEqual(names.slice(1).map(() => name))
    }
  })
})

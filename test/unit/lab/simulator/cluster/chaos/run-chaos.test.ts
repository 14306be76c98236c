import { describe, expect, it } from '@jest/globals'
import { checkSeed } from '#src/lab/simulator/campaign.ts'
import { drawChaosPlan } from '#src/lab/simulator/cluster/chaos/chaos-plan.ts'
import { checkMeshSeed, runMeshSeed } from '#src/lab/simulator/cluster/chaos/mesh-seeds.ts'
import { runChaos, SETTLE_LIMIT_MS } from '#src/lab/simulator/cluster/chaos/run-chaos.ts'

/** Skips the first seeds, which generate large meshes. The deep and full tests run more seeds. */
const FIRST_SEED = 9
const SEEDS = 3

describe('meshes under random faults', () => {
  it('[CLU-31] maintain their invariants and recover within a minute after the faults end', () => {
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
      const { violations, settledMs } = runChaos(seed)
      expect({ seed, violations }).toEqual({ seed, violations: [] })
      expect(settledMs).toBeLessThan(SETTLE_LIMIT_MS)
    }
  })

  it('[MESH-2100] recover from clean restarts of their seed nodes', () => {
    let restarts = 0
    for (let seed = FIRST_SEED; restarts < 10; seed++) {
      const plan = { ...drawChaosPlan(seed), nodes: 4, extras: ['clean restart of seeds'] as const }
      const { violations, faults } = runChaos(seed, { plan })
      expect({ seed, violations }).toEqual({ seed, violations: [] })
      restarts += faults['clean restart of seeds'] ?? 0
    }
  })

  it('must produce the same trace when a seed runs twice', async () => {
    expect(await checkMeshSeed(FIRST_SEED, { twice: true })).toMatchObject({ violations: [] })
    let seed = FIRST_SEED
    const { violations } = await checkSeed(FIRST_SEED, () => runMeshSeed(seed++), { twice: true })
    expect(violations.at(-1)?.rule).toBe('the run is not deterministic')
  })

  it('fail the seed if the run throws', async () => {
    const breaking = () => {
      throw new Error('broken')
    }
    const { seed, violations } = await checkSeed(1, breaking, { twice: false })
    expect({ seed, rules: violations.map(({ rule }) => rule) }).toEqual({
      seed: 1,
      rules: ['the simulation crashed'],
    })
  })

  it('[SIM-1] produce the same trace for the same seed, and a different trace for a different seed', () => {
    const traces = [11, 12].map((seed) => {
      const one = runChaos(seed)
      expect(runChaos(seed)).toEqual(one)
      return one.traceHash
    })
    expect(traces[0]).not.toBe(traces[1])
  })

  it('deliver all data without delay when no fault is injected', () => {
    const plan = {
      ...drawChaosPlan(1),
      quietMs: 3_000,
      faultPauseMs: Number.MAX_SAFE_INTEGER,
      links: { fastestMs: 0, slowestMs: 20, heldUpShare: 0, heldUpMs: 0, lossShare: 0 },
      frames: { duplicateShare: 0, corruptShare: 0 },
    }
    const lines: string[] = []
    const report = runChaos(1, { plan, show: (line) => lines.push(line) })
    expect(report).toMatchObject({ violations: [], settledMs: 0, faults: {} })
    expect(lines.filter((line) => line.endsWith(' stalled'))).toEqual([])
  })
})

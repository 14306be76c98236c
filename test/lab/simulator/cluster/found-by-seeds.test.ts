import { describe, expect, it } from '@jest/globals'
import { seededStream } from '../../../../src/base/rng.ts'
import { presetConfig } from '../../../../src/mesh/engine/config.ts'
import type { Effect, MeshEvent } from '../../../../src/mesh/engine/port.ts'
import { Engine } from '../../../../src/mesh/engine/engine.ts'
import { encodeFrame } from '../../../../src/mesh/wire/frame.ts'
import { type Message, NEWEST_VERSION } from '../../../../src/mesh/wire/messages.ts'
import { runMeshSeed } from '../../../../src/lab/simulator/cluster/chaos/mesh-seeds.ts'
import { runChaos } from '../../../../src/lab/simulator/cluster/chaos/run-chaos.ts'

/** Seeds that once showed a bug, and what was wrong. */
const FOUND: ReadonlyArray<readonly [seed: number, what: string]> = [
  [
    4,
    'a broadcast after a join was taken for history, because the piece that brought it began before the join',
  ],
  [45, 'the late join of an earlier start was refused, and the refusal believed by the next start'],
  [70, 'a node that was leaving joined again when a member did not know it'],
  [73, 'the late join of an earlier start was refused, and the refusal believed by the next start'],
  [491, 'two nodes that held each other for dead answered each other for ever'],
  [1105, 'phi never suspected a member that had never been heard'],
]

/** The same for the wilder plans of a campaign. */
const FOUND_BY_CAMPAIGN: ReadonlyArray<readonly [seed: number, what: string]> = [
  [120, 'the refusal of an earlier start was believed when it came a second time'],
  [181, 'the refusal of an earlier start was believed when it came a second time'],
  [750, 'the refusal of an earlier start was believed when it was repeated on its way'],
]

const GENERATION = 6

function joiningEngine(): Engine {
  const self = { name: 'node', address: 'node:1', generation: GENERATION }
  const engine = new Engine(presetConfig('local'), self, seededStream(1, 'node'), 0)
  engine.step(0, { kind: 'join', addresses: ['seed:1'] })
  return engine
}

function reject(engine: Engine, nowMs: number, knownGeneration: number): Effect[] {
  const code = 'generation_behind'
  const rejection: Message = { type: 'join-refused', code, knownGeneration, detail: '', asked: 'seed:1' }
  const bytes = encodeFrame(rejection, NEWEST_VERSION)
  return engine.step(nowMs, { kind: 'frame', from: 'seed:1', bytes })
}

function extractEvents(effects: readonly Effect[]): MeshEvent[] {
  return effects.flatMap((effect) => (effect.kind === 'event' ? [effect.event] : []))
}

describe('regressions found by seeds', () => {
  it.each(FOUND_BY_CAMPAIGN)('[CLU-31] seed %i: %s', (seed) => {
    expect(runMeshSeed(seed).violations).toEqual([])
  })

  it('[MESH-9] a refusal meant for an earlier start is ignored, however often it is repeated', () => {
    const engine = joiningEngine()
    for (const nowMs of [1, 2, 3]) expect(extractEvents(reject(engine, nowMs, GENERATION - 1))).toEqual([])
  })

  it('[MESH-9] a refusal that names the own generation is believed when it is repeated after another request', () => {
    const engine = joiningEngine()
    // Repeated on its way, it says no more than once.
    for (const nowMs of [1, 2, 3]) expect(extractEvents(reject(engine, nowMs, GENERATION))).toEqual([])
    const retryAtMs = engine.nextWakeMs()
    engine.step(retryAtMs, { kind: 'wake' })
    engine.step(retryAtMs + presetConfig('local').joinPauseMs, { kind: 'wake' })
    const [event] = extractEvents(reject(engine, retryAtMs + 200, GENERATION))
    expect(event).toMatchObject({ kind: 'join-refused', knownGeneration: GENERATION })
  })

  it.each(FOUND)('[MESH-56] seed %i: %s', (seed) => {
    expect(runChaos(seed).violations).toEqual([])
  })
})

import { describe, expect, it } from '@jest/globals'
import { seededStream } from '#src/base/rng.ts'
import { presetConfig } from '#src/mesh/engine/config.ts'
import type { Effect, MeshEvent } from '#src/mesh/engine/port.ts'
import { Engine } from '#src/mesh/engine/engine.ts'
import { encodeFrame } from '#src/mesh/wire/frame.ts'
import { type Message, NEWEST_VERSION } from '#src/mesh/wire/messages.ts'

const GENERATION = 6

function joiningEngine(): Engine {
  const self = { name: 'node', address: 'node:1', generation: GENERATION }
  const engine = new Engine(presetConfig('local'), self, seededStream(1, 'node'), 0)
  engine.step(0, { kind: 'join', addresses: ['seed:1'] })
  return engine
}

function reject(engine: Engine, nowMs: number, knownGeneration: number): Effect[] {
  const code = 'generation_behind'
  const rejection: Message = {
    type: 'join-rejected',
    code,
    knownGeneration,
    detail: '',
    seedAddress: 'seed:1',
  }
  const bytes = encodeFrame(rejection, NEWEST_VERSION)
  return engine.step(nowMs, { kind: 'frame', from: 'seed:1', bytes })
}

function extractEvents(effects: readonly Effect[]): MeshEvent[] {
  return effects.flatMap((effect) => (effect.kind === 'event' ? [effect.event] : []))
}

describe('regressions found by seeds', () => {
  it('a node ignores a rejection of an earlier generation, no matter how often it is repeated', () => {
    const engine = joiningEngine()
    for (const nowMs of [1, 2, 3]) expect(extractEvents(reject(engine, nowMs, GENERATION - 1))).toEqual([])
  })

  it('a node accepts a rejection of its current generation when a second join request confirms it', () => {
    const engine = joiningEngine()
    // Network duplicates of one rejection do not count as confirmation.
    for (const nowMs of [1, 2, 3]) expect(extractEvents(reject(engine, nowMs, GENERATION))).toEqual([])
    const retryAtMs = engine.nextWakeMs()
    engine.step(retryAtMs, { kind: 'wake' })
    engine.step(retryAtMs + presetConfig('local').joinPauseMs, { kind: 'wake' })
    const [event] = extractEvents(reject(engine, retryAtMs + 200, GENERATION))
    expect(event).toMatchObject({ kind: 'join-rejected', knownGeneration: GENERATION })
  })
})

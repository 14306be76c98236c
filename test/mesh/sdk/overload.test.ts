import { expect, it } from '@jest/globals'
import { presetConfig } from '../../../src/mesh/engine/config.ts'
import { createNode, OverloadedError } from '../../../src/mesh/sdk/index.ts'
import { MemoryHub } from '../../../src/mesh/transport/memory.ts'
import { ManualTimers } from './manual-timers.ts'

it('[MESH-42] a flood of rejected writes emits one event when it starts and one when it ends', async () => {
  let nowMs = 0
  const timers = new ManualTimers()
  const advance = (ms: number) => {
    nowMs += ms
    timers.fireAll()
  }
  const updateRate = { ...presetConfig('local').updateRate, maxPerSecond: 10, burst: 10 }
  const node = await createNode(
    { name: 'a', engine: { updateRate, maxWaitingWrites: 10 } },
    {
      transport: new MemoryHub().transport('127.0.0.1:1'),
      timers: { arm: timers.arm, monotonicNowMs: () => nowMs },
    },
  )
  const overloads: object[] = []
  node.onEvent((event) => {
    if (event.kind === 'overload') overloads.push(event)
  })

  // These writes use up the burst and fill the queue.
  for (let index = 0; index < 20; index++) node.set(`key-${index}`, index)
  for (let burst = 0; burst < 5; burst++) {
    for (let index = 0; index < 20; index++) expect(() => node.set('extra', index)).toThrow(OverloadedError)
    advance(1)
  }
  expect(overloads).toMatchObject([{ what: 'writes', begins: true }])

  for (let second = 0; second < 6; second++) advance(1_000)
  expect(overloads).toMatchObject([{ begins: true }, { begins: false }])
  expect(node.stats()).toMatchObject({ keys: 20, unwritten: 0, engine: { overloads: 100 } })

  await node.close()
})

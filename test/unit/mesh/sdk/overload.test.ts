import { expect, it } from '@jest/globals'
import { presetConfig } from '#src/mesh/engine/config.ts'
import { createNode, OverloadedError } from '#src/mesh/sdk/index.ts'
import { MemoryHub } from '#src/mesh/transport/memory.ts'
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

  // The flood is ten times the rate limit, and lasts three seconds.
  let rejected = 0
  for (let index = 0; index < 300; index++) {
    try {
      node.set(`key-${index}`, index)
    } catch (error) {
      if (!(error instanceof OverloadedError)) throw error
      rejected++
    }
    if (index % 10 === 9) advance(100)
  }
  expect(overloads).toMatchObject([{ what: 'writes', begins: true }])

  for (let second = 0; second < 6; second++) advance(1_000)
  expect(overloads).toMatchObject([{ begins: true }, { begins: false }])
  expect(node.stats()).toMatchObject({ keys: 300 - rejected, unwritten: 0, engine: { overloads: rejected } })

  await node.close()
})

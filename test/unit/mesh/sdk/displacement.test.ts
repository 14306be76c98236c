import { expect, it } from '@jest/globals'
import { setImmediate as tick } from 'node:timers/promises'
import { createNode } from '#src/mesh/sdk/index.ts'
import { MemoryHub } from '#src/mesh/transport/memory.ts'
import { encodeFrame } from '#src/mesh/wire/frame.ts'
import { type JoinRejection, NEWEST_VERSION } from '#src/mesh/wire/messages.ts'

it('[SDK-20] a node that restarts to reclaim its name closes if the other process with that name is still alive', async () => {
  const hub = new MemoryHub()
  const peer = hub.transport('127.0.0.1:2')
  await peer.listen({ onFrame() {}, onUnreachable() {}, onFault() {}, onError() {} })
  const node = await createNode({ name: 'a' }, { transport: hub.transport('127.0.0.1:1') })
  const events: string[] = []
  node.onEvent(({ kind }) => void events.push(kind))
  const knownGeneration = node.generation + 1
  const rejectJoin = async (code: JoinRejection) => {
    const seen = events.length
    const message = {
      type: 'join-rejected',
      code,
      knownGeneration,
      detail: '',
      seedAddress: peer.address,
    } as const
    peer.send(node.address, encodeFrame(message, NEWEST_VERSION), 'probe')
    while (events.length === seen) await tick()
  }

  // The process that now has the name misses the peer's first probe, and responds to the second.
  await rejectJoin('generation_behind')
  await rejectJoin('name_taken')

  await Promise.all([node.close(), peer.close()])
  expect(events.slice(0, 2)).toEqual(['reborn', 'displaced'])
})

import { describe, expect, it } from '@jest/globals'
import { QueuedWrites } from '#src/mesh/engine/flow-control.ts'
import { Outbox, Overload } from '#src/mesh/engine/deps.ts'

describe('queued writes', () => {
  it('keep the latest value of each key, in the order in which the keys were first written', () => {
    const waiting = new QueuedWrites(2)
    const set = (key: string, value: number) =>
      waiting.add({ kind: 'set', key, type: value, bytes: new Uint8Array(0) })
    expect([set('a', 1), set('b', 1), set('c', 1), set('a', 2)]).toEqual([true, true, false, true])
    expect([waiting.take(), waiting.take(), waiting.take()]).toMatchObject([
      { key: 'a', type: 2 },
      { key: 'b', type: 1 },
      undefined,
    ])
  })
})

describe('an overload', () => {
  it('is reported once at the first rejection, and its end is reported after a quiet period', () => {
    const outbox = new Outbox()
    const overload = new Overload(outbox)
    const events = () => outbox.take().map((effect) => effect.kind === 'event' && effect.event)
    overload.reject('full', 0)
    overload.reject('full again', 50)
    expect(events()).toEqual([{ kind: 'overload', what: 'writes', begins: true, detail: 'full' }])
    overload.wake(5049)
    expect(events()).toEqual([])
    overload.wake(5050)
    overload.wake(5051)
    expect(events()).toEqual([{ kind: 'overload', what: 'writes', begins: false, detail: '' }])
    overload.reject('full', 5052)
    expect(events()).toHaveLength(1)
    expect(overload.rejections).toBe(3)
  })
})

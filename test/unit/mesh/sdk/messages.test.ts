import { describe, expect, it } from '@jest/globals'
import { Broadcasts, MAX_WAITING_BROADCASTS } from '#src/mesh/sdk/broadcasts.ts'
import { encodeBody, checkName, Payload } from '#src/mesh/sdk/messages.ts'
import { QueryHandlers, MAX_OPEN_QUERIES, MAX_RUNNING_HANDLERS, Queries } from '#src/mesh/sdk/queries.ts'
import { ManualTimers } from './manual-timers.ts'

const NO_BYTES = new Uint8Array()

describe('pending broadcasts', () => {
  it('[MESH-29] resolve when they are sent, and reject if they cannot be stored', async () => {
    const broadcasts = new Broadcasts()
    const reliable = broadcasts.wait('1', true, () => {})
    const limited = broadcasts.wait('2', false, () => broadcasts.sent('2', 0))
    const rejected = broadcasts.wait('3', true, () => broadcasts.sent('3', 0))
    broadcasts.sent('1', 12)
    await Promise.all([reliable, limited])
    await expect(rejected).rejects.toMatchObject({ code: 'overloaded' })
  })

  it('[MESH-29] are limited in number, and reject when the node closes', async () => {
    const broadcasts = new Broadcasts()
    const all = Array.from({ length: MAX_WAITING_BROADCASTS }, (_, index) =>
      broadcasts.wait(String(index), true, () => {}).catch((error: unknown) => error),
    )
    expect(() => broadcasts.wait('more', true, () => {})).toThrow(/wait for some/)
    broadcasts.end(new Error('closed'))
    expect(new Set((await Promise.all(all)).map(String))).toEqual(new Set(['Error: closed']))
  })
})

describe('queries', () => {
  it('[MESH-37] time out with the responses received so far', async () => {
    const timers = new ManualTimers()
    const queries = new Queries(timers.arm)
    const query = queries.begin('1', ['a', 'b'], 500)
    queries.addResponse('1', 'a', true, NO_BYTES)
    queries.addResponse('1', 'a', true, NO_BYTES)
    queries.addResponse('1', 'stranger', true, NO_BYTES)
    expect(timers.waits).toEqual([500])
    timers.fireAll()
    queries.addResponse('1', 'b', true, NO_BYTES)
    const { responses, silent } = await query.collect()
    expect(responses.map(({ from }) => from)).toEqual(['a'])
    expect(silent).toEqual(['b'])
    expect(queries.size).toBe(0)
  })

  it('[MESH-37] end immediately if they have no recipients, and are limited in number', async () => {
    const queries = new Queries(new ManualTimers().arm)
    expect(await queries.begin('0', [], 500).collect()).toEqual({ responses: [], silent: [] })
    for (let id = 1; id <= MAX_OPEN_QUERIES; id++) queries.begin(String(id), ['a'], 500)
    expect(() => queries.begin('more', ['a'], 500)).toThrow(/already in flight/)
  })

  it('[MESH-37] allow one handler per name and limit the number of running handlers', async () => {
    const handlers = new QueryHandlers(() => {})
    const off = handlers.add('load', () => 5)
    expect(() => handlers.add('load', () => 6)).toThrow(/already registered/)
    expect((await handlers.run('load', NO_BYTES, 'a')).ok).toBe(true)
    off()
    handlers.add('load', () => new Promise(() => {}))
    for (let count = 0; count < MAX_RUNNING_HANDLERS; count++) void handlers.run('load', NO_BYTES, 'a')
    const { ok, bytes } = await handlers.run('load', NO_BYTES, 'a')
    expect([ok, new Payload(bytes).text]).toEqual([false, 'this node is already handling 1000 queries'])
  })

  it('[MESH-37] fail with a reason if the response is too large', async () => {
    const handlers = new QueryHandlers(() => {})
    handlers.add('all', () => 'x'.repeat(40_000))
    const { ok, bytes } = await handlers.run('all', NO_BYTES, 'a')
    expect([ok, new Payload(bytes).text]).toEqual([false, expect.stringContaining('limit of 32768')])
  })
})

describe('a payload', () => {
  it('[MESH-29] is either raw bytes or JSON', () => {
    const original = Uint8Array.of(1, 2)
    const sent = encodeBody(original, 'it')
    original[0] = 9
    expect(sent).toEqual(Uint8Array.of(1, 2))
    expect(new Payload(encodeBody({ a: [1, null] }, 'it')).json).toEqual({ a: [1, null] })
    expect(encodeBody(undefined, 'it')).toHaveLength(0)
  })

  it.each(['', 'x'.repeat(257), 'я'.repeat(129), '\ud800'])(
    '[MESH-29] cannot be sent with the name %j',
    (name) => {
      expect(() => checkName(name, 'key')).toThrow(/1 to 256 bytes/)
    },
  )
})

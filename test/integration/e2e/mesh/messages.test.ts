import { describe, expect, it } from '@jest/globals'
import { type QueryResponse, type EventOf, UnknownMemberError } from '#src/mesh/sdk/index.ts'
import { nextEvent, nodes, nth, until } from './nodes.ts'

const { start, mesh } = nodes()

type BroadcastEvent = EventOf<'broadcast'>

describe('broadcasts', () => {
  it('[MESH-29] resolve once they are sent, and reach all other nodes intact', async () => {
    const all = await mesh('a', 'b', 'c')
    const [a, b, c] = [nth(all, 0), nth(all, 1), nth(all, 2)]
    const received = new Map<string, BroadcastEvent[]>(all.map(({ name }) => [name, []]))
    for (const node of all) node.on('broadcast', (event) => received.get(node.name)?.push(event))
    await a.broadcast('chat', 'Hello, cluster!')
    await a.broadcast('raw', Uint8Array.of(255, 0))
    await Promise.all([b, c].map((node) => until(node, () => received.get(node.name)?.length === 2)))
    for (const name of ['b', 'c']) {
      const [first, second] = received.get(name) ?? []
      expect(first).toMatchObject({ from: 'a', name: 'chat' })
      expect(first?.payload.json).toBe('Hello, cluster!')
      expect(second?.payload.bytes).toEqual(Uint8Array.of(255, 0))
      expect(second?.payload.json).toBeUndefined()
    }
    expect(received.get('a')).toEqual([])
  })

  it('[MESH-29] travel only as many hops as their TTL allows', async () => {
    const [a, b] = await mesh('a', 'b')
    const received: string[] = []
    b?.on('broadcast', ({ name }) => received.push(name))
    await a?.broadcast('nowhere', 1, { ttl: 0 })
    await a?.broadcast('next', 1, { ttl: 1 })
    if (b) await until(b, () => received.length > 0)
    expect(received).toEqual(['next'])
    await expect(a?.broadcast('never', 1, { ttl: 256 })).rejects.toThrow(/ttl/)
  })

  it('[MESH-29] resolve on a node with no peers, and are rejected if too large', async () => {
    const a = await start('a')
    await a.broadcast('chat', 'anyone?')
    await expect(a.broadcast('chat', 'x'.repeat(40_000))).rejects.toThrow(/limit of 32768/)
    await expect(a.broadcast('', 1)).rejects.toThrow(/broadcast name/)
  })
})

describe('queries', () => {
  it('[MESH-37] go to all, some or one member, and return responses as a stream or a list', async () => {
    const all = await mesh('a', 'b', 'c')
    const a = nth(all, 0)
    for (const node of all)
      node.respond('load', ({ json }, { from }) => ({ at: node.name, from, request: json ?? null }))
    const everyone: QueryResponse[] = []
    for await (const response of a.query('load', { since: 5 })) everyone.push(response)
    expect(everyone.map(({ from }) => from).sort()).toEqual(['a', 'b', 'c'])
    expect(everyone.find(({ from }) => from === 'c')?.payload.json).toEqual({
      at: 'c',
      from: 'a',
      request: { since: 5 },
    })
    const one = await a.query('load', undefined, { to: 'b' }).collect()
    expect(one.responses.map(({ from, ok }) => [from, ok])).toEqual([['b', true]])
    const some = await a.query('load', undefined, { to: ['b', 'c'] }).collect()
    expect(some.responses).toHaveLength(2)
    expect(some.silent).toEqual([])
  })

  it('[MESH-37] report members that failed or timed out, and reject unknown members', async () => {
    const all = await mesh('a', 'c')
    const [a, b, c] = [nth(all, 0), await start('b', { onError: () => {} }), nth(all, 1)]
    await b.join([a.address])
    b.respond('work', () => {
      throw new Error('out of paper')
    })
    c.respond('work', () => new Promise(() => {}))
    const { responses } = await a.query('work', 1, { to: ['a', 'b'], timeoutMs: 600_000 }).collect()
    const texts = responses.map(({ from, ok, payload }) => `${from} ${ok} ${payload.text}`)
    expect(texts.sort()).toEqual(['a false no handler is registered for "work"', 'b false out of paper'])
    const { silent } = await a.query('work', 1, { to: 'c', timeoutMs: 300 }).collect()
    expect(silent).toEqual(['c'])
    expect(() => a.query('work', 1, { to: 'nobody' })).toThrow(UnknownMemberError)
  })
})

describe('listeners', () => {
  it('[BUG-11] receive events of one kind until they are removed', async () => {
    const a = await start('a')
    const joined: string[] = []
    const off = a.on('join', ({ member }) => joined.push(member.name))
    const b = await start('b')
    await b.join([a.address])
    await until(a, () => joined.length === 1)
    off()
    const c = await start('c')
    await c.join([a.address])
    await until(a, () => a.members().length === 3)
    expect(joined).toEqual(['b'])
    const suspect = nextEvent(a, 'suspect')
    const dead = nextEvent(a, 'dead')
    await b.close()
    await Promise.all([suspect, dead])
    const leave = nextEvent(a, 'leave')
    await c.close({ leave: true })
    await leave
  })

  it('[BUG-11] can throw or reject without affecting other listeners', async () => {
    const errors: unknown[] = []
    const a = await start('a', { onError: (error) => errors.push(error) })
    a.onEvent(() => {
      throw new Error('broken listener')
    })
    a.watch('', async () => {
      throw new Error('broken watcher')
    })
    const b = await start('b')
    await b.join([a.address])
    b.set('key', 1)
    await until(a, () => a.get('key') === 1)
    a.set('answer', 2)
    await until(b, () => b.get('answer') === 2)
    expect(errors.map(String)).toEqual(
      expect.arrayContaining(['Error: broken listener', 'Error: broken watcher']),
    )
  })
})

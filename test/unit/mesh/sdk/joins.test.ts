import { describe, expect, it } from '@jest/globals'
import { MAX_SEEDS } from '#src/mesh/engine/joining.ts'
import { JoinError } from '#src/mesh/sdk/errors.ts'
import { type JoinOptions, Joins, MAX_OPEN_JOINS, SETTLE_MS } from '#src/mesh/sdk/joins.ts'
import { ManualTimers } from './manual-timers.ts'

const SELF = '10.0.0.9:1'

function world() {
  const timers = new ManualTimers()
  const contacted: Array<readonly string[]> = []
  const stopped: string[] = []
  const routes: Array<readonly string[]> = []
  const members = new Set<string>()
  const joins = new Joins({
    arm: timers.arm,
    startJoining: (addresses) => contacted.push(addresses),
    stopJoining: (addresses) => stopped.push(...addresses),
    setRoutes: (addresses) => routes.push(addresses),
    isMember: (address) => members.has(address),
  })
  const join = (addresses: readonly string[], options: JoinOptions = {}) =>
    joins.join(addresses, SELF, options)
  return { timers, contacted, stopped, routes, members, joins, join }
}

describe('a join', () => {
  it('[MESH-1] contacts each seed once, and never contacts the node itself', async () => {
    const { join, contacted, joins } = world()
    expect(await join([SELF])).toBe(0)
    const joined = join(['a:1', SELF, 'a:1', 'b:1'])
    expect(contacted).toEqual([['a:1', 'b:1']])
    joins.accepted('a:1')
    joins.accepted('b:1')
    expect(await joined).toBe(2)
  })

  it('[MESH-1] counts a seed as joined if it is already in the member list', async () => {
    const { join, joins, members } = world()
    const joined = join(['a:1', 'b:1', 'c:1'])
    members.add('b:1')
    joins.unreachable('c:1', 'ECONNREFUSED')
    joins.accepted('a:1')
    expect(await joined).toBe(2)
  })

  it('[MESH-15] does not count existing members until a seed has accepted the join', async () => {
    const { join, joins, members, timers } = world()
    const joined = join(['a:1'])
    members.add('a:1')
    joins.rejected('a:1', 'generation_behind', '')
    timers.fireAll()
    await expect(joined).rejects.toMatchObject({ code: 'generation_behind' })
  })

  it('[MESH-1] waits briefly for the other seeds after one has accepted', async () => {
    const { join, joins, timers } = world()
    const joined = join(['a:1', 'b:1'])
    joins.accepted('a:1')
    expect(timers.waits).toEqual([SETTLE_MS])
    timers.fireAll()
    expect(await joined).toBe(1)
  })

  it('[MESH-1] does not count a seed that turns out to be the node itself', async () => {
    const { join, joins } = world()
    const joined = join(['other-name:1'])
    joins.unreachable('other-name:1', 'own_address')
    expect(await joined).toBe(0)
  })

  it('[MESH-1] fails at its deadline with the first error from each seed', async () => {
    const { join, joins, timers } = world()
    const joined = join(['a:1', 'b:1'], { timeoutMs: 50 })
    joins.unreachable('a:1', 'ECONNREFUSED')
    joins.unreachable('a:1', 'waits_for_retry')
    expect(timers.waits).toEqual([50])
    timers.fireAll()
    await expect(joined).rejects.toThrow(
      'could not join the mesh: a:1 could not be reached (ECONNREFUSED); b:1 did not respond in time',
    )
  })

  it('[MESH-2] fails immediately when all seeds reject it, even with keepTrying', async () => {
    const { join, joins } = world()
    const joined = join(['a:1', 'b:1'], { keepTrying: true })
    joins.rejected('a:1', 'name_taken', 'a live member is named so')
    joins.unreachable('b:1', 'other_cluster')
    const error = await joined.catch((cause: unknown) => cause)
    expect(error).toBeInstanceOf(JoinError)
    expect(error).toMatchObject({ code: 'name_taken' })
    expect((error as JoinError).failures.map(({ code }) => code)).toEqual(['name_taken', 'other_cluster'])
  })

  it('reports malformed seed addresses without contacting them', async () => {
    const { join, joins, contacted } = world()
    const wrong = [`${'a'.repeat(300)}:1`, '\ud800:1', 'a b:1', '']
    await expect(join(wrong)).rejects.toMatchObject({ code: 'bad_address' })
    const joined = join([...wrong, 'a:1'])
    joins.accepted('a:1')
    expect(await joined).toBe(1)
    expect(contacted.flat()).toEqual(['a:1'])
  })

  it('[MESH-1] stops contacting seeds after the join fails', async () => {
    const { join, stopped, timers } = world()
    const joined = join(['a:1', 'b:1'])
    timers.fireAll()
    await expect(joined).rejects.toMatchObject({ code: 'no_seed_responded' })
    expect(stopped).toEqual(['a:1', 'b:1'])
  })

  it('[MESH-1] does not cancel another join to the same seed when it fails', async () => {
    const { join, joins, stopped, timers } = world()
    const retrying = join(['a:1'], { keepTrying: true })
    const joined = join(['a:1', 'b:1'])
    timers.fireAll()
    await expect(joined).rejects.toMatchObject({ code: 'no_seed_responded' })
    expect(stopped).toEqual(['b:1'])
    joins.accepted('a:1')
    expect(await retrying).toBe(1)
  })

  it('[MESH-15] contacts its seeds again after the node restarts', async () => {
    const { join, joins, contacted } = world()
    const joined = join(['a:1', 'b:1', 'c:1'], { keepTrying: true })
    joins.rejected('b:1', 'bad_address', '')
    joins.unreachable('c:1', 'ETIMEDOUT')
    joins.resume()
    expect(contacted.at(-1)).toEqual(['a:1', 'c:1'])
    joins.accepted('a:1')
    joins.accepted('c:1')
    expect(await joined).toBe(2)
  })

  it('[MESH-2100] turns all of its valid seeds into routes when it succeeds, and restores them after a restart', async () => {
    const { join, joins, routes, stopped, timers } = world()
    const joined = join(['a:1', 'down:1', 'a b:1', SELF])
    joins.accepted('a:1')
    timers.fireAll()
    await joined
    expect(stopped).toContain('down:1')
    expect(routes.splice(0)).toEqual([['a:1', 'down:1']])
    joins.resume()
    expect(routes).toEqual([['a:1', 'down:1']])
  })

  it('[MESH-2101] adds no routes if it fails or does not remember its seeds', async () => {
    const { join, joins, routes, timers } = world()
    const results = Promise.allSettled([join(['a:1']), join(['b:1'], { rememberSeeds: false })])
    joins.accepted('b:1')
    timers.fireAll()
    expect(await results).toMatchObject([{ status: 'rejected' }, { value: 1 }])
    expect(routes).toEqual([])
  })

  it('[MESH-2105] keeps no route to the node itself, even if it finds that out after succeeding', () => {
    const { join, joins, routes, timers } = world()
    void join(['a:1', 'alias:1', 'slow-alias:1'])
    joins.unreachable('alias:1', 'own_address')
    joins.accepted('a:1')
    timers.fireAll()
    joins.unreachable('slow-alias:1', 'own_address')
    expect(routes).toEqual([['a:1', 'slow-alias:1'], ['a:1']])
  })

  it('[MESH-2106] succeeds if its seed becomes a member through another join', () => {
    const { join, joins, members, routes } = world()
    void join(['seed:1'], { keepTrying: true })
    void join(['stranger:1'], { keepTrying: true })
    members.add('seed:1').add('other:1')
    joins.accepted('other:1')
    expect(routes).toEqual([['seed:1']])
    expect(joins.size).toBe(1)
  })

  it('[MESH-2101] keeps only the most recent routes', () => {
    const { join, joins, routes } = world()
    const addresses = Array.from({ length: MAX_SEEDS + 1 }, (_, index) => `a:${index + 1}`)
    for (const address of addresses) {
      void join([address])
      joins.accepted(address)
    }
    expect(routes.at(-1)).toEqual(addresses.slice(1).toReversed())
  })

  it('[SDK-20] fails when the node closes or too many joins are pending', async () => {
    const { join, joins } = world()
    const all = Array.from({ length: MAX_OPEN_JOINS }, () => join(['a:1']).catch((error: unknown) => error))
    expect(() => join(['a:1'])).toThrow(/already in flight/)
    const many = Array.from({ length: 65 }, (_, index) => `a:${index + 1}`)
    expect(() => world().join(many)).toThrow(/too many/)
    const closed = new Error('closed')
    joins.end(closed)
    expect(await Promise.all(all)).toEqual(all.map(() => closed))
  })
})

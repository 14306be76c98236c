import { describe, expect, it, jest } from '@jest/globals'
import { OverloadedError } from '#src/base/errors.ts'
import { directRules } from '#support/direct-rules.ts'
import { createCluster } from '#support/backend/match-cluster.ts'
import { connectedMatch, RULES, TURN_MS } from '../presence/fixture.ts'
import { codesOf, slowStore, times } from '../writes/slow-store.ts'

/** Ann's socket is on the main server and bob's on the regional server. The turn ends in `remainingMs`. */
async function beforeDeadline(remainingMs: number) {
  const cluster = await connectedMatch()
  const { main, regional, match, bob, context, runtime } = cluster
  await cluster.advance(TURN_MS - remainingMs)

  function move(userId: string, admit?: () => Promise<void>) {
    const { matches } = (userId === 'ann' ? main : regional).appDeps
    return matches.move(match.matchId, { userId, moveJson: '1', stateVersion: 0 }, context(), { admit })
  }

  return {
    ...cluster,
    move,
    after: (waitMs: number) => () => runtime.sleep(waitMs),
    /** Comes from bob's socket, because a request could fire the timer. */
    seen: (): string[] =>
      Object(bob.messages.findLast(({ type }) => type === 'match'))
        .match.state.slice(2)
        .map(({ event }: { event: string }) => event),
  }
}

describe('a timer', () => {
  it('[RULES-7] fires 400 ms late, with one statement on two servers', async () => {
    const { faults, advance, seen } = await beforeDeadline(0)
    const [read, write] = [jest.spyOn(faults.store, 'read'), jest.spyOn(faults.store, 'compareAndSet')]
    await advance(399)
    expect(seen()).toEqual([])
    await advance(1)
    expect(seen()).toEqual(['timer'])

    await advance(2_000)
    const calls = [...read.mock.calls, ...write.mock.calls].filter(([table]) => table !== 'match_cursors')
    expect(calls).toHaveLength(1)
  })

  it("[RULES-7] fires 900 ms late on another server if the first member's server does not fire it", async () => {
    const { match, main, regional, ann, bob, advance } = await connectedMatch()
    const isAnnFirst = (await match.get()).members[0]?.userId === 'ann'
    const [first, second] = isAnnFirst ? [main, bob] : [regional, ann]
    await advance(TURN_MS - 10)
    await first.stop()

    await advance(909)
    expect(second.latest()).not.toMatchObject({ match: { state: [{}, {}, { event: 'timer' }] } })
    await advance(1)
    expect(second.latest()).toMatchObject({ match: { state: [{}, {}, { event: 'timer' }] } })
  })

  it('[RULES-7] waits for a last move on another server, even if the opponent sends a request', async () => {
    const cluster = await beforeDeadline(10)
    const { move, runtime, advance, seen } = cluster
    slowStore(cluster, 0).nextWrite = (send) => runtime.sleep(300).then(send)

    const codes = [codesOf([move('ann')])]
    await advance(20)
    codes.push(codesOf([move('bob')]))
    await advance(1_000)
    expect([await Promise.all(codes), seen()]).toEqual([
      [['ok'], ['ok']],
      ['move ann', 'move bob'],
    ])
  })

  it('[MATCH-201] does not take a turn with a write that has waited out a stall of the store', async () => {
    const { faults, memory, runtime, advance, seen } = await beforeDeadline(1_500)
    const recovered = runtime.sleep(4_000)
    Object.assign(faults.store, {
      check: () => recovered,
      read: (...args) => recovered.then(() => memory.read(...args)),
      compareAndSet: (...args) => recovered.then(() => memory.compareAndSet(...args)),
    } satisfies Partial<typeof memory>)

    await advance(8_000)
    expect(seen()).toEqual([])
  })
})

describe('a timer beyond max_minutes', () => {
  const WARNING = 'a timer cannot fire, because its match expires first'

  it('[RULES-852] causes a warning, unlike a timer that is due at the limit', async () => {
    const { play, advance, runtime, warnings } = createCluster({
      rules: directRules(RULES),
      maxDurationMs: 2 * TURN_MS,
    })
    const match = await play('ann', 'bob')
    const { expiresAtMs } = await match.get()

    await advance(expiresAtMs - TURN_MS - runtime.wallNowMs())
    await match.move('ann', 1)
    expect(warnings).toEqual([])

    await advance(1)
    await match.move('bob', 1)
    expect(warnings).toEqual([WARNING])
  })

  it('[RULES-852] causes one warning per queue in ten minutes', async () => {
    const { play, advance, warnings } = createCluster({
      rules: directRules(RULES),
      maxDurationMs: TURN_MS / 2,
    })
    await (await play('ann', 'bob')).move('ann', 1)
    await advance(9 * 60_000)
    await (await play('cat', 'dan')).move('cat', 1)
    expect(warnings).toEqual([WARNING])

    await advance(60_000)
    await (await play('eve', 'fay')).move('eve', 1)
    expect(warnings).toEqual([WARNING, WARNING])
  })
})

describe('a move that waits for the load shedder', () => {
  it('[MATCH-242] keeps the time of its arrival', async () => {
    const { move, after, advance, seen, state } = await beforeDeadline(10_000)
    void move('bob', after(2_000))
    await advance(1_999)
    expect(seen()).toEqual([])

    await advance(1)
    const [, first, second] = await state()
    expect(Number(second?.nowMs) - Number(first?.nowMs)).toBe(TURN_MS - 10_000)
  })

  it('[MATCH-242] precedes the timer of its server', async () => {
    const { match, move, after, advance, seen } = await beforeDeadline(1_000)
    const userId = (await match.get()).members[0]?.userId ?? ''
    void move(userId, after(4_000))
    await advance(4_000)
    expect(seen()).toEqual([`move ${userId}`])
  })

  it('[MATCH-242] changes nothing if it is shed', async () => {
    const { move, advance, seen } = await beforeDeadline(1_000)
    const codes = codesOf([move('bob', () => Promise.reject(new OverloadedError('shed')))])
    await advance(2_000)
    expect([await codes, seen()]).toEqual([['overloaded'], ['timer']])
  })

  it('[MATCH-243] has a place only if it is one of five from a current member', async () => {
    const { move, after, advance, seen } = await beforeDeadline(1_000)
    const strangers = codesOf([move('stranger', after(3_000))])
    const members = codesOf(times(6, () => move('bob', after(3_000))))
    await advance(4_000)

    expect(await strangers).toEqual(['match_not_found'])
    expect(await members).toEqual([...times(5, () => 'ok'), 'rate_limited'])
    expect(seen()).toEqual(times(5, () => 'move bob'))
  })
})

import { describe, expect, it, jest } from '@jest/globals'
import { player } from '#support/backend/match-cluster.ts'
import { times } from '../writes/slow-store.ts'
import { entryOf, startLoggedMatch } from './fixture.ts'

describe('an event', () => {
  it('[RULES-820] logs its entries with its state version and match time, once per update ID', async () => {
    const { match, move, readPage, runtime } = await startLoggedMatch()
    const nowMs = runtime.wallNowMs()
    const outcome = { log: [{ data: { card: '7♣' } }, { data: null, to: ['bob', 'bob'] }] }
    await move('ann', outcome, 'one')
    await match.move('ann', outcome, 'one', 1)

    expect(await readPage()).toEqual({
      entries: [
        { stateVersion: 2, nowMs, dataJson: '{"card":"7♣"}' },
        { stateVersion: 2, nowMs, dataJson: 'null', to: ['bob'] },
      ],
      through: 2,
      hasMore: false,
    })
  })

  it('[RULES-820] logs nothing if the rules reject it', async () => {
    const { move, readLabels } = await startLoggedMatch()
    await expect(move('ann', { error: 'No.', log: [{ data: 1 }] })).rejects.toMatchObject({
      code: 'illegal_move',
    })
    expect(await readLabels()).toEqual([])
  })

  it.each<[string, object, RegExp]>([
    ['logs a function', { log: [{ data: () => 1 }] }, /must be a JSON value/],
    ['logs a BigInt', { log: [{ data: 1n }] }, /BigInt/],
    ['logs a Set', { log: [{ data: { cards: new Set() } }] }, /has a Set/],
    ['logs an entry without data', { log: [{ type: 'played' }] }, /log\[0\]/],
    ['misspells "to"', { log: [{ data: 1, for: ['ann'] }] }, /"log\[0\].for" is not a known field/],
    ['has a recipient that is not in a list', { log: [{ data: 1, to: 'ann' }] }, /log\[0\]\.to/],
    ['has an undefined recipient', { log: [{ data: 1, to: [undefined] }] }, /log\[0\]\.to\[0\]/],
    ['logs to a nonmember', { log: [{ data: 1, to: ['eve'] }] }, /"to" names "eve", who is not a member/],
    ['gives the turn to a nonmember', { turn: ['eve'] }, /"turn" names "eve", who is not a member/],
    ['has a long summary', { summary: 'x'.repeat(255) }, /257 bytes of JSON, but the limit is 256/],
  ])('[RULES-821] fails, and changes nothing, if it %s', async (_name, outcome, message) => {
    const { move, reduce, storedRow, errors } = await startLoggedMatch()
    const before = await storedRow()
    reduce.mockReturnValue({ state: 1, ...outcome })

    await expect(move('ann', {})).rejects.toMatchObject({ code: 'rules_failed' })
    expect(errors).toMatchObject([{ error: expect.stringMatching(message) }])
    expect(await storedRow()).toEqual(before)
  })

  it('[RULES-821] can reach the limits, and can name a member who has left', async () => {
    const { match, move, readLabels } = await startLoggedMatch()
    await move('ann', { log: [entryOf('large', 4_096)], summary: 'x'.repeat(254) })
    await match.leave('bob')
    await move('ann', { log: [{ data: 'late', to: ['bob'] }], turn: ['bob'] })
    expect(await readLabels()).toEqual(['large', 'leave', 'late'])
  })
})

describe('a full log', () => {
  it.each<[string, object[]]>([
    ['in large entries', [entryOf(1, 2_048), entryOf(2, 2_049)]],
    ['in tiny entries', times(100, () => ({ data: 1 }))],
    ['with its recipients', [{ ...entryOf(1, 4_090), to: ['ann'] }]],
    ['and more than a state can have', [entryOf(1, 20_000)]],
    ['in UTF-8', [{ data: '♣'.repeat(1_400) }]],
  ])(
    '[RULES-822] ends before an event that logs over 4 KiB %s, which is still applied',
    async (_name, log) => {
      const { move, readLabels, warnings } = await startLoggedMatch()
      await move('ann', { log: [{ data: 'first' }] })
      expect(await move('ann', { log })).toMatchObject({ stateVersion: 3, log: { isTruncated: true } })

      await move('ann', { log: [{ data: 'later' }] })
      expect(await readLabels()).toEqual(['first'])
      expect(warnings).toHaveLength(1)
    },
  )

  it('[RULES-822] keeps its first 1 MiB without gaps, while the match continues and one server warns once', async () => {
    const { main, match, move, readLabels, warnings, context } = await startLoggedMatch()
    for (let count = 0; count < 255; count++) await move('ann', { log: [entryOf(count, 4_096)] })
    expect((await move('ann', { log: [entryOf(255, 4_000)] })).log?.isTruncated).toBeUndefined()
    expect(warnings).toEqual([])

    await move('ann', { log: [entryOf('too large', 97)] })
    const fitting = { userId: 'bob', moveJson: '{"log":[{"data":"fits"}],"result":1}', stateVersion: 0 }
    const ended = await main.appDeps.matches.move(match.matchId, fitting, context())

    expect(ended).toMatchObject({ status: 'ended', stateVersion: 259, log: { isTruncated: true } })
    expect(await readLabels()).toEqual(times(256, String))
    expect(warnings).toEqual(["a match's log has exceeded a limit, so the match continues without one"])
  })
})

describe('a player’s log', () => {
  it('[RULES-824] has the public entries and their own private ones, from chunks and from the row', async () => {
    const { move, fillTail, readLabels, storedChunks } = await startLoggedMatch()
    const secrets = (age: string) => ({
      log: [
        { data: `${age} ann`, to: ['ann'] },
        { data: `${age} bob`, to: ['bob'] },
        { data: `${age} nobody`, to: [] },
      ],
    })
    await move('ann', secrets('old'))
    await fillTail('a', 'b')
    await move('ann', secrets('new'))

    expect(await storedChunks()).toHaveLength(1)
    expect(await readLabels(0, player('ann'))).toEqual(['old ann', 'a', 'b', 'new ann'])
    expect(await readLabels(0, player('bob'))).toEqual(['old bob', 'a', 'b', 'new bob'])
    expect(await readLabels()).toHaveLength(8)
  })

  it('[RULES-825] stops where they left, and needs no chunk after that', async () => {
    const { match, move, fillTail, readPage, readLabels, faults } = await startLoggedMatch()
    await move('ann', { log: [{ data: 'before' }] })
    await match.leave('bob')
    await fillTail('a', 'b')
    await move('ann', { log: [{ data: 'after', to: ['bob'] }], result: 1 })

    expect(await readLabels(0, player('bob'))).toEqual(['before'])
    expect(await readPage(0, player('bob'))).toMatchObject({ through: 2, hasMore: false })

    const list = jest.spyOn(faults.store, 'listEntries')
    expect(await readPage(4, player('bob'))).toEqual({ entries: [], through: 4, hasMore: false })
    expect(list).not.toHaveBeenCalled()
  })

  it('[RULES-825] includes the event that removed them', async () => {
    const { move, readLabels } = await startLoggedMatch()
    await move('ann', { log: [{ data: 'eliminated' }], remove: ['bob'] })
    await move('ann', { log: [{ data: 'after' }] })
    expect(await readLabels(0, player('bob'))).toEqual(['eliminated'])
  })

  it('[RULES-825] is empty if they left the lobby before the start', async () => {
    const { lobby, regional, context } = await startLoggedMatch()
    const match = await lobby('cat', 'dan', 'eve')
    await match.leave('eve')
    await match.start('cat')
    await match.move('cat', { log: [{ data: 1 }] })

    const page = await regional.appDeps.matches.readLog(match.matchId, player('eve'), { after: 0 }, context())
    expect(page).toEqual({ entries: [], through: 0, hasMore: false })
  })

  it('[RULES-825] includes the time before they joined or rejoined, except for others’ private entries', async () => {
    const { match, move, readLabels, advance } = await startLoggedMatch()
    await move('ann', { log: [{ data: 'hand', to: ['bob'] }], backfill: true })
    // Leaving earlier would cause a cooldown.
    await advance(30_000)
    await match.leave('bob')
    await move('ann', { log: [{ data: 'meanwhile' }] })
    for (const userId of ['bob', 'cat']) await match.join(userId)

    expect(await readLabels(0, player('cat'))).toEqual(['leave', 'meanwhile', 'join', 'join'])
    expect(await readLabels(0, player('bob'))).toEqual(['hand', 'leave', 'meanwhile', 'join', 'join'])
  })

  it('[TABLE-3] omits what was private while they were gone, if they return with the invite code', async () => {
    const { match, move, readLabels, advance } = await startLoggedMatch()
    const whisper = (data: string) => move('ann', { log: [{ data, to: ['ann', 'bob'] }], backfill: true })
    await whisper('before')
    // Leaving earlier would cause a cooldown.
    await advance(30_000)
    await match.leave('bob')
    await whisper('meanwhile')
    await match.join('bob')
    await whisper('after')

    expect(await readLabels(0, player('bob'))).toEqual(['before', 'leave', 'join', 'after'])
    expect(await readLabels(0, player('ann'))).toContain('meanwhile')
  })
})

describe('the end of a match', () => {
  it('[RULES-826] keeps the log and the summary, and sends neither to the webhook', async () => {
    const { match, move, fillTail, readLabels, deliveries, advance } = await startLoggedMatch({
      webhook: 'http://results',
    })
    await move('ann', { log: [{ data: 'secret', to: ['ann'] }], summary: 'scores' })
    await fillTail('a', 'b')
    // The write that records the delivery moves this tail to a chunk.
    await move('ann', { log: [entryOf('c', 3_000)] })
    await move('ann', { log: [entryOf('last', 3_000)], result: 'draw' })
    await advance(1_000)

    expect(await match.get()).toMatchObject({ webhook: 'delivered', summaryJson: '"scores"' })
    expect(await readLabels(0, player('ann'))).toEqual(['secret', 'a', 'b', 'c', 'last'])
    expect(deliveries).toMatchObject([{ body: expect.not.stringMatching(/secret|scores|last/) }])
  })
})

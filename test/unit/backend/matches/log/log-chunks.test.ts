import { describe, expect, it, jest } from '@jest/globals'
import { CHUNKS_PER_PAGE } from '#src/backend/matches/log/log-chunks.ts'
import { OutcomeUnknownError, StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { player } from '#support/backend/match-cluster.ts'
import { codesOf, slowStore, times } from '../writes/slow-store.ts'
import { entryOf, labelsOf, startLoggedMatch } from './fixture.ts'

const logOf = (label: string) => ({ log: [{ data: label }] })

/** Returns a match whose next write must first store a chunk with the entries `a` and `b`. */
async function withFullTail() {
  const cluster = await startLoggedMatch()
  await cluster.fillTail('a', 'b')

  function moveOnMain(label: string) {
    const move = { userId: 'bob', moveJson: JSON.stringify(logOf(label)), stateVersion: 0 }
    return cluster.main.appDeps.matches.move(cluster.match.matchId, move, cluster.context())
  }
  return { ...cluster, moveOnMain }
}

function crash(): never {
  throw new StoreUnavailableError('the server crashed')
}

describe('the cost of a log', () => {
  it('is no statement and no field in the row if the rules log nothing', async () => {
    const { move, storedRow, readPage, faults } = await startLoggedMatch()
    const [put, list] = [jest.spyOn(faults.store, 'putEntry'), jest.spyOn(faults.store, 'listEntries')]
    await move('ann', { log: [] })
    await move('ann', { result: 1 })

    expect(await readPage()).toEqual({ entries: [], through: 3, hasMore: false })
    expect(JSON.stringify(await storedRow())).not.toMatch(/"(log|turn|summaryJson)"/)
    expect([...put.mock.calls, ...list.mock.calls].filter(([table]) => table === 'match_log')).toEqual([])
  })

  it('is one more write per 4 KiB', async () => {
    const { move, storedRow, faults } = await startLoggedMatch()
    const put = jest.spyOn(faults.store, 'putEntry')
    for (let count = 0; count < 100; count++) await move('ann', { log: [entryOf(count, 150)] })

    expect(put.mock.calls.filter(([table]) => table === 'match_log')).toHaveLength(3)
    expect((await storedRow()).log.tail).toHaveLength(100 - 3 * 28)
  })

  it('keeps the row small, because a batch ends once it has logged 16 KiB', async () => {
    const guestIds = times(11, (index) => `guest-${index}`)
    const cluster = await startLoggedMatch({ teams: 12 }, guestIds)
    const { match, faults, readLabels, advance } = cluster
    slowStore(cluster, 20)
    const write = jest.spyOn(faults.store, 'compareAndSet')

    const codes = codesOf(guestIds.map((userId) => match.move(userId, { log: [entryOf(userId, 3_000)] })))
    await advance(2_000)
    expect(await codes).toEqual(guestIds.map(() => 'ok'))

    const rows = write.mock.calls.filter(([table]) => table === 'matches').map((call) => call[3].data)
    expect(rows.map((row) => JSON.parse(row).log.tail.length)).toEqual([1, 7, 4])
    const [labels] = await Promise.all([readLabels(), advance(100)])
    expect(labels).toEqual(guestIds)
  })
})

describe('a page', () => {
  it('[RULES-823] continues from any cursor, and never splits a version', async () => {
    const { move, readPages } = await startLoggedMatch()
    const eventCount = 2 * CHUNKS_PER_PAGE + 5
    const labelsAt = (version: number) => [`${version} first`, `${version} second`]
    const versions = times(eventCount, (index) => index + 2)
    for (const version of versions)
      await move('ann', { log: labelsAt(version).map((label) => entryOf(label, 1_500)) })

    expect((await readPages()).map(({ through }) => through)).toEqual([
      2 * CHUNKS_PER_PAGE + 1,
      eventCount + 1,
    ])
    for (let after = 0; after <= eventCount + 1; after++) {
      let cursor = after
      for (const page of await readPages(after)) {
        const covered = versions.filter((version) => version > cursor && version <= page.through)
        expect(labelsOf(page)).toEqual(covered.flatMap(labelsAt))
        cursor = page.through
      }
      expect(cursor).toBe(eventCount + 1)
    }
  })

  it('[RULES-823] can be empty although more follows', async () => {
    const { move, readPages } = await startLoggedMatch()
    for (let count = 0; count < 2 * CHUNKS_PER_PAGE + 2; count++)
      await move('ann', { log: [{ ...entryOf(count, 3_000), to: ['ann'] }] })
    await move('ann', logOf('public'))

    expect((await readPages(0, player('bob'))).map(labelsOf)).toEqual([[], ['public']])
  })

  it('reads no chunk if the row has its entries', async () => {
    const { move, readLabels, faults } = await withFullTail()
    await move('ann', logOf('c'))

    const list = jest.spyOn(faults.store, 'listEntries')
    expect(await readLabels(3)).toEqual(['c'])
    expect(list).not.toHaveBeenCalled()
  })
})

describe('a write that stores a chunk', () => {
  it('[RULES-820] changes no entry if its server crashes before the row, and another server continues', async () => {
    const { move, moveOnMain, readLabels, storedChunks, beforeNextMatchWrite } = await withFullTail()
    beforeNextMatchWrite(crash)
    await expect(move('ann', logOf('lost'))).rejects.toThrow('the server crashed')

    // The chunk is an orphan, and the row still has the same entries.
    const orphans = await storedChunks()
    expect(orphans).toHaveLength(1)
    expect(await readLabels()).toEqual(['a', 'b'])

    await moveOnMain('c')
    expect(await storedChunks()).toEqual(orphans)
    expect(await readLabels()).toEqual(['a', 'b', 'c'])
  })

  it('[RULES-820] repeats no entry if an orphan follows the chunks that the row names', async () => {
    const { move, fillTail, readLabels, storedChunks, beforeNextMatchWrite } = await withFullTail()
    await fillTail('c', 'd')
    beforeNextMatchWrite(crash)
    await expect(move('ann', logOf('lost'))).rejects.toThrow('the server crashed')

    expect(await storedChunks()).toHaveLength(2)
    expect(await readLabels()).toEqual(['a', 'b', 'c', 'd'])
  })

  it.each([
    ['crashes', crash, ['a', 'b', 'other']],
    ['retries', () => {}, ['a', 'b', 'other', 'own']],
  ])('[RULES-820] loses to another server’s write, and then %s', async (_name, next, labels) => {
    const { move, moveOnMain, readLabels, beforeNextMatchWrite } = await withFullTail()
    beforeNextMatchWrite(() => moveOnMain('other').then(next))

    await Promise.allSettled([move('ann', logOf('own'))])
    expect(await readLabels()).toEqual(labels)
  })

  it('[RULES-820] damages nothing if its chunk arrives after later chunks', async () => {
    const { move, moveOnMain, fillTail, readLabels, faults } = await withFullTail()
    const put = jest.spyOn(faults.store, 'putEntry').mockImplementationOnce(async () => crash())
    await expect(move('ann', logOf('lost'))).rejects.toThrow('the server crashed')
    const delayed = put.mock.calls.slice()

    await moveOnMain('c')
    await fillTail('d', 'e')
    await move('ann', logOf('f'))
    for (const call of delayed) await faults.store.putEntry(...call)
    expect(await readLabels()).toEqual(['a', 'b', 'c', 'd', 'e', 'f'])
  })

  it.each([
    ['chunk', 'putEntry', true],
    ['chunk', 'putEntry', false],
    ['row', 'compareAndSet', true],
    ['row', 'compareAndSet', false],
  ] as const)(
    '[RULES-820] logs a move once if the outcome of its %s is unknown (%s applied: %s)',
    async (_name, method, isApplied) => {
      const { move, readLabels, faults, memory } = await withFullTail()
      jest.spyOn(faults.store, method).mockImplementationOnce(async (...args: unknown[]) => {
        if (isApplied) await Reflect.apply(memory[method], memory, args)
        throw new OutcomeUnknownError('timed out')
      })

      await move('ann', logOf('c'), 'one')
      expect(await readLabels()).toEqual(['a', 'b', 'c'])
    },
  )

  it('[RULES-830] overwrites the chunks that a restored match had written after its backup', async () => {
    const { match, move, fillTail, storedRow, readLabels, memory, context } = await withFullTail()
    await move('ann', logOf('backed up'))
    const data = JSON.stringify(await storedRow())
    await fillTail('lost 1', 'lost 2')
    await fillTail('lost 3', 'lost 4')
    const { version } = await move('ann', logOf('lost 5'))

    // With a higher version, the running servers accept the old row, as if they had restarted.
    await memory.compareAndSet('matches', match.matchId, version, { version: 100, data }, context().deadline)
    expect(await readLabels()).toEqual(['a', 'b', 'backed up'])

    await move('ann', logOf('c'))
    await fillTail('d', 'e')
    await move('ann', logOf('f'))
    expect(await readLabels()).toEqual(['a', 'b', 'backed up', 'c', 'd', 'e', 'f'])
  })
})

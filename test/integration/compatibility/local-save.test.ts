import { describe, expect, it } from '@jest/globals'
import { parseGame, serializeGame } from '#src/local/saved-game.ts'
import { FUTURE, FutureFields, objectsIn } from '#support/future-fields.ts'
import { findDifferences } from './differences.ts'
import { fixtures, readFixture, rejectBreakingChanges } from './fixtures.ts'
import { continueLocalSave, type LocalSave } from './local-save.ts'

const SAVE_KEY = 'gamemesh-save:duel'

describe.each([...fixtures])('a local game that version $version saved', (fixture) => {
  const readSave = () => readFixture(fixture, 'local-save.json') as LocalSave

  it('[LOCAL-1888] continues with its log, task, timer and random numbers', async () => {
    const { items, continuation } = readSave()
    rejectBreakingChanges(
      fixture,
      findDifferences(continuation, await continueLocalSave(fixture.folder, items)),
    )
  })

  it('[LOCAL-1888] keeps the fields that a newer version has added', async () => {
    const game = new FutureFields().addTo(parseGame(readSave().items[SAVE_KEY] ?? ''))
    const items = { [SAVE_KEY]: serializeGame(game) }

    const seen = await continueLocalSave(fixture.folder, items)

    const lost = objectsIn(game, 'game').filter(
      ([, object]) => !items[SAVE_KEY].includes(String(object[FUTURE])),
    )
    // The task has finished.
    expect(lost.map(([path]) => path)).toEqual(['game.row.task', 'game.row.task.run'])
    expect(JSON.stringify(seen)).not.toContain(FUTURE)
  })
})

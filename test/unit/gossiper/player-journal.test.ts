import fs, { type FileHandle, appendFile, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals'
import { Generations } from '#src/mesh/sdk/generations.ts'
import { PlayerJournal } from '#src/gossiper/player-journal.ts'

let folder = ''
let restoreSystem: (() => void) | undefined
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'gossiper-journal-'))
})
afterEach(async () => {
  restoreSystem?.()
  restoreSystem = undefined
  await rm(folder, { recursive: true, force: true })
})

function source(players: Map<string, number>) {
  return {
    textOf: (id: string) => JSON.stringify({ [id]: players.get(id) }),
    ids: () => players.keys(),
    get size() {
      return players.size
    },
  }
}

const file = () => join(folder, 'players.journal')

/** Windows can neither sync a directory nor replace an open file. Returns a function that ends the simulation. */
function simulateWindows(): () => void {
  const { open, rename } = fs
  const { platform } = process
  const handles: FileHandle[] = []

  const openSpy = jest.spyOn(fs, 'open').mockImplementation(async (path, ...rest) => {
    const handle = await open(path, ...rest)
    if (path === folder) handle.sync = () => Promise.reject(new Error('EPERM: fsync'))
    if (path === file()) handles.push(handle)
    return handle
  })
  const renameSpy = jest.spyOn(fs, 'rename').mockImplementation(async (from, to) => {
    if (handles.some(({ fd }) => fd !== -1)) throw new Error('EPERM: rename')
    await rename(from, to)
  })
  syncBuiltinESMExports()
  Object.defineProperty(process, 'platform', { value: 'win32' })

  return () => {
    Object.defineProperty(process, 'platform', { value: platform })
    openSpy.mockRestore()
    renameSpy.mockRestore()
    syncBuiltinESMExports()
  }
}

describe("a gossiper's journal", () => {
  it('[GSP-8] restores the saved players', async () => {
    const players = new Map([['a', 1]])
    const { journal, lines } = await PlayerJournal.open(folder, source(players))
    expect(lines).toEqual([])
    journal.changed('a')
    await journal.saved()
    players.set('b', 2).set('a', 3)
    journal.changed('a')
    journal.changed('b')
    await journal.saved()
    // Reopen the journal without closing it, to simulate a crash.
    const again = await PlayerJournal.open(folder, source(new Map()))
    expect(again.lines.map((line) => JSON.parse(line))).toEqual([{ a: 1 }, { a: 3 }, { b: 2 }])
    await Promise.all([journal.close(), again.journal.close()])
  })

  it('[GSP-8] skips a truncated line and continues after it', async () => {
    const players = new Map([['a', 1]])
    const first = await PlayerJournal.open(folder, source(players))
    first.journal.changed('a')
    await first.journal.close()
    const whole = await readFile(file(), 'utf8')
    await appendFile(file(), whole.slice(0, -4))
    const second = await PlayerJournal.open(folder, source(players))
    expect(second).toMatchObject({ lines: ['{"a":1}'], damagedLines: [2] })
    second.journal.changed('a')
    await second.journal.close()
    const third = await PlayerJournal.open(folder, source(players))
    expect(third.lines).toEqual(['{"a":1}', '{"a":1}'])
    await third.journal.close()
  })

  it('[GSP-8] skips a line with a bad checksum', async () => {
    await writeFile(file(), '00000000 {"a":1}\nnonsense\n')
    const { journal, lines, damagedLines } = await PlayerJournal.open(folder, source(new Map()))
    expect({ lines, damagedLines }).toEqual({ lines: [], damagedLines: [1, 2] })
    await journal.close()
  })

  it.each(['this system', 'Windows'])(
    '[GSP-8] compacts the file when most lines are obsolete, on %s',
    async (system) => {
      if (system === 'Windows') restoreSystem = simulateWindows()
      const players = new Map([['a', 0]])
      const { journal } = await PlayerJournal.open(folder, source(players))
      await writeFile(file(), '')
      for (let round = 0; round < 12; round++) {
        for (let id = 0; id < 1000; id++) {
          players.set(`p${id}`, round)
          journal.changed(`p${id}`)
        }
        await journal.saved()
      }
      await journal.close()
      const again = await PlayerJournal.open(folder, source(players))
      expect(again.lines.length).toBeLessThan(3000)
      const state = Object.assign({}, ...again.lines.map((line) => JSON.parse(line)))
      expect(state).toEqual(Object.fromEntries(players))
      await again.journal.close()
    },
  )

  it('[GSP-8] increases the generation on every restart, regardless of the clock', async () => {
    const startedAt = (wallMs: number) => new Generations(folder, () => wallMs).next()
    expect(await startedAt(5000.7)).toBe(5000)
    expect(await startedAt(10)).toBe(5001)
    expect(await startedAt(9000)).toBe(9000)
  })
})

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { globSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from '@jest/globals'
import { callCli } from '#support/cli.ts'
import { eventually } from '#support/eventually.ts'
import { ENTRY } from '#support/server-process.ts'

let folder: string

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'gamemesh-new-'))
})

afterEach(() => rmSync(folder, { recursive: true }))

it.each(['.', '.env'])('[GAME-621] rejects "%s", which is not an empty folder', async (target) => {
  writeFileSync(join(folder, '.env'), 'mine')

  const result = await callCli(['new', target], { folder })

  expect(result).toMatchObject({ status: 2, stderr: expect.stringContaining('is not an empty folder') })
  expect(readdirSync(folder)).toEqual(['.env'])
  expect(readFileSync(join(folder, '.env'), 'utf8')).toBe('mine')
})

it('[GAME-621] leaves an existing folder empty if npm is missing', async () => {
  const result = await callCli(['new', '.'], { folder, environment: { PATH: folder } })

  expect(result).toMatchObject({ status: 1, stderr: expect.stringMatching(/building[^]*npm.*not found/) })
  expect(readdirSync(folder)).toEqual([])
})

it('[GAME-621] removes the folders that it created after Ctrl-C', async () => {
  const child = spawn(process.execPath, [ENTRY, 'new', 'games/mine'], { cwd: folder, detached: true })
  const exited = once(child, 'exit')
  await eventually('packing has begun', () => globSync('games/mine/.*/vendor', { cwd: folder }).length > 0)

  process.kill(-Number(child.pid), 'SIGINT')

  expect(await exited).toEqual([1, null])
  expect(readdirSync(folder)).toEqual([])
})

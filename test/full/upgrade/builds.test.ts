import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from '@jest/globals'
import { lastRelease, run } from './builds.ts'

const GIT_OPTIONS = [
  '-c',
  'user.name=Test',
  '-c',
  'user.email=test@example.com',
  '-c',
  'commit.gpgSign=false',
]

it.each([
  { earlierTags: [], expected: 'HEAD' },
  { earlierTags: ['v0.9.0', 'v0.10.0', 'v0.9.1'], expected: 'v0.10.0' },
  { earlierTags: ['v0.10.0', 'v0.11.0-rc.1', 'vendor'], expected: 'v0.10.0' },
])('[UPG-186] tests v0.11.0 against $expected after $earlierTags', async ({ earlierTags, expected }) => {
  using cleanup = new DisposableStack()
  const cwd = mkdtempSync(join(tmpdir(), 'gamemesh-tags-'))
  cleanup.defer(() => rmSync(cwd, { recursive: true }))
  const git = (...args: string[]) => run('git', [...GIT_OPTIONS, ...args], { cwd })

  await git('init')
  for (const tag of [...earlierTags, 'v0.11.0']) {
    await git('commit', '--allow-empty', '--message', tag)
    await git('tag', '--no-sign', tag)
  }

  expect(await lastRelease(cwd)).toBe(expected)
})

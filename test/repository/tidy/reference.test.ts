import { spawnSync } from 'node:child_process'
import { expect, it } from '@jest/globals'
import { ROOT } from '#support/project-files.ts'

it('[DOC-1] [CFG-1] [HTTP-27] the pages that "npm run docs:reference" generates are up to date', () => {
  const { status, stderr } = spawnSync(process.execPath, ['scripts/reference/main.ts', '--check'], {
    cwd: ROOT,
    encoding: 'utf8',
  })
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' })
}, 60_000)

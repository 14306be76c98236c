import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, realpath, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from '@jest/globals'
import type { ClusterValues } from '#src/backend/regions/cluster-secret.ts'
import { withFolderValues } from '#src/backend/storage/embedded/data-folder.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { DATA_FILE } from '#src/backend/storage/embedded/data-file.ts'
import { eventually } from '#support/eventually.ts'
import { itNeeding } from '#support/needs.ts'

const ENVIRONMENT_MODULE = new URL('../../../src/backend/storage/embedded/environment.ts', import.meta.url)
const PAUSE_MICROSECONDS = 1_000_000

const it = itNeeding('strace')

/** Opens the folder in another process, and runs `commit` after that process has read the transaction ID. */
async function openDuring(folder: string, script: string, commit: () => Promise<unknown>): Promise<void> {
  const pause = ['-e', 'trace=mmap', '-e', `inject=mmap:delay_enter=${PAUSE_MICROSECONDS}:when=1`]
  const node = [
    process.execPath,
    '--input-type=module',
    '-e',
    `const path = process.argv[1]; ${script}`,
    folder,
  ]
  const opener = spawn('strace', ['-P', join(folder, DATA_FILE), ...pause, ...node])
  const closed = once(opener, 'close')
  let trace = ''
  opener.stderr.on('data', (chunk: Buffer) => (trace += chunk.toString()))
  await eventually('the process maps the data file', () => trace.includes('mmap(') || undefined)
  await commit()
  expect(await closed).toEqual([0, null])
}

async function withValues(use: (folder: string, values: ClusterValues) => Promise<void>): Promise<void> {
  const folder = await realpath(await mkdtemp(join(tmpdir(), 'gamemesh-open-race-')))
  try {
    await withFolderValues(folder, silentLogger, (values) => use(folder, values))
  } finally {
    await rm(folder, { recursive: true })
  }
}

it('[EMB-1] a commit stays readable if another process opens the folder at the same moment', () =>
  withValues(async (folder, values) => {
    const script = `const { Environment } = await import('${ENVIRONMENT_MODULE.href}'); await new Environment(path).close()`
    await openDuring(folder, script, () => values.replace('first', undefined, 'kept'))
    expect(await values.read('first')).toBe('kept')
  }))

it('[EMB-1] later writes preserve a commit that raced with an open, even if the other process exits without correcting the transaction ID', () =>
  withValues(async (folder, values) => {
    const script = `const { open } = await import('lmdb'); await open({ path: path + '/${DATA_FILE}', overlappingSync: false }).close()`
    await openDuring(folder, script, () => values.replace('first', undefined, 'kept'))
    await Promise.all(['second', 'third'].map((name) => values.replace(name, undefined, 'kept')))
    for (const name of ['first', 'second', 'third']) expect(await values.read(name)).toBe('kept')
  }))

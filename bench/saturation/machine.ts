import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { chooseCores, isInMemory } from './linux.ts'
import type { Machine } from './running-system.ts'

export function prepareMachine(): Machine {
  return { cores: chooseCores(), directory: createDirectory() }
}

function createDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'gamemesh-bench-'))
  // After a signal, the servers are still writing to the directory.
  process.once('exit', () => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }))
  // By default, these signals would skip the `exit` handler.
  process.once('SIGINT', () => process.exit(130))
  process.once('SIGTERM', () => process.exit(143))

  if (isInMemory(directory))
    console.error(
      `Warning: ${tmpdir()} is in memory, so syncing costs nothing; set TMPDIR to a folder on disk`,
    )
  return directory
}

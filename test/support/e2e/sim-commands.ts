import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { callCli } from '../cli.ts'

/** Runs `gamemesh sim` in the project's folder. */
export function gamemeshSim(...args: string[]) {
  return callCli(['sim', ...args], { folder: process.cwd() })
}

export function freshFolder(): string {
  return mkdtempSync(join(tmpdir(), 'gamemesh-sim-'))
}

import { spawnSync } from 'node:child_process'
import { join } from 'node:path'

/** A test's own timeout cannot interrupt `spawnSync`. */
const TIMEOUT_MS = 30 * 60_000

/** Runs `npm run test:simulation` with these arguments. */
export function simulate(...args: string[]) {
  return spawnSync(process.execPath, [join(import.meta.dirname, 'main.ts'), ...args], {
    timeout: TIMEOUT_MS,
    encoding: 'utf8',
    maxBuffer: 64 * 1024 * 1024,
  })
}

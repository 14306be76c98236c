import { spawnSync } from 'node:child_process'
import { join } from 'node:path'

/** Runs `npm run test:simulation` with these arguments. */
export function simulate(...args: string[]) {
  return spawnSync(process.execPath, [join(import.meta.dirname, '../../simulation/main.ts'), ...args], {
    encoding: 'utf8',
    maxBuffer: 64 * 1024 * 1024,
  })
}

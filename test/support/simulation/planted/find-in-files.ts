import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { PLANTED_BUGS } from './backend-bugs.ts'
import { PLANTED_ENGINE_BUGS } from './engine-bugs.ts'

const BUG_NAMES = [...PLANTED_BUGS, ...PLANTED_ENGINE_BUGS].map(({ name }) => `'${name}'`)
const HOOK = /sabotage|planted/i

/** Returns the source files in a folder that define a planted bug, or a hook for one. */
export function filesWithPlantedBugs(folder: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((path) => /\.(js|tsx?)$/.test(path))
    .filter((path) => {
      const code = readFileSync(join(folder, path), 'utf8')
      return HOOK.test(code) || BUG_NAMES.some((name) => code.includes(name))
    })
}

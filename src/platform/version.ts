import { readFileSync } from 'node:fs'

/** Reads the version from `package.json`, which is two levels up from both `src/platform` and `dist/platform`. */
export function version(): string {
  return JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8')).version
}

import { readFileSync } from 'node:fs'

/** Reads the version from `package.json`, which is two levels up from both `src/platform` and `dist/platform`. */
export function version(): string {
  const manifest: unknown = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8'))
  const found =
    typeof manifest === 'object' && manifest !== null && 'version' in manifest ? manifest.version : ''
  return String(found)
}

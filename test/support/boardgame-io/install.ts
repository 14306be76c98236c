import { hash } from 'node:crypto'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { installTool } from '../../../scripts/install-tool.ts'

const ROOT = join(import.meta.dirname, '../../..')
const LOCKFILE = readFileSync(join(ROOT, 'scripts/tools/boardgame-io/package-lock.json'))
/** The name depends on the lockfile, so a change of versions causes a new install. */
const CACHE = join(
  ROOT,
  'node_modules/.cache/gamemesh',
  `boardgame-io-${hash('sha256', LOCKFILE).slice(0, 12)}`,
)

/**
 * Installs the oldest and the newest supported version of boardgame.io unless they are cached, and returns the
 * `node_modules` folder that has both.
 */
export function installBoardgameIO(): string {
  if (!existsSync(CACHE)) download()
  return join(CACHE, 'node_modules')
}

/** Two runs may download concurrently, so each uses a separate folder. The first to finish renames its folder. */
function download(): void {
  console.error('\nDownloading boardgame.io (once)')
  mkdirSync(dirname(CACHE), { recursive: true })
  const folder = mkdtempSync(`${CACHE}-`)
  try {
    renameSync(installTool('boardgame-io', folder), CACHE)
  } catch (error) {
    if (!existsSync(CACHE)) throw error
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

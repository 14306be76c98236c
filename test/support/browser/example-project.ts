// Installs and runs a copy of an example that is a project of its own.
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { installProject } from '../../../scripts/install-project.ts'
import { freePorts } from '../ports.ts'
import { ROOT } from '../project-files.ts'
import { requireTwoPlayers, shell, startServing } from './generated-game.ts'

const GENERATED = new Set(['.env', 'data', 'dist', 'node_modules', 'package-lock.json', 'vendor'])

/** Returns a temporary folder with the installed and built project. The caller must remove it. */
export async function buildExample(name: 'boardgame-io' | 'chess' | 'party'): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), `gamemesh-${name}-`))

  try {
    cpSync(join(ROOT, 'examples', name), folder, {
      recursive: true,
      filter: (path) => !GENERATED.has(basename(path)),
    })
    installProject(folder)
    await shell('npm run build', folder)
    return folder
  } catch (error) {
    rmSync(folder, { recursive: true })
    throw error
  }
}

export async function buildChess({ hasComputer = false } = {}): Promise<string> {
  const folder = await buildExample('chess')
  if (!hasComputer) requireTwoPlayers(folder, 'chess')
  return folder
}

/** Runs the production server until the result is disposed of. */
export async function serveExample(folder: string): Promise<AsyncDisposable & { url: string }> {
  const port = await freePorts(1)
  const url = `http://localhost:${port}`

  return { url, ...(await startServing('npm start', folder, url, { PORT: String(port) })) }
}

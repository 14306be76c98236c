// Installs and runs a copy of examples/chess.
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { installProject } from '../../../scripts/install-project.ts'
import { freePorts } from '../ports.ts'
import { ROOT } from '../project-files.ts'
import { shell, startServing } from './generated-game.ts'

const GENERATED = new Set(['.env', 'data', 'dist', 'node_modules', 'package-lock.json', 'vendor'])

/** Returns a temporary folder with the installed and built project. The caller must remove it. */
export async function buildChess({ hasComputer = false } = {}): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'gamemesh-chess-'))

  try {
    cpSync(join(ROOT, 'examples/chess'), folder, {
      recursive: true,
      filter: (path) => !GENERATED.has(basename(path)),
    })
    if (!hasComputer) requireTwoPlayers(join(folder, 'queues.json'))
    installProject(folder)
    await shell('npm run build', folder)
    return folder
  } catch (error) {
    rmSync(folder, { recursive: true })
    throw error
  }
}

/** On a busy machine, the computer could take the seat before a test's second stranger arrives. */
function requireTwoPlayers(queueFile: string): void {
  const queues = JSON.parse(readFileSync(queueFile, 'utf8'))
  queues.chess.min_players = 2
  writeFileSync(queueFile, JSON.stringify(queues))
}

/** Runs the production server until the result is disposed of. */
export async function serveChess(folder: string): Promise<AsyncDisposable & { url: string }> {
  const port = await freePorts(1)
  const url = `http://localhost:${port}`

  return { url, ...(await startServing('npm start', folder, url, { PORT: String(port) })) }
}

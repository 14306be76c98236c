import { spawn } from 'node:child_process'
import { extname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { REGISTER_ARGS, requestStop, untilEnded } from '../cli/up/child-process.ts'
import { LineSplitter } from '../cli/up/server-output.ts'
import { readEnvironment } from '../platform/config/env.ts'
import { RELOAD_RULES, type ServerMessage } from './messages.ts'

const PRELOAD = pathToFileURL(join(import.meta.dirname, `preload${extname(import.meta.filename)}`)).href
/** `vite -- --inspect` is meant for the server. With `NODE_OPTIONS`, npm or Vite would take the inspector's port. */
const INSPECT_ARGS = process.argv.filter((arg) => arg.startsWith('--inspect'))
const STOP_TIMEOUT_MS = 5_000
const MAX_STDERR_LENGTH = 4_000

export interface ServerProcessOptions {
  readonly root: string
  readonly host: string
  readonly onMessage: (message: ServerMessage) => void
  readonly onLine: (line: string) => void
  /** Not called after `stop`. */
  readonly onExit: (stderr: string) => void
}

export interface ServerProcess {
  reloadRules(): void
  stop(): Promise<void>
}

/** Runs the project's `server.ts` on a free port. */
export function spawnServer({ root, host, onMessage, onLine, onExit }: ServerProcessOptions): ServerProcess {
  const child = spawn(
    process.execPath,
    [...INSPECT_ARGS, ...REGISTER_ARGS, '--import', PRELOAD, 'server.ts'],
    {
      cwd: root,
      env: { ...readEnvironment(root).environment, HOST: host, PORT: '0', GAME_DIR: '' },
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      windowsHide: true,
    },
  )
  child.on('message', onMessage)

  for (const stream of [child.stdout, child.stderr]) {
    const lines = new LineSplitter(onLine)
    stream?.on('data', (chunk: Buffer) => lines.push(chunk)).on('end', () => lines.end())
  }

  let stderr = ''
  child.stderr?.on('data', (chunk: Buffer) => (stderr = (stderr + String(chunk)).slice(-MAX_STDERR_LENGTH)))
  child.on('error', (error) => onLine(error.message))

  let isStopping = false
  const ended = untilEnded(child).then(() => isStopping || onExit(stderr))

  return {
    // Without the callback, sending to a server that has just exited would emit an error.
    reloadRules: () => void child.send(RELOAD_RULES, () => {}),

    async stop() {
      isStopping = true
      child.off('message', onMessage)
      requestStop(child)

      const timer = setTimeout(() => {
        child.kill('SIGKILL')
        // A process that the server started could keep the pipes open.
        child.stdout?.destroy()
        child.stderr?.destroy()
      }, STOP_TIMEOUT_MS)
      await ended
      clearTimeout(timer)
    },
  }
}

import { spawn, spawnSync } from 'node:child_process'
import { type Server, createServer } from 'node:net'
import { requestStop, untilEnded } from '#src/cli/up/child-process.ts'
import { SERVER_V8_FLAGS } from '#src/cli/v8-flags.ts'
import { ENTRY } from '../server-process.ts'

/** On Windows, every signal kills immediately, so tests request a graceful shutdown over IPC instead. */
const HAS_SIGNALS = process.platform !== 'win32'

export interface Finished {
  readonly status: number | null
  readonly signal: string | null
  readonly stdout: string
  readonly stderr: string
}

export interface Running {
  readonly pid: number
  /** Returns the output so far. */
  readonly written: () => { readonly stdout: string; readonly stderr: string }
  readonly signal: (name: NodeJS.Signals) => void
  /** Closes the read end of stdout, as `| head -1` would. */
  readonly closeOutput: () => void
  readonly finished: Promise<Finished>
}

export interface RunOptions {
  /** The working directory, which keeps the process from loading the repository's `.env`. */
  readonly folder: string
  /** The complete environment, apart from PATH and the compile cache folder. */
  readonly environment?: Readonly<Record<string, string>>
  /** A wrapper command, such as a tracer, that runs the CLI without changing its process ID. */
  readonly under?: readonly string[]
  readonly nodeFlags?: readonly string[]
}

/** Runs `gamemesh` with these arguments. */
export function runGamemesh(argv: readonly string[], options: RunOptions): Running {
  const { folder, environment = {}, under = [], nodeFlags = [] } = options
  // As in `ProcessCluster`, these flags keep the compile cache usable.
  const v8Flags = argv[0] === 'serve' ? SERVER_V8_FLAGS : []
  const [program = '', ...args] = [...under, process.execPath, ...v8Flags, ...nodeFlags, ENTRY, ...argv]
  const { PATH, NODE_COMPILE_CACHE } = process.env
  const child = spawn(program, args, {
    cwd: folder,
    env: { PATH, NODE_COMPILE_CACHE, ...environment },
    stdio: ['ignore', 'pipe', 'pipe', HAS_SIGNALS ? 'ignore' : 'ipc'],
  })
  const written = { stdout: '', stderr: '' }
  child.stdout?.setEncoding('utf8').on('data', (text: string) => void (written.stdout += text))
  child.stderr?.setEncoding('utf8').on('data', (text: string) => void (written.stderr += text))
  const finished = new Promise<Finished>((resolve, reject) => {
    child.once('error', reject)
    void untilEnded(child).then(() =>
      resolve({ status: child.exitCode, signal: child.signalCode, ...written }),
    )
  })
  if (child.pid === undefined) throw new Error('gamemesh could not be started')
  return {
    pid: child.pid,
    written: () => ({ ...written }),
    signal: (name) => (HAS_SIGNALS || name === 'SIGKILL' ? void child.kill(name) : requestStop(child)),
    closeOutput: () => void child.stdout?.destroy(),
    finished,
  }
}

/** Returns the process IDs of the servers that `gamemesh up` started. */
export function serverPids(supervisor: number): number[] {
  // The supervisor also runs the rules' bundler, before it launches any server.
  const children = spawnSync('pgrep', ['-P', String(supervisor), '-f', ' serve$'], {
    encoding: 'utf8',
  }).stdout
  return children.trim().split(/\s+/).map(Number)
}

/** Returns the process ID of the server whose environment sets this region. */
export function pidOf(supervisor: number, region: string): number {
  const isOurs = (pid: number) => {
    const commandAndEnvironment = spawnSync('ps', ['eww', String(pid)], { encoding: 'utf8' }).stdout
    return commandAndEnvironment.split(/\s/).includes(`REGION=${region}`)
  }
  const found = serverPids(supervisor).find(isOurs)
  if (found === undefined) throw new Error(`no process of ${region}`)
  return found
}

export function listenOn(port: number, host = '127.0.0.1'): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy())
    server.once('error', reject)
    server.listen(port, host, () => resolve(server))
  })
}

export function closed(server: Server): Promise<void> {
  return new Promise((resolve) => server.close(() => resolve()))
}

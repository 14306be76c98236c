import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { runCli } from '#src/cli/run-cli.ts'

export interface CliResult {
  readonly status: number
  readonly stdout: string
  readonly stderr: string
}

export interface CliOptions {
  /** The working directory, which keeps the command from loading the repository's `.env`. */
  readonly folder?: string
  /** The complete environment, apart from PATH, TEMP and the compile cache folder. */
  readonly environment?: Readonly<Record<string, string>>
}

const STDOUT = 1

let previousCall: Promise<unknown> = Promise.resolve()

/**
 * Runs a `gamemesh` command in this process.
 * Calls run one at a time, because each takes over the environment, the working directory and the output.
 * Use `runGamemesh` to test signals, pipes, or a command that runs until it is stopped.
 */
export function callCli(args: readonly string[], options: CliOptions = {}): Promise<CliResult> {
  const call = previousCall.then(() => runCaptured(args, options))
  previousCall = call.catch(() => {})
  return call
}

async function runCaptured(args: readonly string[], options: CliOptions): Promise<CliResult> {
  using restore = new DisposableStack()
  // On Windows, `tmpdir` reads TEMP.
  const { PATH, TEMP, NODE_COMPILE_CACHE } = process.env
  restore.use(replace(process, 'env', { PATH, TEMP, NODE_COMPILE_CACHE, ...options.environment }))
  restore.use(replace(process, 'argv', [process.execPath, 'gamemesh', ...args]))
  restore.adopt(process.cwd(), (folder) => process.chdir(folder))
  process.chdir(options.folder ?? tmpdir())

  const output = captureOutput(restore)
  const status = await runCli(args)
  return { status, ...output }
}

function captureOutput(restore: DisposableStack): { stdout: string; stderr: string } {
  const output = { stdout: '', stderr: '' }
  for (const name of ['stdout', 'stderr'] as const) {
    const write = (text: string) => {
      output[name] += text
      return true
    }
    restore.use(replace(process[name], 'write', write))
    restore.use(replace(process[name], 'isTTY', false))
  }

  // Simulations write straight to the file descriptor.
  const { writeSync } = fs
  const writeOrCapture = (fd: number, bytes: Buffer, ...rest: number[]) => {
    if (fd !== STDOUT) return writeSync(fd, bytes, ...rest)
    output.stdout += bytes.toString()
    return bytes.length
  }
  restore.defer(syncBuiltinESMExports)
  restore.use(replace(fs, 'writeSync', writeOrCapture))
  syncBuiltinESMExports()
  return output
}

function replace<Target extends object>(target: Target, key: keyof Target, value: unknown): Disposable {
  const original = target[key]
  Reflect.set(target, key, value)
  return { [Symbol.dispose]: () => void Reflect.set(target, key, original) }
}

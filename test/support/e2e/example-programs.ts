import { execFile, spawn } from 'node:child_process'
import { cpSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { promisify } from 'node:util'
import { Webhook } from 'standardwebhooks'
import { eventually } from '../eventually.ts'
import { ROOT } from '../project-files.ts'

const run = promisify(execFile)

export interface Program {
  readonly write: (input: string) => void
  /** Waits for the pattern, and discards the output up to the end of the match. */
  readonly prints: (pattern: RegExp) => Promise<RegExpExecArray>
  /** Sends SIGKILL to the program and its children, and waits for it to exit. */
  readonly kill: () => Promise<void>
}

/** Runs the programs of one example. */
export class ExamplePrograms implements AsyncDisposable {
  /** A temporary folder, which is removed on disposal. */
  readonly folder = mkdtempSync(join(tmpdir(), 'gamemesh-example-'))
  /** The folder that contains the example's files. */
  cwd: string
  readonly #programs: Program[] = []

  constructor(name: string) {
    this.cwd = join(ROOT, 'examples', name)
  }

  /** Switches to a copy of the example, so that its dependencies are not installed in the checkout. */
  async install(): Promise<void> {
    const copy = join(this.folder, 'examples', basename(this.cwd))
    cpSync(this.cwd, copy, { recursive: true, filter: (path) => basename(path) !== 'node_modules' })
    for (const name of ['src', 'node_modules', 'package.json', 'tsconfig.json'])
      symlinkSync(join(ROOT, name), join(this.folder, name))
    this.cwd = copy
    await run('npm', ['ci', '--no-audit', '--no-fund', '--prefer-offline'], { cwd: copy })
  }

  /** Returns the compiler's output. */
  async typeErrors(): Promise<string> {
    const compiler = join(ROOT, 'node_modules/typescript/bin/tsc')
    const { stdout } = await run(process.execPath, [compiler], { cwd: this.cwd }).catch((error) => error)
    return stdout
  }

  start(args: readonly string[], variables: Readonly<Record<string, string>>): Program {
    const { PATH, NODE_COMPILE_CACHE } = process.env
    const env = { PATH, NODE_COMPILE_CACHE, ...variables }
    // A process group lets the test kill an allocator together with its game servers.
    const child = spawn(process.execPath, args, { cwd: this.cwd, env, detached: true })
    const exited = new Promise((resolve) => child.once('exit', resolve))
    let output = ''
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (data) => (output += data))
    const program: Program = {
      write: (input) => void child.stdin.write(input),
      prints: (pattern) =>
        eventually(`${args.join(' ')} prints ${pattern}`, () => {
          const match = pattern.exec(output)
          if (!match) throw new Error(`the output is ${JSON.stringify(output)}`)
          output = output.slice(match.index + match[0].length)
          return match
        }),
      async kill() {
        try {
          if (child.pid && (child.exitCode ?? child.signalCode) === null) process.kill(-child.pid, 'SIGKILL')
        } catch (error) {
          // The program can be gone before its `exit` event arrives.
          if (Object(error).code !== 'ESRCH') throw error
        }
        await exited
      },
    }
    this.#programs.push(program)
    return program
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#programs.map(({ kill }) => kill()))
    rmSync(this.folder, { recursive: true })
  }
}

/** Sends a request that is signed as Gamemesh signs its requests, and returns the response's status. */
export async function postSigned(url: string, secret: string, id: string, payload: object): Promise<number> {
  const [body, now] = [JSON.stringify(payload), new Date()]
  const headers = {
    'content-type': 'application/json',
    'webhook-id': id,
    'webhook-timestamp': String(Math.floor(now.getTime() / 1000)),
    'webhook-signature': new Webhook(secret).sign(id, now, body),
  }
  return (await fetch(url, { method: 'POST', headers, body, signal: AbortSignal.timeout(60_000) })).status
}

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, readFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

const USAGE_PROBE = import.meta.resolve('./usage-probe.ts')
const POLL_MS = 50
const TIMEOUT_MS = 60_000

export interface ServerOptions {
  readonly name: string
  /** The working directory, which also gets the log file. It keeps the server from loading the repository's `.env`. */
  readonly directory: string
  readonly args: readonly string[]
  readonly env?: Readonly<Record<string, string>>
}

export interface ServerProcess {
  readonly url: string
  /** The CPU time of all threads since the process started. */
  cpuMicros(): Promise<number>
  peakMemoryMiB(): Promise<number>
  /** Suspends the process. Its connections stay open, as they do when a machine loses power. */
  freeze(): void
  stop(): Promise<void>
}

/** Starts a Node process on PORT or a free port, and waits until `/ready` succeeds. */
export async function startServer({ name, directory, args, env }: ServerOptions): Promise<ServerProcess> {
  const port = env?.['PORT'] ?? (await findFreePort())
  const url = `http://127.0.0.1:${port}`
  const logPath = join(directory, `${name}.log`)
  const log = openSync(logPath, 'w')
  // The server exits when the IPC channel closes, so it cannot outlive the benchmark.
  const child = spawn(process.execPath, ['--import', USAGE_PROBE, ...args], {
    cwd: directory,
    env: { NODE_ENV: 'production', HOST: '127.0.0.1', PORT: port, ...env },
    stdio: ['ignore', log, log, 'ipc'],
  })
  closeSync(log)
  const exited = once(child, 'exit')
  const stop = async () => {
    child.kill('SIGKILL')
    await exited
  }

  try {
    await waitUntil('the server is ready', async () => {
      if (child.exitCode !== null) throw new Error(`exit code ${child.exitCode}`)
      return (await fetch(`${url}/ready`).catch(() => undefined))?.ok === true
    })
  } catch (cause) {
    await stop()
    throw new Error(`${name} did not start:\n${readFileSync(logPath, 'utf8').slice(-2_000)}`, { cause })
  }

  async function readUsage(): Promise<NodeJS.ResourceUsage> {
    const reply = once(child, 'message', { signal: AbortSignal.timeout(TIMEOUT_MS) })
    child.send('usage')
    return (await reply)[0]
  }
  return {
    url,
    cpuMicros: () => readUsage().then((usage) => usage.userCPUTime + usage.systemCPUTime),
    peakMemoryMiB: () => readUsage().then((usage) => usage.maxRSS / 1024),
    freeze: () => child.kill('SIGSTOP'),
    stop,
  }
}

export async function waitUntil(description: string, condition: () => Promise<boolean>): Promise<void> {
  const deadlineMs = performance.now() + TIMEOUT_MS
  while (!(await condition())) {
    if (performance.now() > deadlineMs) throw new Error(`timed out waiting until ${description}`)
    await sleep(POLL_MS)
  }
}

export async function findFreePort(): Promise<string> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  await once(server.close(), 'close')
  return String(port)
}

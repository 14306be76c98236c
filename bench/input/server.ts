import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ProcessCluster } from '../../test/support/cluster.ts'
import { readUsage } from '../../test/support/e2e/process-usage.ts'
import { eventually } from '../../test/support/eventually.ts'
import { freePorts } from '../../test/support/ports.ts'
import { PLAYER_KEY } from '../contention/quiz.ts'
import { startCaddy } from '../restart/caddy.ts'
import { cpuMicros } from '../saturation/linux.ts'

const RULES = join(import.meta.dirname, '../contention/clock-rules.ts')
const SETTINGS = {
  NODE_ENV: 'production',
  PLAYER_KEY,
  GUESTS: 'true',
  MATCH_QUEUES: { clock: { teams: 2, team_size: 1, rules: RULES } },
}
/** A server is idle if it runs for at most a twentieth of this time. */
const IDLE_WINDOW_MS = 200
/** Writing this to `clear_refs` makes Linux measure a process's peak memory from now on. */
const RESET_PEAK_MEMORY = '5'

/** Starts the built server of a checkout. Each measurement needs a new one, because a process rarely returns memory. */
export async function startServer(checkout: string, hasProxy = false) {
  await using stack = new AsyncDisposableStack()
  const cluster = stack.use(new ProcessCluster(SETTINGS, { entry: join(checkout, 'dist/cli/main.js') }))
  const port = await freePorts(2)
  const url = hasProxy ? `https://127.0.0.1:${port + 1}` : `http://127.0.0.1:${port}`
  const server = await cluster.addServer({
    PORT: String(port),
    PLAYER_URL: url,
    ...(hasProxy && { TRUST_PROXY: '1' }),
  })
  const pid = Number(server.child.pid)
  if (hasProxy)
    stack.adopt(await startCaddy(cluster.folder, url, port), (caddy) => void caddy.kill('SIGKILL'))

  /** Includes the time spent waiting for a core, so that a server on a busy machine does not seem idle. */
  function runnableMs(): number {
    const [runningNs, waitingNs] = readFileSync(`/proc/${pid}/schedstat`, 'utf8').split(' ')
    return (Number(runningNs) + Number(waitingNs)) / 1e6
  }

  async function waitUntilIdle(): Promise<void> {
    await eventually('the server is idle', async () => {
      const beforeMs = runnableMs()
      await sleep(IDLE_WINDOW_MS)
      return runnableMs() - beforeMs <= IDLE_WINDOW_MS / 20
    })
  }

  /** Returns a function that waits until the server is idle again, and reports what it has used in between. */
  async function startMeter() {
    await waitUntilIdle()
    writeFileSync(`/proc/${pid}/clear_refs`, RESET_PEAK_MEMORY)
    const before = { cpuMicros: cpuMicros(pid), peakMb: readUsage(server).peakMb }

    return async () => {
      await waitUntilIdle()
      return {
        cpuMs: (cpuMicros(pid) - before.cpuMicros) / 1_000,
        growthMb: readUsage(server).peakMb - before.peakMb,
      }
    }
  }

  return Object.assign(stack.move(), { url, serverUrl: server.url, startMeter })
}

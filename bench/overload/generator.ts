// The process that runs one job, and sends the result to its parent.
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import { openCpuClock } from '../cpu-clock.ts'
import { messageOf } from '../restart/deployment.ts'
import { installDevices } from '../restart/device.ts'
import { cpuMicros, pin } from '../saturation/linux.ts'
import { median, sum } from '../statistics.ts'
import { type Deployment, startDeployment } from './deployment.ts'
import type { Cause, Job, Result } from './job.ts'
import { joinMatches, type Players } from './players.ts'

/** A server is still compiling code and collecting garbage for this long after it is ready. */
const SETTLE_MS = 7_000
const IDLE_SECONDS = 5
/** How long the need for CPU time is measured. */
const CALM_MS = 10_000
/** Play is back to normal once it has stayed normal for this long. */
const STEADY_MS = 5_000
const RECOVERY_TIMEOUT_MS = 60_000
const POLL_MS = 100
const NANOS_PER_MS = 1e6

async function measure(job: Job): Promise<Result> {
  await using deployment = await startDeployment(job)
  if (job.cores) pin(process.pid, job.cores.generator)
  const idle = job.cause.kind === 'cpu-limit' ? await measureIdleShare(deployment) : Number.NaN
  const players = await joinMatches(job, deployment)
  await sleep(job.warmUpMs)

  const readCalmShares = startCpuMeter(deployment.limitedPids)
  // A slow loop does not depend on the need.
  if (job.cause.kind === 'cpu-limit') await sleep(CALM_MS)
  const neededShares = readCalmShares()
  const shares = allowedShares(job.cause, neededShares)
  const earlierWarnings = new Set(deployment.warnings())

  const { period, cpuShare, ...overloaded } = await watchOverload(job, deployment, players, shares)
  const recovery = await watchRecovery(deployment, players)
  const warnings = deployment.warnings().filter((line) => !earlierWarnings.has(line))
  return {
    ...(await players.finish(period)),
    ...overloaded,
    recoverySeconds: (recovery.normalSinceMs - period.endMs) / 1_000,
    cpuShares: {
      idle,
      before: sum(neededShares),
      during: cpuShare,
      after: recovery.cpuShare,
      limit: sum(shares),
    },
    warnings: warnings.map(messageOf),
  }
}

/** Takes the median second, because a single garbage collection can cost more than several idle seconds. */
async function measureIdleShare({ limitedPids }: Deployment): Promise<number> {
  await sleep(SETTLE_MS)
  using stack = new DisposableStack()
  const clocks = limitedPids.map((pid) => stack.use(openCpuClock(pid)))
  const readMs = () => sum(clocks.map((clock) => clock.readMs()))

  const shares: number[] = []
  while (shares.length < IDLE_SECONDS) {
    const startMs = readMs()
    await sleep(1_000)
    shares.push((readMs() - startMs) / 1_000)
  }
  return median(shares)
}

function allowedShares(cause: Cause, neededShares: readonly number[]): number[] {
  if (cause.kind !== 'cpu-limit') return neededShares.map(() => Number.NaN)
  const { need, overload } = cause
  return neededShares.map((share) => (need === undefined ? share : need / neededShares.length) / overload)
}

async function watchOverload(job: Job, deployment: Deployment, players: Players, shares: readonly number[]) {
  await using stack = new AsyncDisposableStack()
  stack.use(await deployment.overload(shares))

  const startMs = performance.now()
  const readShares = startCpuMeter(deployment.limitedPids)
  const readOwnShare = startCpuMeter([process.pid])
  const lag = monitorEventLoopDelay()
  lag.enable()
  players.resetCounts()

  await sleep(job.overloadMs)
  lag.disable()
  return {
    period: { startMs, endMs: performance.now() },
    cpuShare: sum(readShares()),
    trafficPerPlayer: players.trafficPerPlayer(),
    generator: {
      cpuShare: sum(readOwnShare()),
      p99LagMs: lag.percentile(99) / NANOS_PER_MS,
      maxLagMs: lag.max / NANOS_PER_MS,
    },
  }
}

/** Returns since when play has been normal, and the CPU time that it has needed since then. */
async function watchRecovery({ limitedPids }: Deployment, players: Players) {
  const deadlineMs = performance.now() + RECOVERY_TIMEOUT_MS
  while (performance.now() < deadlineMs) {
    const normalSinceMs = performance.now()
    const readShares = startCpuMeter(limitedPids)
    while (players.isPlayNormal()) {
      if (performance.now() - normalSinceMs >= STEADY_MS)
        return { normalSinceMs, cpuShare: sum(readShares()) }
      await sleep(POLL_MS)
    }
    await sleep(POLL_MS)
  }
  return { normalSinceMs: Infinity, cpuShare: Number.NaN }
}

/** Returns a function that reads the share of a core that each process has used since this call. */
function startCpuMeter(pids: readonly number[]): () => number[] {
  const startMs = performance.now()
  const starts = pids.map((pid) => ({ pid, micros: cpuMicros(pid) }))
  return () =>
    starts.map(({ pid, micros }) => (cpuMicros(pid) - micros) / (performance.now() - startMs) / 1_000)
}

process.on('disconnect', () => process.exit(1))
installDevices()
const result = await measure(JSON.parse(process.argv[2] ?? ''))
process.send?.(result, () => process.exit())

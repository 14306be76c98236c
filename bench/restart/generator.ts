// The process that runs one job, and sends the result to its parent.
import { setTimeout as sleep } from 'node:timers/promises'
import { cpuMicros, pin } from '../saturation/linux.ts'
import { mean } from '../statistics.ts'
import { joinBareServer } from './bare-players.ts'
import { type Deployment, messageOf, startDeployment } from './deployment.ts'
import { type Device, installDevices } from './device.ts'
import { type Job, RECOVERY_TIMEOUT_MS, type Result } from './job.ts'
import { joinMatches } from './players.ts'

const POLL_MS = 100

async function measure(job: Job): Promise<Result> {
  await using deployment = await startDeployment(job)
  if (job.cores) pin(process.pid, job.cores.generator)
  const players =
    job.scenario.setup === 'bare-ws'
      ? await joinBareServer(deployment.url, job.scenario.players)
      : await joinMatches(job, deployment)
  const { devices } = players

  await sleep(job.leadInMs / 2)
  const cpuShares = await measureCpuShares(deployment, job.leadInMs / 2)
  const earlierWarnings = new Set(deployment.warnings())
  const desert = await players.prepareDeserters()

  const faultAtMs = performance.now()
  const recovery = deployment.causeFault()
  desert()
  const startMs = await recovery
  for (const device of devices) device.resetTraffic()

  // A socket to a frozen server stays open.
  const backAtMs = ({ inMatchSinceMs }: Device) => (inMatchSinceMs > faultAtMs ? inMatchSinceMs : Infinity)
  const isEveryoneBack = () => devices.every((device) => backAtMs(device) < Infinity)
  const deadlineMs = startMs + RECOVERY_TIMEOUT_MS
  const { lagMs } = await pollUntil(deadlineMs, isEveryoneBack)
  await pollUntil(deadlineMs, () => players.hasResumed(startMs) && isEveryoneBack())

  deployment.liftCpuLimit()
  const warnings = deployment.warnings().filter((line) => !earlierWarnings.has(line))
  return {
    backSeconds: devices.map((device) => Math.round(backAtMs(device) - startMs) / 1_000),
    connectionsPerPlayer: mean(devices.map(({ traffic }) => traffic.connections)),
    downSeconds: (startMs - faultAtMs) / 1_000,
    warnings: warnings.map(messageOf),
    cpuShares,
    generatorLagMs: lagMs,
    play: await players.finish(startMs),
  }
}

async function measureCpuShares(deployment: Deployment, durationMs: number): Promise<Result['cpuShares']> {
  const before = {
    atMs: performance.now(),
    server: deployment.cpuMicros(),
    generator: cpuMicros(process.pid),
  }
  await sleep(durationMs)
  const elapsedMicros = 1_000 * (performance.now() - before.atMs)
  return {
    server: (deployment.cpuMicros() - before.server) / elapsedMicros,
    generator: (cpuMicros(process.pid) - before.generator) / elapsedMicros,
  }
}

/** Returns the longest delay of a poll. It does not throw at the deadline, because the result shows what is missing. */
async function pollUntil(deadlineMs: number, isDone: () => boolean): Promise<{ lagMs: number }> {
  let lagMs = 0
  while (!isDone() && performance.now() < deadlineMs) {
    const dueAtMs = performance.now() + POLL_MS
    await sleep(POLL_MS)
    lagMs = Math.max(lagMs, performance.now() - dueAtMs)
  }
  return { lagMs }
}

process.on('disconnect', () => process.exit(1))
installDevices()
const result = await measure(JSON.parse(process.argv[2] ?? ''))
process.send?.(result, () => process.exit())

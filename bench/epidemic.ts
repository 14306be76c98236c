import { spawnSync } from 'node:child_process'
import { cpus, loadavg } from 'node:os'
import { fileURLToPath } from 'node:url'
import { runEpidemic } from '../src/lab/simulator/epidemic/epidemic.ts'
import { median } from './statistics.ts'

/**
 * `npm run bench -- epidemic [rounds]` measures the CPU time and peak memory of the epidemic simulator. Each network
 * size runs in its own process, and CPU time includes compilation and garbage collection.
 */
const SIZES = [
  { nodes: 10_000, rounds: 25 },
  { nodes: 100_000, rounds: 15 },
  { nodes: 1_000_000, rounds: 5 },
]
/**
 * The limit on CPU time per message, as a multiple of the smallest network's.
 * Larger networks do not fit the CPU's cache.
 */
const MAX_COST_RATIO = 3
const MEMORY_TARGET_MB = 200
const LATENCY = { kind: 'uniform', fromMs: 1, toMs: 100 } as const
const DROP = 0.05
const FANOUT = 3
const KB_PER_MB = 1024
const US_PER_MS = 1000

interface Cost {
  readonly firstMs: number
  readonly medianMs: number
  readonly bestMs: number
  readonly messages: number
  readonly rounds: number
  readonly converged: boolean
  readonly memoryMb: number
}

function measure(nodes: number, rounds: number): Cost {
  const times: number[] = []
  const messages: number[] = []
  let virtualRounds = 0
  let converged = true
  for (let seed = 1; seed <= rounds; seed++) {
    const before = process.cpuUsage()
    const report = runEpidemic({
      seed,
      nodes,
      strategy: 'push',
      fanout: FANOUT,
      latency: LATENCY,
      drop: DROP,
    })
    const { user, system } = process.cpuUsage(before)
    times.push((user + system) / US_PER_MS)
    messages.push(report.totalMessages)
    virtualRounds += report.rounds ?? NaN
    converged &&= report.converged
  }
  return {
    firstMs: times[0] ?? NaN,
    medianMs: median(times),
    bestMs: Math.min(...times),
    messages: median(messages),
    rounds: virtualRounds / rounds,
    converged,
    memoryMb: process.resourceUsage().maxRSS / KB_PER_MB,
  }
}

function measureInChildProcess(nodes: number, rounds: number): Cost {
  const script = fileURLToPath(import.meta.url)
  const child = spawnSync(process.execPath, [script, 'one', String(nodes), String(rounds)], {
    encoding: 'utf8',
  })
  if (child.status !== 0) throw new Error(`measuring ${nodes} nodes failed: ${child.stderr}`)
  const cost: Cost = JSON.parse(child.stdout)
  return cost
}

function printTable(roundsOverride: number | undefined): void {
  console.log(
    `Epidemic simulator, push, fanout ${FANOUT}, latency 1-100 ms, ${DROP * 100} % loss, statistics on, one thread.`,
  )
  console.log(
    `${cpus()[0]?.model.trim()}, Node ${process.versions.node}; CPU time of the process, several seeds each; load average ${loadavg()[0]?.toFixed(1)}.\n`,
  )
  console.log(
    `Targets: every run converges, uses at most ${MEMORY_TARGET_MB} MB, ` +
      `and costs at most ${MAX_COST_RATIO} times as much per message as the first row.\n`,
  )
  console.log(
    '| Nodes | First run, ms | Median, ms | Best, ms | ns per message | Ratio | Messages | Rounds | Memory, MB | Targets |',
  )
  console.log('|---:|---:|---:|---:|---:|---:|---:|---:|---:|---|')

  let baselineNs: number | undefined
  for (const { nodes, rounds } of SIZES) {
    const cost = measureInChildProcess(nodes, roundsOverride ?? rounds)
    const perMessageNs = (cost.medianMs * 1e6) / cost.messages
    baselineNs ??= perMessageNs
    const ratio = perMessageNs / baselineNs
    const isMet = cost.converged && ratio <= MAX_COST_RATIO && cost.memoryMb <= MEMORY_TARGET_MB
    if (!isMet) process.exitCode = 1

    const row = [
      nodes,
      ...[cost.firstMs, cost.medianMs, cost.bestMs].map((ms) => ms.toFixed(1)),
      perMessageNs.toFixed(0),
      ratio.toFixed(2),
      cost.messages,
      cost.converged ? cost.rounds.toFixed(1) : 'not converged',
      cost.memoryMb.toFixed(0),
      isMet ? 'met' : '**missed**',
    ]
    console.log(`| ${row.join(' | ')} |`)
  }
}

const [mode, nodes, rounds] = process.argv.slice(2)
if (mode === 'one') console.log(JSON.stringify(measure(Number(nodes), Number(rounds))))
else printTable(mode === undefined ? undefined : Number(mode))

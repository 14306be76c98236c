// `npm run bench -- cluster [--quick]` measures how much faster than real time one core simulates an idle mesh. Each
// row runs in its own process and reports the median CPU time of several rounds.
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { presetConfig } from '../src/mesh/engine/config.ts'
import type { TimingPreset } from '../src/mesh/membership/timing.ts'
import { DEFAULT_CLUSTER } from '../src/lab/simulator/cluster/cluster-options.ts'
import { ClusterWorld, NO_DELAY } from '../src/lab/simulator/cluster/cluster-world.ts'
import { summarizeSpread } from '../src/lab/simulator/cluster/run/watches.ts'
import { Trace } from '../src/lab/simulator/world/trace.ts'

interface Row {
  readonly nodes: number
  readonly preset: TimingPreset
  /** Whether every frame is traced, as in `runCluster`. */
  readonly traced: boolean
  /** The limit on CPU time per frame, as a multiple of the first row's. */
  readonly maxRatio?: number
}

interface Measurement {
  readonly formSeconds: number
  readonly formedMs: number
  readonly speedup: number
  readonly framesPerSecondAndNode: number
  readonly microsecondsPerFrame: number
  readonly megabytes: number
}

const ROWS: readonly Row[] = [
  { nodes: 64, preset: 'local', traced: false },
  { nodes: 64, preset: 'local', traced: true, maxRatio: 2 },
  { nodes: 256, preset: 'lan', traced: true, maxRatio: 4 },
  { nodes: 1_000, preset: 'lan', traced: true, maxRatio: 8 },
]
const QUICK_NODES = 256
const JOB = '--job'
const ROUNDS = 5
const SETTLE_MS = 20_000
/** Every node is notified of every join, so the joins of a large mesh are spread out. */
const JOIN_GAP_MS = 20
/** The number of nodes times the virtual seconds in a round, so that larger meshes get shorter rounds. */
const NODE_SECONDS = 8_000
const LINKS = { ...NO_DELAY, fastestMs: 1, slowestMs: 20 }
const SEED = 1

const args = process.argv.slice(2)
const job = args[args.indexOf(JOB) + 1]
if (args.includes(JOB)) {
  const row = ROWS[Number(job)]
  if (!row) throw new Error(`unknown row: ${job}`)
  process.stdout.write(JSON.stringify(measure(row)))
} else {
  const rows = ROWS.filter(({ nodes }) => !args.includes('--quick') || nodes <= QUICK_NODES)
  printTable(rows)
}

function measure({ nodes, preset, traced }: Row): Measurement {
  const world = new ClusterWorld({ seed: SEED, nodes, config: presetConfig(preset), links: LINKS })
  if (traced) world.trace = new Trace(() => world.nowMs)
  const joinWithinMs = Math.max(DEFAULT_CLUSTER.joinWithinMs, JOIN_GAP_MS * nodes)
  const formSeconds = cpuSeconds(() => world.form(joinWithinMs, SETTLE_MS))
  const pending = world.nodes.filter(({ engine }) => engine.liveCount() !== nodes)
  if (pending.length > 0)
    throw new Error(`${pending.length} of ${nodes} nodes have an incomplete member list`)
  const formedMs = world.nowMs
  const seconds = NODE_SECONDS / nodes
  const before = world.frames()
  const rounds = Array.from({ length: ROUNDS }, () => cpuSeconds(() => world.play(seconds * 1_000)))
  const frames = (world.frames() - before) / ROUNDS
  const medianSeconds = summarizeSpread(rounds).p50
  return {
    formSeconds,
    formedMs,
    speedup: seconds / medianSeconds,
    framesPerSecondAndNode: frames / seconds / nodes,
    microsecondsPerFrame: (medianSeconds * 1e6) / frames,
    megabytes: process.memoryUsage().rss / 1e6,
  }
}

function cpuSeconds(work: () => void): number {
  const before = process.cpuUsage()
  work()
  const { user, system } = process.cpuUsage(before)
  return (user + system) / 1e6
}

function printTable(rows: readonly Row[]): void {
  console.log(
    '| Nodes | Preset | Trace | CPU seconds to form | Speedup | Frames/s per node | MB | µs per frame | Ratio | Target |',
  )
  console.log('|---|---|---|---|---|---|---|---|---|---|')

  let baseline: Measurement | undefined
  for (const row of rows) {
    const { nodes, preset, traced, maxRatio } = row
    const measured = runInChildProcess(ROWS.indexOf(row))
    baseline ??= measured
    const ratio = measured.microsecondsPerFrame / baseline.microsecondsPerFrame
    const isMet = maxRatio === undefined || ratio <= maxRatio
    if (!isMet) process.exitCode = 1

    const cells = [
      nodes,
      preset,
      traced ? 'yes' : 'no',
      `${measured.formSeconds.toFixed(1)} for ${(measured.formedMs / 1_000).toFixed(0)} s`,
      `${measured.speedup.toFixed(1)} times`,
      measured.framesPerSecondAndNode.toFixed(1),
      measured.megabytes.toFixed(0),
      measured.microsecondsPerFrame.toFixed(1),
      ratio.toFixed(2),
      maxRatio === undefined ? '' : `at most ${maxRatio}: ${isMet ? 'met' : '**missed**'}`,
    ]
    console.log(`| ${cells.join(' | ')} |`)
  }
}

function runInChildProcess(index: number): Measurement {
  const { status, stdout } = spawnSync(
    process.execPath,
    [fileURLToPath(import.meta.url), JOB, String(index)],
    {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'inherit'],
    },
  )
  if (status !== 0) throw new Error(`row ${index} failed with exit status ${status}`)
  return JSON.parse(stdout)
}

import { assert, errorMessage } from '../../../../base/errors.ts'
import { between, integerBelow, seededStream } from '../../../../base/rng.ts'
import type { NodeProgram } from '../../node/node-port.ts'
import { VirtualClock } from '../clock.ts'
import type { LoadKind } from '../load/load.ts'
import { type FinishedRun, evaluateRun } from '../report/evaluate-run.ts'
import { BenchRun, type NodeRunner, type RunEnd, RunError, type RunProgress } from './bench-run.ts'
import type { RunOptions } from './run-options.ts'

/** A run with more events than this is assumed to be in an infinite loop. */
const MAX_EVENTS = 100_000_000
const EVENTS_PER_PROGRESS = 10_000

/** Runs synchronously in virtual time. The same seed always produces the same run. Throws if a node crashes. */
export function runInProcess(
  options: RunOptions,
  kind: LoadKind,
  program: NodeProgram,
  onProgress?: (progress: RunProgress) => void,
): FinishedRun {
  const clock = new VirtualClock()
  const ends: RunEnd[] = []
  const logs = new Map<string, string[]>()
  const nodes = inProcessNodes(program, clock, options, logs)
  const run = new BenchRun(options, kind, clock, nodes, (end) => ends.push(end))
  run.start()
  for (let events = 0; !ends[0]; events++) {
    if (events > MAX_EVENTS)
      throw new RunError('the run exceeded its event limit; a node may be in an infinite loop')
    if (events % EVENTS_PER_PROGRESS === 0) onProgress?.(run.progress)
    assert(clock.step(), 'an unfinished run must have a pending event')
  }
  const end = ends[0]
  if (end instanceof RunError) throw end
  return { record: end, result: evaluateRun(end), logs }
}

/**
 * Node clocks start at a random time shortly after this date. Each run therefore begins at a different point in the
 * replication period.
 */
const EPOCH_MS = Date.UTC(2020, 0, 1)
const EPOCH_RANGE_MS = 10_000
const MAX_LOG_LINES = 1_000
const SHOWN_LOG_LINES = 32

/** Runs nodes as functions in this process. Each node has a separate random stream and its own clock skew. */
function inProcessNodes(
  program: NodeProgram,
  clock: VirtualClock,
  { seed, clockErrorMs }: RunOptions,
  logs: Map<string, string[]>,
): NodeRunner {
  const epochMs = EPOCH_MS + integerBelow(seededStream(seed, 'epoch'), EPOCH_RANGE_MS)
  let isStopped = false
  return {
    start: (id, port) => {
      const log: string[] = []
      logs.set(id, log)
      const guard = (act: () => void) => {
        if (isStopped) return
        try {
          act()
        } catch (error) {
          port.fail([`${id} crashed: ${errorMessage(error)}`, ...log.slice(-SHOWN_LOG_LINES)].join('\n'))
        }
      }
      const errorMs = clockErrorMs * between(seededStream(seed, `clock of ${id}`), -1, 1)
      const node = program({
        nowMs: () => epochMs + errorMs + clock.nowMs(),
        after: (ms, fire) => clock.after(ms, () => guard(fire)),
        random: seededStream(seed, `node ${id}`),
        send: (message) => port.send(message),
        log: (line) => {
          log.push(line)
          if (log.length > MAX_LOG_LINES) log.shift()
        },
      })
      return (message) => guard(() => node.receive(message))
    },
    stop: () => {
      isStopped = true
    },
  }
}

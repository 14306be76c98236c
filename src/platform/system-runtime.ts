import { randomBytes } from 'node:crypto'
import { uptime } from 'node:os'
import { v4 } from 'uuid'
import { InvariantError } from '../base/errors.ts'
import { type Logger, logUnexpected } from '../base/logger-port.ts'
import { Deadline, type Runtime, sleep } from '../base/runtime-port.ts'
import { type RandomStream, seededStream } from '../base/rng.ts'
import { SteadyClock } from '../base/steady-clock.ts'

/** Node's longest timer delay. A longer one would fire at once. */
const LONGEST_TIMER_MS = 2 ** 31 - 1

function arm(ms: number, fire: () => void): () => void {
  if (ms === 0) {
    const turn = setImmediate(fire)
    return () => clearImmediate(turn)
  }
  const timer = setTimeout(fire, Math.min(ms, LONGEST_TIMER_MS))
  return () => clearTimeout(timer)
}

interface SystemRuntimeOptions {
  /** Receives the errors of `reportError`. Without it they are rethrown, which suits commands and tests. */
  readonly log?: Logger
  readonly onClockJump?: (jumpMs: number) => void
}

/** The runtime of a real server: the machine's clocks, timers and entropy. */
export function systemRuntime({ log, onClockJump = () => {} }: SystemRuntimeOptions = {}): Runtime {
  const seed = randomBytes(6).readUIntBE(0, 6)
  const streams = new Map<string, RandomStream>()
  const monotonicNowMs = () => performance.now()
  const clock = new SteadyClock({ wallMs: () => Date.now(), elapsedMs: elapsedTime(), onJump: onClockJump })
  return {
    wallNowMs: () => clock.nowMs(),
    clockDoubtMs: () => clock.doubtMs(),
    monotonicNowMs,
    sleep: (ms, signal) => sleep(arm, ms, signal),
    deadline: (ms) => new Deadline(monotonicNowMs, ms, arm),
    random(name) {
      let stream = streams.get(name)
      if (!stream) {
        stream = seededStream(seed, name)
        streams.set(name, stream)
      }
      return stream
    },
    newId: relatedIds(),
    reportError(error) {
      if (!log || error instanceof InvariantError) throw error
      logUnexpected(log, error)
    },
  }
}

/** A shorter difference between the clocks is no sleep of the machine. */
const ASLEEP_MS = 1_000

/**
 * Elapsed time that includes sleep of the machine, during which the timers' clock stands still. `uptime` knows about sleep
 * but is slow, so it is read only when the wall clock has gone ahead of the timers' clock.
 */
function elapsedTime(): () => number {
  const startOffsetMs = uptime() * 1000 - performance.now()
  let aheadMs = Date.now() - performance.now()
  let asleepMs = 0
  return () => {
    const awakeMs = performance.now()
    const nowAheadMs = Date.now() - awakeMs
    if (nowAheadMs - aheadMs > ASLEEP_MS) {
      asleepMs = Math.max(asleepMs, Math.floor(uptime() * 1000 - awakeMs - startOffsetMs))
    }
    aheadMs = nowAheadMs
    return awakeMs + (asleepMs > ASLEEP_MS ? asleepMs : 0)
  }
}

const IDS_PER_PREFIX = 128
const PREFIX_LENGTH = 8

/**
 * Generates random UUIDs (version 4) in groups that share their first 32 random bits; the other 90 tell them apart. A store
 * that sorts its rows by id then changes a few pages for many new rows, instead of one page for each.
 */
export function relatedIds(): () => string {
  let prefix = ''
  let left = 0
  return () => {
    const id = v4()
    if (left === 0) {
      prefix = id.slice(0, PREFIX_LENGTH)
      left = IDS_PER_PREFIX
    }
    left -= 1
    return prefix + id.slice(PREFIX_LENGTH)
  }
}

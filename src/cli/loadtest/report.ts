import { createHistogram } from 'node:perf_hooks'
import { errorMessage } from '../../base/errors.ts'
import { RulesBugError } from '../../testing/rules-bug.ts'
import { formatTable } from '../table.ts'
import { printable } from '../terminal.ts'

/** If the generator sends moves this late, it also reads the responses late. */
const MAX_SEND_DELAY_MS = 50
/** Players who wait for a match cause little load, so they must not count toward the capacity. */
const MIN_PLAYING_SHARE = 0.75

type Measurement = ReturnType<Statistics['endStep']>
export type Step = Measurement & { readonly bottleneck: string | undefined; readonly interrupted: boolean }
export type Report = ReturnType<Statistics['toReport']>

class Durations {
  readonly #histogram = createHistogram()

  get count(): number {
    return this.#histogram.count
  }

  get percentiles() {
    const at = (percent: number) => this.#histogram.percentile(percent)
    return { p50: at(50), p90: at(90), p99: at(99), max: at(100) }
  }

  recordSince(startMs: number): void {
    this.#histogram.record(Math.max(1, Math.round(performance.now() - startMs)))
  }
}

export class Statistics {
  readonly moves = { acknowledged: 0, checked: 0, lost: 0 }
  readonly failures = new Set<string>()
  readonly timeToMatch = new Durations()
  latency = new Durations()
  sendDelay = new Durations()
  readonly #errors: Record<string, { count: number; example: string }> = {}
  readonly #onSetupError: (error: unknown) => void
  #longestWaitMs = 0
  #stepStart = { atMs: performance.now(), cpu: process.cpuUsage() }

  constructor(onSetupError: (error: unknown) => void) {
    this.#onSetupError = onSetupError
  }

  get summary(): string {
    const errors = Object.values(this.#errors).reduce((sum, { count }) => sum + count, 0)
    return `${this.moves.acknowledged} moves, p99 ${this.latency.percentiles.p99} ms, ${errors} errors`
  }

  recordInterruption(sinceMs: number): void {
    this.#longestWaitMs = Math.max(this.#longestWaitMs, Math.round(performance.now() - sinceMs))
  }

  recordError(error: unknown): void {
    const { code = 'exception' } = Object(error)
    const entry = (this.#errors[code] ??= { count: 0, example: describeError(error) })
    entry.count += 1
    if (code === 'rules_failed') this.failures.add('the rules failed')
    if (this.timeToMatch.count === 0 || error instanceof RulesBugError) this.#onSetupError(error)
  }

  startStep(): void {
    this.latency = new Durations()
    this.sendDelay = new Durations()
    this.#stepStart = { atMs: performance.now(), cpu: process.cpuUsage() }
  }

  endStep(players: readonly { isPlaying: boolean; moveDueAtMs: number; offlineSinceMs: number }[]) {
    const accepted = this.latency.count
    // Include pending moves, or a frozen server would seem fast.
    for (const { moveDueAtMs, offlineSinceMs } of players) {
      if (moveDueAtMs < Infinity) this.latency.recordSince(moveDueAtMs)
      this.recordInterruption(Math.min(moveDueAtMs, offlineSinceMs))
    }

    const elapsedMs = performance.now() - this.#stepStart.atMs
    const { user, system } = process.cpuUsage(this.#stepStart.cpu)
    return {
      players: players.length,
      players_in_matches: players.filter(({ isPlaying }) => isPlaying).length,
      moves_per_second: Math.ceil((1_000 * accepted) / elapsedMs),
      move_latency_ms: this.latency.percentiles,
      generator_delay_ms: this.sendDelay.percentiles,
      generator_cpu_percent: Math.round((user + system) / 10 / elapsedMs),
    }
  }

  toReport(steps: readonly Step[], isSearch: boolean, joinFailure: string | undefined) {
    const lastPassed = steps.findLast(({ bottleneck, interrupted }) => !bottleneck && !interrupted)
    return {
      steps,
      capacity: isSearch ? (lastPassed?.players ?? 0) : undefined,
      bottleneck: joinFailure ?? steps.at(-1)?.bottleneck,
      time_to_match_ms: this.timeToMatch.percentiles,
      longest_interruption_ms: this.#longestWaitMs,
      errors: this.#errors,
      moves: this.moves,
      failures: [...this.failures],
    }
  }
}

export function findBottleneck(step: Measurement, slowMs: number): string | undefined {
  const { players, players_in_matches: playing, move_latency_ms: latency, generator_delay_ms: delay } = step
  if (latency.p99 > slowMs && delay.p99 > Math.max(MAX_SEND_DELAY_MS, latency.p99 / 4))
    return `The load generator sent moves up to ${delay.max} ms late. Run several generators on other machines.`
  if (latency.p99 > slowMs) return `More than 1% of the moves took over ${slowMs} ms.`
  if (playing < MIN_PLAYING_SHARE * players) return `Only ${playing} of ${players} players were playing.`
  return step.moves_per_second === 0 ? 'No player made a move.' : undefined
}

export function describeError(error: unknown): string {
  if (Object(error).code !== 'unauthorized') return errorMessage(error)
  return `${errorMessage(error).replace(/\.$/, '')}. Set PLAYER_KEY and PLAYER_AUDIENCE to the servers' values, or pass --tokens.`
}

export function formatReport({ steps, capacity, bottleneck, errors, moves, ...times }: Report): string {
  const rows = steps.map((step) => [
    String(step.players),
    String(step.moves_per_second),
    ...Object.values(step.move_latency_ms).map((ms) => `${ms} ms`),
    `${step.generator_cpu_percent}%`,
  ])
  const { p50, p99 } = times.time_to_match_ms
  return [
    `${formatTable(['PLAYERS', 'MOVES/S', 'MOVE P50', 'P90', 'P99', 'MAX', 'GENERATOR CPU'], rows)}\n`,
    ...(capacity ? [`Capacity: at least ${capacity} players`] : []),
    ...(capacity === 0 ? ['Capacity: not found. Try a smaller number with --players.'] : []),
    ...(bottleneck ? [`Bottleneck: ${bottleneck}`] : []),
    `Time to a match: p50 ${p50} ms, p99 ${p99} ms`,
    `Longest interruption: ${times.longest_interruption_ms} ms`,
    `Errors:${Object.keys(errors).length > 0 ? '' : ' none'}`,
    ...Object.entries(errors).map(
      ([code, { count, example }]) => `  ${code} (${count}): ${printable(example)}`,
    ),
    `Moves: ${moves.acknowledged} acknowledged, ${moves.checked} checked, ${moves.lost} lost`,
  ].join('\n')
}

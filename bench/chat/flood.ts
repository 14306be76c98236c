import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { Worker } from 'node:worker_threads'
import { atLeast, atMost, type Check, report } from '../load/scenario.ts'
import { startArena, waitUntil } from '../load/timed-play/arena.ts'
import { hasResumed, summarize, waitsMs } from '../load/timed-play/experience.ts'
import type { TimedMatch } from '../load/timed-play/duel.ts'
import { median, sum } from '../statistics.ts'
import type { FloodResult } from './flood-worker.ts'

const MATCHES = 100

/** The same matches warm up for half of `seconds`, and then play for `seconds` without the flood and with it. */
export async function* measureFlood(directory: string, seconds: number): AsyncGenerator<Check> {
  await using arena = await startArena(directory, { hasChat: true })
  await using worker = new Worker(new URL('flood-worker.ts', import.meta.url), { workerData: arena.urls })
  await once(worker, 'message')
  const duels = await arena.addDuels(MATCHES)
  await sleep(seconds * 500)

  const countLostTurns = () =>
    duels
      .flatMap(({ sessions: [{ match }] }) => (match as TimedMatch).state?.turns ?? [])
      .filter(({ isLost }) => isLost).length

  async function* observe<T>(name: string, work: () => Promise<T>): AsyncGenerator<Check, T> {
    const [lostBefore, cpuBefore, startMs] = [
      countLostTurns(),
      await arena.readCpuMicros(),
      performance.now(),
    ]
    const result = await work()
    const endMs = performance.now()
    const cpuMs = ((await arena.readCpuMicros()) - cpuBefore) / 1_000
    // A turn that is still open could yet be lost.
    const countStuck = () => duels.filter((duel) => !hasResumed(duel, endMs)).length
    await waitUntil(() => countStuck() === 0)
    const waits = duels.flatMap((duel) => waitsMs(duel, startMs, endMs))

    yield report(`${name}: moves`, waits.length)
    yield atMost(`${name}: lost turns`, countLostTurns() - lostBefore, 0)
    yield atMost(`${name}: matches that stopped`, countStuck(), 0)
    yield report(`${name}: median wait`, median(waits), ' ms')
    yield report(`${name}: longest wait`, Math.max(...waits), ' ms')
    yield report(`${name}: the servers' share of a core`, (100 * cpuMs) / (endMs - startMs), '%')
    return result
  }

  yield* observe('Without the flood', () => sleep(seconds * 1_000))
  const { outcomes, received } = yield* observe('With the flood', async (): Promise<FloodResult> => {
    worker.postMessage(seconds, [])
    return (await once(worker, 'message'))[0]
  })
  console.error(`  the flood's responses: ${JSON.stringify(outcomes)}`)

  yield report("The flood's requests per second", sum(Object.values(outcomes)) / seconds)
  yield report("The flood's accepted messages per second", (outcomes[204] ?? 0) / seconds)
  yield atLeast('Messages that the guests received per second', received / seconds, 1)
  yield atMost('Errors shown in the other matches', summarize(await arena.finish()).errors.length, 0)
}

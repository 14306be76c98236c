import { availableParallelism } from 'node:os'
import type { TaskRequest } from 'gamemesh'
import PQueue from 'p-queue'
import { Piscina } from 'piscina'
import type { Answer, Task } from '../shared/computer.ts'
import { DAILY_QUEUES } from '../shared/time-controls.ts'

/** Live games leave one core free for the players' moves. Each thread needs about 100 MB. */
export const THREADS = Math.min(4, Math.max(1, availableParallelism() - 1))
/**
 * Gamemesh drops an answer that takes more than 30 seconds. In a long queue, every search would start just before
 * that limit and be wasted. A task that has waited this long fails instead, and Gamemesh runs it again later.
 */
const MAX_WAIT_MS = 20_000

const live = createPool({ minThreads: 1, maxThreads: THREADS })
/**
 * Daily games have their own thread, so neither kind of game waits for the other. On Linux, it has a lower priority.
 */
const daily = createPool({
  minThreads: 0,
  maxThreads: 1,
  niceIncrement: process.platform === 'linux' ? 5 : 0,
})

function createPool(options: { minThreads: number; maxThreads: number; niceIncrement?: number }) {
  const filename = new URL('./search.ts', import.meta.url).href
  return {
    workers: new Piscina<Task, Answer>({ filename, idleTimeout: 60_000, ...options }),
    searches: new PQueue({ concurrency: options.maxThreads }),
  }
}

export function onTask({
  queue,
  task,
  signal,
}: Pick<TaskRequest<Task>, 'queue' | 'task' | 'signal'>): Promise<Answer> {
  const { workers, searches } = DAILY_QUEUES.has(queue) ? daily : live
  const startByMs = Date.now() + MAX_WAIT_MS

  const search = () => {
    signal.throwIfAborted()
    if (Date.now() > startByMs) throw new Error('Too many games are waiting for the computer.')

    // Piscina does not get the signal, because it would terminate the thread to abort a search.
    return workers.run(task)
  }

  // The oldest turn goes first, so a task that runs again keeps its place ahead of a flood of new games.
  return searches.add(search, { priority: -task.turnStartedAtMs })
}

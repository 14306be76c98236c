import { availableParallelism } from 'node:os'
import type { TaskRequest } from 'gamemesh'
import PQueue from 'p-queue'
import { Piscina } from 'piscina'
import type { Answer, Task } from '../shared/computer.ts'

/** One core stays free for the players' moves. Each thread needs about 100 MB. */
export const THREADS = Math.min(4, Math.max(1, availableParallelism() - 1))
/**
 * Gamemesh drops an answer that takes more than 30 seconds. In a long queue, every search would start just before
 * that limit and be wasted. A task that has waited this long fails instead, and Gamemesh runs it again later.
 */
const MAX_WAIT_MS = 20_000

const workers = new Piscina<Task, Answer>({
  filename: new URL('./search.ts', import.meta.url).href,
  minThreads: 1,
  maxThreads: THREADS,
  idleTimeout: 60_000,
})
const queue = new PQueue({ concurrency: THREADS })

export function onTask({ task, signal }: Pick<TaskRequest<Task>, 'task' | 'signal'>): Promise<Answer> {
  const startByMs = Date.now() + MAX_WAIT_MS

  const search = () => {
    signal.throwIfAborted()
    if (Date.now() > startByMs) throw new Error('Too many games are waiting for the computer.')

    // Piscina does not get the signal, because it would terminate the thread to abort a search.
    return workers.run(task)
  }

  // The oldest turn goes first, so a task that runs again keeps its place ahead of a flood of new games.
  return queue.add(search, { priority: -task.turnStartedAtMs })
}

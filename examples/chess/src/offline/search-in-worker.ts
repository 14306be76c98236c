import type { Answer, Task } from '../../shared/computer.ts'
// `inline` puts the worker's code into this chunk, so that starting a worker needs no network.
// oxlint-disable-next-line import/default -- Vite generates this export
import SearchWorker from './worker.ts?worker&inline'

/** Each search has its own worker, because terminating the worker is the only way to interrupt the engine. */
export function searchInWorker(task: Task, signal: AbortSignal): Promise<Answer> {
  signal.throwIfAborted()
  const worker = new SearchWorker()

  return new Promise<Answer>((resolve, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason))
    worker.addEventListener('message', ({ data }) => resolve(data))
    worker.addEventListener('error', ({ message }) =>
      reject(new Error(message ?? 'The worker did not start.')),
    )
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- only a window takes an origin
    worker.postMessage(task)
  }).finally(() => worker.terminate())
}

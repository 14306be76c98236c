import { type Deadline, within } from '#src/base/runtime-port.ts'
import type { createCluster } from '#support/backend/match-cluster.ts'

type Intercept = (send: () => Promise<boolean>) => Promise<boolean>

/**
 * Delays and counts the cluster's statements. As in a real store, a statement runs even if its caller stops waiting.
 */
export function slowStore({ faults, memory, runtime }: ReturnType<typeof createCluster>, latencyMs: number) {
  const store = { writes: 0, mostInFlight: 0, nextWrite: undefined as Intercept | undefined }
  let inFlight = 0

  function run<T>(deadline: Deadline, statement: () => Promise<T>): Promise<T> {
    store.mostInFlight = Math.max(store.mostInFlight, ++inFlight)
    const result = runtime.sleep(latencyMs).then(statement)
    return within(
      deadline,
      'a statement',
      result.finally(() => inFlight--),
    )
  }

  faults.store.read = (...args) => run(args[3], () => memory.read(...args))
  faults.store.compareAndSet = (...args) => {
    const { nextWrite = (send) => send() } = store
    store.nextWrite = undefined
    store.writes += 1
    return run(args[4], () => nextWrite(() => memory.compareAndSet(...args)))
  }
  return store
}

export function codesOf(requests: readonly Promise<unknown>[]): Promise<string[]> {
  return Promise.all(
    requests.map((request) =>
      request.then(
        () => 'ok',
        (error: unknown) => Object(error).code,
      ),
    ),
  )
}

export function times<T>(length: number, create: (index: number) => T): T[] {
  return Array.from({ length }, (_, index) => create(index))
}

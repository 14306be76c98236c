import { errorMessage } from '../base/errors.ts'
import type { Logger } from '../base/logger-port.ts'
import type { Deadline, Runtime } from '../base/runtime-port.ts'
import type { Readiness } from './api/deps.ts'
import type { SessionStore } from './sessions/ports.ts'

/** A check whose caller leaves sooner says nothing about the store. Probes of Kubernetes wait for at least a second. */
const LEAST_PATIENCE_MS = 500

interface ReadinessDeps {
  readonly store: Pick<SessionStore, 'check'>
  readonly isStopping: () => boolean
  readonly runtime: Runtime
  readonly log: Logger
}

/**
 * Ready: the store can serve a request now, and the server was not asked to stop. A main server also needs to know the
 * regions, else it would run their sessions itself. Each change is logged once with its reason. The answer does not have the
 * reason, because it is public and the reason names hosts.
 */
export function readiness(
  { store, isStopping, runtime, log }: ReadinessDeps,
  isLooking: () => boolean,
): Readiness {
  let lastFailure: string | undefined
  const checkStore = async (deadline: Deadline) => {
    try {
      await store.check(deadline)
      return undefined
    } catch (error) {
      return errorMessage(error)
    }
  }
  const logChange = (failure: string | undefined) => {
    if (failure !== undefined && lastFailure === undefined)
      log.warn('not ready: the store', { error: failure })
    if (failure === undefined && lastFailure !== undefined) log.info('ready again: the store')
    lastFailure = failure
  }
  return {
    async check(deadline) {
      const beganMs = runtime.monotonicNowMs()
      const failure = await checkStore(deadline)
      const isGivenUpEarly = deadline.expired && runtime.monotonicNowMs() - beganMs < LEAST_PATIENCE_MS
      if (!isGivenUpEarly) logChange(failure)
      return {
        server: isStopping() ? 'is stopping' : isLooking() ? 'looks for the other servers' : 'ok',
        store: failure === undefined ? 'ok' : 'does not answer',
      }
    },
  }
}

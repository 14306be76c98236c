import { errorMessage } from '../../base/errors.ts'
import { type Deadline, withDeadline, within } from '../../base/runtime-port.ts'
import type { Readiness } from '../api/ports.ts'
import type { ServerDiscovery } from '../regions/discovery/server-discovery.ts'
import { HEALTH_PROBLEMS } from '../regions/health/health-problems.ts'
import type { LimitedDeps } from './limited-stores.ts'

/**
 * If the caller cancels a readiness probe within this time, the failure is not logged, because the store had too little
 * time to respond. Kubernetes probes wait at least one second.
 */
const MIN_CHECK_DURATION_MS = 500

/**
 * A server is ready if it is healthy, its store can take writes, it renews its lease, and it is not shutting down.
 * A main server must also finish discovering the regional servers.
 * Until then, it would host new sessions itself instead of forwarding them.
 *
 * The health rule needs a reliable peer.
 * The other checks cover a server without one, such as a single server with a full disk.
 * The public response omits store errors, because they can contain hostnames. The errors are logged once per outage.
 */
export function readiness(
  { config, store, health, isStopping, runtime, log }: LimitedDeps,
  discovery: Pick<ServerDiscovery, 'isDiscovering' | 'canRenewLease'>,
): Readiness {
  let lastFailure: string | undefined
  let pending: Promise<void> | undefined
  const checkStore = async (deadline: Deadline) => {
    // Concurrent probes share one check. Anyone can send probes, and checks bypass the store's limit.
    pending ??= withDeadline(runtime, deadline.remainingMs(), (shared) => store.check(shared)).finally(
      () => (pending = undefined),
    )
    try {
      await within(deadline, 'checking the store', pending)
      return undefined
    } catch (error) {
      return errorMessage(error)
    }
  }
  const logChange = (failure: string | undefined) => {
    if (failure !== undefined && lastFailure === undefined)
      log.warn('not ready: the store is unavailable', { error: failure })
    // A warning too, so that a log that shows the outage also shows its end.
    if (failure === undefined && lastFailure !== undefined) log.warn('ready again: the store has recovered')
    lastFailure = failure
  }
  const serverState = () => {
    if (isStopping()) return 'shutting down'
    if (health.problem) return `unhealthy: ${HEALTH_PROBLEMS[health.problem].description}`
    if (!discovery.canRenewLease) return 'cannot renew its lease'
    return config.role === 'main' && discovery.isDiscovering ? 'discovering other servers' : 'ok'
  }
  return {
    async check(deadline) {
      const startedAtMs = runtime.monotonicNowMs()
      const failure = await checkStore(deadline)
      const wasCanceledEarly =
        deadline.expired && runtime.monotonicNowMs() - startedAtMs < MIN_CHECK_DURATION_MS
      if (!wasCanceledEarly) logChange(failure)
      return {
        server: serverState(),
        store: failure === undefined ? 'ok' : 'not responding',
      }
    },
  }
}

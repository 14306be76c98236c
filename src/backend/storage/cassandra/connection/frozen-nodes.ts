import { createRequire } from 'node:module'
import type { Socket } from 'node:net'
import type cassandra from 'cassandra-driver'
import { runGuarded, type Runtime } from '../../../../base/runtime-port.ts'

const { options: HEARTBEAT }: { options: unknown } = createRequire(import.meta.url)(
  'cassandra-driver/lib/requests.js',
)
/** Many times the round trip to any site. */
const PROBE_TIMEOUT_MS = 2_000

/** Internal driver APIs that the driver's type definitions omit. */
interface HostInternals {
  /** The driver calls this method whenever a statement times out. */
  checkHealth(connection: ConnectionInternals): void
  removeFromPool(connection: ConnectionInternals): void
}

interface ConnectionInternals {
  readonly netClient: Socket
  sendStream(request: unknown, options: null, onResponse: () => void): void
}

/**
 * Replaces the driver's reaction to timeouts. The driver closes a connection once 64 of its statements have timed out,
 * and marks a node without connections as down. Under overload, that takes a node that is merely slow out of service.
 *
 * Instead, a timeout triggers a heartbeat, and the connection is closed only if nothing at all arrives on it afterward.
 */
export function closeOnlySilentConnections(host: cassandra.Host, runtime: Runtime): void {
  const internals = host as cassandra.Host & HostInternals
  const probed = new Set<ConnectionInternals>()
  const probe = async (connection: ConnectionInternals) => {
    const { bytesRead } = connection.netClient
    probed.add(connection)
    connection.sendStream(HEARTBEAT, null, () => {})
    await runtime.sleep(PROBE_TIMEOUT_MS)
    probed.delete(connection)
    if (connection.netClient.bytesRead === bytesRead) internals.removeFromPool(connection)
  }
  internals.checkHealth = (connection) => {
    if (!probed.has(connection)) runGuarded(runtime, () => probe(connection))
  }
}

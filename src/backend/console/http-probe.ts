import { OperatingError } from '../../base/errors.ts'
import { type Runtime, withDeadline } from '../../base/runtime-port.ts'
import type { RegionClient } from '../regions/ports.ts'

const TIMEOUT_MS = 2_000

/**
 * Returns whether an HTTP server responds at `baseUrl`. Any status counts, because a third-party server only has to
 * implement `POST /game/start`.
 */
export async function probeHttp(client: RegionClient, runtime: Runtime, baseUrl: string): Promise<boolean> {
  try {
    await withDeadline(runtime, TIMEOUT_MS, ({ signal }) =>
      client.send({ method: 'HEAD', url: `${baseUrl}/health`, headers: {}, signal, maxResponseBytes: 0 }),
    )
    return true
  } catch (error) {
    if (error instanceof OperatingError) return false
    throw error
  }
}

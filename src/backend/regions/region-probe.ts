import { type Runtime, withDeadline } from '../../base/runtime-port.ts'
import type { RegionClient } from './ports.ts'
import type { RegionInstance } from './region.ts'

/** Enough for a new TLS connection across a round trip of 300 ms. */
const PROBE_TIMEOUT_MS = 1_000
const RESULT_TTL_MS = 2_000
const MAX_RESPONSE_BYTES = 16 * 1024

interface RegionProbeDeps {
  readonly servers: { list(): readonly RegionInstance[] }
  readonly client: Pick<RegionClient, 'send'>
  readonly runtime: Runtime
}

interface Probe {
  readonly isSilent: Promise<boolean>
  expiresAtMs: number
}

/**
 * Checks a player's report that a region is unreachable, which is seconds faster than waiting for the mesh. All
 * reports about a region share one probe, so players cannot use them to flood it.
 */
export class RegionProbe {
  readonly #deps: RegionProbeDeps
  readonly #probes = new Map<string, Probe>()

  constructor(deps: RegionProbeDeps) {
    this.#deps = deps
  }

  /** Resolves with true if the region has authenticated servers and none of them responds. Never rejects. */
  async isSilent(region: string): Promise<boolean> {
    const { servers, runtime } = this.#deps
    const recent = this.#probes.get(region)
    if (recent && runtime.monotonicNowMs() < recent.expiresAtMs) return recent.isSilent
    const targets = servers.list().filter((server) => server.region === region && server.isProven)
    if (targets.length === 0) return false
    const isSilent = Promise.any(targets.map((server) => this.#checkHealth(server))).then(
      () => false,
      () => true,
    )
    const probe = { isSilent, expiresAtMs: Infinity }
    this.#probes.set(region, probe)
    await isSilent
    probe.expiresAtMs = runtime.monotonicNowMs() + RESULT_TTL_MS
    return isSilent
  }

  async #checkHealth({ baseUrl }: RegionInstance): Promise<void> {
    const { client, runtime } = this.#deps
    const url = `${baseUrl}/health`
    const { status } = await withDeadline(runtime, PROBE_TIMEOUT_MS, ({ signal }) =>
      client.send({ method: 'GET', url, headers: {}, signal, maxResponseBytes: MAX_RESPONSE_BYTES }),
    )
    // A proxy in front of a dead server responds with 502 or 503.
    if (status >= 500) throw new Error(`${url} responded with ${status}`)
  }
}

import type { Runtime } from '../../../base/runtime-port.ts'
import type { Mesh } from '../discovery/mesh-port.ts'

const RESULT_TTL_MS = 2_000

interface RegionProbeDeps {
  readonly mesh: Pick<Mesh, 'members' | 'ping'>
  readonly runtime: Runtime
}

interface Probe {
  readonly isSilent: Promise<boolean>
  expiresAtMs: number
}

/**
 * Pings a region after a player reports that it is unreachable. The ping detects a failure several seconds before the
 * mesh's failure detector does. All reports about a region share one probe, so players cannot flood the region by
 * sending reports.
 */
export class RegionProbe {
  readonly #deps: RegionProbeDeps
  readonly #probes = new Map<string, Probe>()

  constructor(deps: RegionProbeDeps) {
    this.#deps = deps
  }

  /** Resolves with true if the region has servers in the mesh and none of them responds. Never rejects. */
  async isSilent(region: string): Promise<boolean> {
    const { mesh, runtime } = this.#deps
    const recent = this.#probes.get(region)
    if (recent && runtime.monotonicNowMs() < recent.expiresAtMs) return recent.isSilent
    const members = mesh
      .members()
      .filter(({ descriptor, status }) => descriptor?.region === region && status !== 'left')
    if (members.length === 0) return false
    const isSilent = mesh.ping(members.map(({ name }) => name)).then(
      (hasResponded) => !hasResponded,
      () => false,
    )
    const probe = { isSilent, expiresAtMs: Infinity }
    this.#probes.set(region, probe)
    await isSilent
    probe.expiresAtMs = runtime.monotonicNowMs() + RESULT_TTL_MS
    return isSilent
  }
}

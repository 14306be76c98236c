import { LEASE_MS, MAX_REGISTERED_PLAYERS, type RegistrationsDeps } from './registrations.ts'
import type { Role } from './score-events.ts'

/**
 * A server can register `MAX_REGISTERED_PLAYERS` as a writer and as many as a watcher, so the average home holds up to
 * twice that number. The factor of 3 leaves room for an uneven ring.
 */
const MAX_REGISTRATIONS = 3 * MAX_REGISTERED_PLAYERS

type PlayerDirectoryDeps = Omit<RegistrationsDeps, 'homeOf'>
/** Maps each player ID to the registered servers, and each server to the time at which its registration expires. */
type Leases = Map<string, Map<string, number>>

/** Holds the registrations for the players whose home is this server, and sends each writer the list of watchers. */
export class PlayerDirectory {
  readonly #deps: PlayerDirectoryDeps
  readonly #leases: Record<Role, Leases> = { writer: new Map(), watcher: new Map() }
  #size = 0

  constructor(deps: PlayerDirectoryDeps) {
    this.#deps = deps
  }

  register(role: Role, id: string, server: string): void {
    const servers = this.#leases[role].get(id) ?? new Map<string, number>()
    const isNew = !servers.has(server)
    if (isNew && this.#size >= MAX_REGISTRATIONS) return this.#deps.metrics.changeEventDropped('score_route')

    if (isNew) this.#size += 1
    servers.set(server, this.#deps.runtime.monotonicNowMs() + LEASE_MS)
    this.#leases[role].set(id, servers)

    if (role === 'watcher' && isNew) this.#sendRoute(id, this.#list('writer', id))
    if (role === 'writer' && this.#leases.watcher.has(id)) this.#sendRoute(id, [server])
  }

  unregister(role: Role, id: string, server: string): void {
    const servers = this.#leases[role].get(id)
    if (!servers?.delete(server)) return

    this.#size -= 1
    if (servers.size === 0) this.#leases[role].delete(id)
    if (role === 'watcher') this.#sendRoute(id, this.#list('writer', id))
  }

  sweep(): void {
    const nowMs = this.#deps.runtime.monotonicNowMs()
    for (const role of ['writer', 'watcher'] as const)
      for (const [id, servers] of this.#leases[role])
        for (const [server, expiresAtMs] of servers)
          if (expiresAtMs <= nowMs) this.unregister(role, id, server)
  }

  #sendRoute(id: string, writers: readonly string[]): void {
    this.#deps.send(writers, { type: 'route', id, watchers: this.#list('watcher', id) })
  }

  #list(role: Role, id: string): string[] {
    return [...(this.#leases[role].get(id)?.keys() ?? [])]
  }
}

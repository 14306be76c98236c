import { between } from '../../base/rng.ts'
import { isLive } from '../membership/member-table.ts'
import type { JoinRejection } from '../wire/messages.ts'
import type { EngineDeps } from './deps.ts'

/** Randomizes each interval, so that the members of a mesh do not all contact a restarted seed at the same time. */
const JITTER_RATIO = 0.25

interface Route {
  /** The address that the node behind the route advertises. It can differ from the route, which may be a DNS name. */
  advertised: string
  /** Why the route last rejected this node, unless it has accepted this node since. */
  rejection?: JoinRejection
}

/**
 * The seed addresses that this node stays joined to.
 *
 * Suppose that B joined through the seed A, and A has no route of its own. A stops cleanly and starts again with an
 * empty member list. B does not ping A, because A has left, so the two would never meet again. B therefore sends a join
 * to each route that is not a live member, once per healing interval. That also works after B has forgotten A.
 *
 * Any process can start at A's address, including one that has B's name by mistake. A rejected retry therefore says
 * nothing about B's place in its own mesh, and B only reports it.
 */
export class Routes {
  readonly #deps: EngineDeps
  #routes = new Map<string, Route>()
  #nextMs = Number.POSITIVE_INFINITY

  constructor(deps: EngineDeps) {
    this.#deps = deps
  }

  get nextMs(): number {
    return this.#nextMs
  }

  has(address: string): boolean {
    return this.#routes.has(address)
  }

  set(addresses: readonly string[], nowMs: number): void {
    this.#routes = new Map(
      addresses.map((address) => [address, this.#routes.get(address) ?? { advertised: address }]),
    )
    // Keep an earlier deadline, so that frequent calls cannot postpone the retries.
    this.#nextMs = Math.min(this.#nextMs, nowMs + this.#drawIntervalMs())
  }

  /** Returns the routes to retry now. */
  takeDue(nowMs: number): string[] {
    if (nowMs < this.#nextMs) return []
    this.#nextMs = nowMs + this.#drawIntervalMs()
    return [...this.#routes].filter(([, route]) => !this.#isLiveMember(route)).map(([address]) => address)
  }

  recordAccepted(address: string, advertised: string): void {
    if (this.#routes.has(address)) this.#routes.set(address, { advertised })
  }

  /** Skips a repeated rejection, because a route is retried forever and would flood the log. */
  reportRejected(address: string, code: JoinRejection, detail: string): void {
    const route = this.#routes.get(address)
    if (!route || route.rejection === code) return
    route.rejection = code
    this.#deps.outbox.event({ kind: 'route-rejected', address, code, detail })
  }

  #isLiveMember({ advertised }: Route): boolean {
    const member = this.#deps.table.byAddress(advertised)
    return member !== undefined && isLive(member.row.status)
  }

  #drawIntervalMs(): number {
    const { config, random } = this.#deps
    return config.timing.healIntervalMs * between(random, 1 - JITTER_RATIO, 1 + JITTER_RATIO)
  }
}

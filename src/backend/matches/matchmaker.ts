import { every, type Runtime } from '../../base/runtime-port.ts'
import type { GameServers } from './hosting/game-servers.ts'
import type { MatchStarter } from './match-starter.ts'
import type { Proposal } from './matcher/proposal.ts'
import { matchRound } from './matcher/round.ts'
import type { OfferChange } from './offers.ts'
import type { MatchMetrics } from './ports.ts'
import type { Queue, Queues } from './queue.ts'
import type { Offer } from './ticket.ts'

const ROUND_INTERVAL_MS = 100
/** Rounds run even when no offer has changed, because the skill and latency limits widen as tickets wait. */
const IDLE_ROUND_INTERVAL_MS = 1_000
const OFFER_LEASE_MS = 5_000
/**
 * After the matcher claims a ticket, it ignores offers of the same ticket version for this long. A second claim on that
 * version would fail and void the new match.
 */
const CLAIM_MEMORY_MS = 3_000
/** A full queue drops new offers. No ticket is lost, because the player's server resends the offer on every poll. */
const MAX_OFFERS_PER_QUEUE = 200_000
const MAX_BLOCKING_MS = 10

export interface MatchmakerDeps {
  readonly queues: Queues
  readonly starter: Pick<MatchStarter, 'start'>
  readonly gameServers: Pick<GameServers, 'usableRegions' | 'isFull'>
  /** The number of calls that the store can handle at once. */
  readonly storeLimit: { readonly current: number }
  readonly metrics?: MatchMetrics | undefined
  readonly runtime: Runtime
}

interface Lease {
  readonly offer: Offer
  expiresAtMs: number
  readonly isClaimed: boolean
}

interface QueueState {
  readonly queue: Queue
  readonly leases: Map<string, Lease>
  nextRoundAtMs: number
  lastStartAtMs: number
}

/**
 * Runs the matcher on the offers (waiting tickets) that this server receives. Offers are kept only in memory. A crash
 * loses no tickets, because each poll of a ticket resends its offer.
 */
export class Matchmaker {
  readonly #deps: MatchmakerDeps
  readonly #states: ReadonlyMap<string, QueueState>
  readonly #stop = new AbortController()
  #claimsInFlight = 0
  #loop: Promise<void> | undefined

  constructor(deps: MatchmakerDeps) {
    this.#deps = deps
    this.#states = new Map(
      deps.queues
        .values()
        .map((queue) => [queue.name, { queue, leases: new Map(), nextRoundAtMs: 0, lastStartAtMs: 0 }]),
    )
  }

  start(): void {
    this.#loop = every(
      this.#deps.runtime,
      this.#stop.signal,
      () => this.#runDueRounds(),
      () => ROUND_INTERVAL_MS,
    )
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    await this.#loop
  }

  /** Returns the tickets that are waiting in a queue on this server. */
  waiting(queue: string): Offer[] {
    const leases = this.#states.get(queue)?.leases.values() ?? []
    return [...leases].filter(({ isClaimed }) => !isClaimed).map(({ offer }) => offer)
  }

  receive({ offer, isWithdrawn }: OfferChange): void {
    const state = this.#states.get(offer.request.queue)
    if (!state) return
    const { userId, version } = offer
    const known = state.leases.get(userId)
    const isSameVersion = known?.offer.version === version
    if (known && (version < known.offer.version || (isSameVersion && known.isClaimed))) return
    const expiresAtMs = this.#deps.runtime.monotonicNowMs() + OFFER_LEASE_MS
    if (isWithdrawn) state.leases.delete(userId)
    else if (known && isSameVersion) known.expiresAtMs = expiresAtMs
    else if (known || state.leases.size < MAX_OFFERS_PER_QUEUE) {
      state.leases.set(userId, { offer, expiresAtMs, isClaimed: false })
      state.nextRoundAtMs = 0
    }
  }

  async #runDueRounds(): Promise<void> {
    // Serve the queue that least recently started a match first, so that a busy queue cannot use up the claim limit.
    const states = [...this.#states.values()].sort((a, b) => a.lastStartAtMs - b.lastStartAtMs)
    for (const state of states) {
      const nowMs = this.#deps.runtime.monotonicNowMs()
      if (nowMs < state.nextRoundAtMs) continue
      state.nextRoundAtMs = nowMs + IDLE_ROUND_INTERVAL_MS
      for (const [userId, { expiresAtMs }] of state.leases)
        if (expiresAtMs <= nowMs) state.leases.delete(userId)
      const proposals = await this.#runRound(state)
      for (const proposal of proposals) this.#startMatch(state, proposal)
      // The round may have stopped early at the claim limit, so run the next round soon.
      if (proposals.length > 0 || this.#availableClaims <= 0) state.nextRoundAtMs = 0
    }
  }

  async #runRound({ queue }: QueueState): Promise<readonly Proposal[]> {
    const { gameServers, runtime } = this.#deps
    const offers = this.waiting(queue.name).filter(
      ({ request }) => !gameServers.isFull(queue.name, request.pool),
    )
    const regions = offers.length > 0 ? gameServers.usableRegions(queue.name) : []
    if (regions.length === 0 || this.#availableClaims <= 0) return []
    // Always allow enough claims for one full match. Otherwise, a queue with small matches could starve a queue with
    // large matches.
    const maxPlayers = Math.max(this.#availableClaims, queue.teams * queue.teamSize)
    const round = matchRound(offers, queue, regions, runtime.wallNowMs(), maxPlayers)
    let resumedAtMs = runtime.monotonicNowMs()
    while (!this.#stop.signal.aborted) {
      const step = round.next()
      if (step.done) {
        this.#deps.metrics?.roundCompleted(queue.name)
        return step.value
      }
      if (runtime.monotonicNowMs() - resumedAtMs < MAX_BLOCKING_MS) continue
      await runtime.sleep(0)
      resumedAtMs = runtime.monotonicNowMs()
    }
    return []
  }

  #startMatch(state: QueueState, proposal: Proposal): void {
    const { starter, runtime } = this.#deps
    const offers = proposal.teams.flat()
    // An offer can be withdrawn or replaced while the round is paused.
    if (offers.some((offer) => state.leases.get(offer.userId)?.offer !== offer)) return
    state.lastStartAtMs = runtime.monotonicNowMs()
    const expiresAtMs = state.lastStartAtMs + CLAIM_MEMORY_MS
    for (const offer of offers) state.leases.set(offer.userId, { offer, expiresAtMs, isClaimed: true })
    this.#claimsInFlight += offers.length
    void starter.start(state.queue, proposal).then(() => (this.#claimsInFlight -= offers.length))
  }

  /** A backlog waits here as offers, which cost nothing. As queued claims, it would delay session requests. */
  get #availableClaims(): number {
    return this.#deps.storeLimit.current - this.#claimsInFlight
  }
}

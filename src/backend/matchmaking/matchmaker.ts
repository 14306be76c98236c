import { every, type Runtime } from '../../base/runtime-port.ts'
import type { FailedStarts } from '../matches/failed-starts.ts'
import type { GameServers } from '../matches/hosting/game-servers.ts'
import type { FailedJoins } from './failed-joins.ts'
import type { MatchStarter } from './match-starter.ts'
import { backfillRound } from './matcher/backfill.ts'
import type { Pausable } from './matcher/pausable.ts'
import { type Fill, isProposed, proposedVacancy } from './matcher/proposal.ts'
import { matchRound } from './matcher/round.ts'
import { isVacancy, type OfferChange, offerKey, queueOf } from './offers.ts'
import type { MatchmakingMetrics } from './ports.ts'
import type { Queue, Queues } from './queue.ts'
import type { Offer } from './ticket.ts'
import type { Match } from '../matches/match.ts'
import { toVacancy, type Vacancy } from '../matches/vacancy.ts'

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
export const MAX_OFFERS_PER_QUEUE = 200_000
/** Lower, so that free seats cannot crowd out the tickets that would fill them. */
const MAX_VACANCIES_PER_QUEUE = MAX_OFFERS_PER_QUEUE / 2
const MAX_BLOCKING_MS = 10
/**
 * How long a queue's tickets wait for starting matches while no running match seats anyone.
 * It covers a slow allocation.
 */
const MAX_HOLD_MS = 15_000

export interface MatchmakerDeps {
  readonly queues: Queues
  readonly starter: Pick<MatchStarter, 'start' | 'fill'>
  readonly gameServers: Pick<GameServers, 'usableRegions' | 'isFull'>
  readonly failedStarts: Pick<FailedStarts, 'isBackingOff'>
  readonly failedJoins: Pick<FailedJoins, 'isBackingOff'>
  /** Returns the available regions, whether or not their allocators work. */
  readonly regions: () => readonly string[]
  /** The number of calls that the store can handle at once. */
  readonly storeLimit: { readonly current: number }
  readonly metrics?: MatchmakingMetrics | undefined
  readonly runtime: Runtime
}

interface Lease {
  readonly offer: Offer | Vacancy
  expiresAtMs: number
  readonly isClaimed: boolean
}

interface QueueState {
  readonly queue: Queue
  readonly leases: Map<string, Lease>
  nextRoundAtMs: number
  lastStartAtMs: number
  /** Since when matches with free seats have kept starting, without any seat of a running match being filled. */
  holdingSinceMs?: number | undefined
}

/**
 * Runs the matcher on the offers (waiting tickets and the free seats of running matches) that this server receives.
 * Offers are kept only in memory. A crash loses no tickets, because each poll of a ticket resends its offer.
 */
export class Matchmaker {
  readonly #deps: MatchmakerDeps
  readonly #states: ReadonlyMap<string, QueueState>
  readonly #stop = new AbortController()
  #claimsInFlight = 0
  #loop: Promise<void> | undefined

  constructor(deps: MatchmakerDeps) {
    this.#deps = deps
    this.#states = new Map(deps.queues.values().map((queue) => [queue.name, initialState(queue)]))
  }

  start(): void {
    this.#loop = every(this.#deps.runtime, this.#stop.signal, () => this.#runDueRounds(), ROUND_INTERVAL_MS)
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    await this.#loop
  }

  /** Returns the tickets that are waiting in a queue on this server. */
  waiting(queue: string): Offer[] {
    const leases = this.#states.get(queue)?.leases.values() ?? []
    return [...leases].flatMap(({ offer, isClaimed }) => (isClaimed || isVacancy(offer) ? [] : offer))
  }

  receive({ offer, isWithdrawn }: OfferChange): void {
    const state = this.#states.get(queueOf(offer))
    if (!state) return
    const { version } = offer
    const key = offerKey(offer)
    const known = state.leases.get(key)
    // While players are being seated, a newer version can come from a move, and does not show that the seats
    // are still free.
    if (known?.isClaimed && isVacancy(offer)) return
    const isSameVersion = known?.offer.version === version
    if (known && (version < known.offer.version || (isSameVersion && known.isClaimed))) return
    const expiresAtMs = this.#deps.runtime.monotonicNowMs() + OFFER_LEASE_MS
    if (isWithdrawn) state.leases.delete(key)
    else if (known && isSameVersion) known.expiresAtMs = expiresAtMs
    else if (
      known ||
      state.leases.size < (isVacancy(offer) ? MAX_VACANCIES_PER_QUEUE : MAX_OFFERS_PER_QUEUE)
    ) {
      state.leases.set(key, { offer, expiresAtMs, isClaimed: false })
      if (!known || !isVacancy(offer)) state.nextRoundAtMs = 0
    }
  }

  async #runDueRounds(): Promise<void> {
    // Serve the queue that least recently started a match first, so that a busy queue cannot use up the claim limit.
    const states = [...this.#states.values()].sort((a, b) => a.lastStartAtMs - b.lastStartAtMs)
    for (const state of states) {
      const nowMs = this.#deps.runtime.monotonicNowMs()
      if (nowMs < state.nextRoundAtMs) continue
      state.nextRoundAtMs = nowMs + IDLE_ROUND_INTERVAL_MS
      for (const [key, { expiresAtMs }] of state.leases) if (expiresAtMs <= nowMs) state.leases.delete(key)
      // All lists are taken at once, because a round can pause. A match can then finish starting, and a ticket that
      // arrives must not start a match before it has been offered the free seats.
      const { running, starting } = openMatches(state)
      const waiting = this.waiting(state.queue.name)
      const seated = await this.#fillMatches(state, running, waiting)
      const unseated = waiting.filter((offer) => !seated.has(offer))
      const held = await this.#holdTickets(state, starting, unseated)
      const remaining = unseated.filter((offer) => !held.has(offer))
      const proposals = seated.size + held.size + (await this.#startMatches(state, remaining))
      // The round may have stopped early at the claim limit, so run the next round soon.
      if (proposals > 0 || this.#availableClaims <= 0) state.nextRoundAtMs = 0
    }
  }

  /**
   * Returns the tickets for which a running match has a seat. A match gets one write at a time, so some of them wait
   * for a later round. Backfill needs no game server, so it continues while the allocator is failing or full.
   */
  async #fillMatches(
    state: QueueState,
    running: readonly Vacancy[],
    waiting: readonly Offer[],
  ): Promise<ReadonlySet<Offer>> {
    const fills = await this.#findSeats(state, running, waiting)
    for (const fill of fills) {
      const { vacancy, groups, freeSeats } = fill
      if (state.leases.get(offerKey(vacancy))?.isClaimed !== false || this.#availableClaims <= 0) continue
      this.#claim(state, groups.flat(), () => this.#fill(state, fill), { ...vacancy, freeSeats })
    }
    return new Set(fills.flatMap(({ groups }) => groups.flat()))
  }

  async #fill(state: QueueState, fill: Fill): Promise<Match | undefined> {
    const match = await this.#deps.starter.fill(fill)
    // The match may have closed backfill since its offer, so only a seated player counts.
    const userIds = new Set(fill.groups.flat().map(({ userId }) => userId))
    if (match?.members.some(({ userId }) => userIds.has(userId))) state.holdingSinceMs = undefined
    return match
  }

  /**
   * Returns the tickets that wait for a seat in a match that is still starting, instead of starting another match.
   *
   * That seat may never be offered, for example if the game server closes backfill at once. Ann, who has the oldest
   * ticket, would then wait for one starting match after another, while newer players start them. So after 15 seconds
   * in which no running match has seated anyone, the queue stops holding tickets until one does.
   */
  async #holdTickets(
    state: QueueState,
    starting: readonly Vacancy[],
    waiting: readonly Offer[],
  ): Promise<ReadonlySet<Offer>> {
    const nowMs = this.#deps.runtime.monotonicNowMs()
    state.holdingSinceMs = starting.length > 0 ? (state.holdingSinceMs ?? nowMs) : undefined
    if (nowMs - (state.holdingSinceMs ?? nowMs) >= MAX_HOLD_MS) return new Set()

    const fills = await this.#findSeats(state, starting, waiting)
    return new Set(fills.flatMap(({ groups }) => groups.flat()))
  }

  async #findSeats(
    { queue, leases }: QueueState,
    vacancies: readonly Vacancy[],
    waiting: readonly Offer[],
  ): Promise<Fill[]> {
    const { failedJoins, regions, runtime } = this.#deps
    if (vacancies.length === 0 || this.#availableClaims <= 0) return []

    // A ticket that only waits for its seat needs no claim.
    let maxPlayers = this.#availableClaims
    for (const vacancy of vacancies)
      if (isProposed(vacancy) || leases.get(offerKey(vacancy))?.isClaimed)
        maxPlayers += vacancy.freeSeats.reduce((sum, free) => sum + free)

    const offers = waiting.filter((offer) => !failedJoins.isBackingOff(offer))
    const round = backfillRound(offers, vacancies, queue, regions(), runtime.wallNowMs(), maxPlayers)
    return (await this.#run(round)) ?? []
  }

  async #startMatches(state: QueueState, waiting: readonly Offer[]): Promise<number> {
    const { starter, gameServers, failedStarts, metrics, runtime } = this.#deps
    const { queue } = state
    const offers = waiting.filter(
      (offer) =>
        !gameServers.isFull(queue.name, offer.request.pool) &&
        !failedStarts.isBackingOff(queue.name, offer.userId),
    )
    const regions = offers.length > 0 ? gameServers.usableRegions(queue.name) : []
    if (regions.length === 0 || this.#availableClaims <= 0) return 0
    // Always allow enough claims for one full match. Otherwise, a queue with small matches could starve a queue with
    // large matches.
    const maxPlayers = Math.max(this.#availableClaims, queue.teams * queue.teamSize)
    const proposals = await this.#run(matchRound(offers, queue, regions, runtime.wallNowMs(), maxPlayers))
    if (!proposals) return 0
    metrics?.roundCompleted(queue.name)
    for (const proposal of proposals) {
      const vacancy = queue.backfill ? proposedVacancy(queue, proposal) : undefined
      this.#claim(state, proposal.teams.flat(), () => starter.start(queue, proposal), vacancy)
    }
    return proposals.length
  }

  /** Runs a round in slices, so that it does not block the event loop. Resolves to undefined if the server stops. */
  async #run<T>(round: Pausable<T>): Promise<T | undefined> {
    const { runtime } = this.#deps
    let resumedAtMs = runtime.monotonicNowMs()
    while (!this.#stop.signal.aborted) {
      const step = round.next()
      if (step.done) return step.value
      if (runtime.monotonicNowMs() - resumedAtMs < MAX_BLOCKING_MS) continue
      await runtime.sleep(0)
      resumedAtMs = runtime.monotonicNowMs()
    }
    return undefined
  }

  /** `vacancy` has the seats that remain free if the write succeeds. */
  #claim(state: QueueState, offers: Offer[], write: () => Promise<Match | undefined>, vacancy?: Vacancy) {
    // An offer can be withdrawn or replaced while the round is paused.
    if (offers.some((offer) => state.leases.get(offerKey(offer))?.offer !== offer)) return
    state.lastStartAtMs = this.#deps.runtime.monotonicNowMs()
    const expiresAtMs = state.lastStartAtMs + CLAIM_MEMORY_MS
    for (const offer of vacancy ? [...offers, vacancy] : offers)
      state.leases.set(offerKey(offer), { offer, expiresAtMs, isClaimed: true })
    this.#claimsInFlight += offers.length
    void write().then((match) => {
      this.#claimsInFlight -= offers.length
      // After a failure, the match has no seats until the lease expires, which is the backoff.
      if (!match) vacancy?.freeSeats.fill(0)
      // Until the lease expires, players also wait for the seats of a match that has no game server yet.
      else if (match.status !== 'placing') this.#updateVacancy(state, match, vacancy)
    })
  }

  /** Takes a match's free seats from the row that a claim wrote, because its players' servers report them later. */
  #updateVacancy(state: QueueState, match: Match, claimed: Vacancy | undefined): void {
    const { matchId, version } = match
    if (claimed) state.leases.delete(offerKey(claimed))
    // A full match keeps its lease, so that a delayed offer cannot bring its seats back.
    const offer = toVacancy(match) ?? (claimed && { ...claimed, matchId, version, freeSeats: [] })
    if (offer) this.receive({ offer, isWithdrawn: false })
  }

  /** A backlog waits here as offers, which cost nothing. As queued claims, it would delay session requests. */
  get #availableClaims(): number {
    return this.#deps.storeLimit.current - this.#claimsInFlight
  }
}

function initialState(queue: Queue): QueueState {
  return { queue, leases: new Map(), nextRoundAtMs: 0, lastStartAtMs: 0 }
}

/** Returns the matches that have a free seat. */
function openMatches({ leases }: QueueState): Record<'running' | 'starting', Vacancy[]> {
  const running: Vacancy[] = []
  const starting: Vacancy[] = []
  for (const { offer } of leases.values()) {
    if (!isVacancy(offer) || !offer.freeSeats.some((free) => free > 0)) continue
    if (isProposed(offer)) starting.push(offer)
    else running.push(offer)
  }
  return { running, starting }
}

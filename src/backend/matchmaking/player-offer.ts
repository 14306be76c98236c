import { isVacancy, offerKey, type OfferSender } from './offers.ts'
import { isClaimable, isPlaying, type Offer, type TicketState } from './ticket.ts'
import { toVacancy, type Vacancy } from '../matches/vacancy.ts'

/** A match's free seats are offered on every poll, but not on every move. */
const VACANCY_INTERVAL_MS = 1_500

/** Offers a player's waiting ticket, or the free seats of the player's match, to the matcher. */
export class PlayerOffer {
  readonly #sender: Pick<OfferSender, 'add'>
  #offer: Offer | Vacancy | undefined
  #sentAtMs = 0

  constructor(sender: Pick<OfferSender, 'add'>) {
    this.#sender = sender
  }

  get isActive(): boolean {
    return this.#offer !== undefined
  }

  /** Also resends an unchanged offer, because the matcher forgets offers that are not renewed. */
  update(state: TicketState | undefined, nowMs: number): void {
    const previous = this.#offer
    const offer = state && toOffer(state)
    this.#offer = offer

    const isSame = offer && previous && offerKey(offer) === offerKey(previous)
    if (previous && !isSame) this.#sender.add({ offer: previous, isWithdrawn: true })
    if (!offer) return
    if (isSame && isVacancy(offer) && nowMs < this.#sentAtMs + VACANCY_INTERVAL_MS) return

    this.#sender.add({ offer, isWithdrawn: false })
    this.#sentAtMs = nowMs
  }

  /** A match's free seats stay on offer, because its other members may still be connected. */
  withdrawTicket(): void {
    const offer = this.#offer
    if (offer && !isVacancy(offer)) this.#sender.add({ offer, isWithdrawn: true })
  }
}

function toOffer(state: TicketState): Offer | Vacancy | undefined {
  if (isPlaying(state)) return toVacancy(state.match)
  const { request } = state.ticket
  return request && request.lobby === undefined && isClaimable(state)
    ? { ...state.ticket, request }
    : undefined
}

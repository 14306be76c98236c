import { TICKS_PER_MS } from '../../epidemic/options.ts'
import type { EpidemicObserver } from '../../epidemic/observer.ts'
import { MAX_RING_EVENTS, type RingEvent } from '../../../../base/report.ts'

/** What a page shows of the first broadcast: its way from node to node, and how many have it when. */
export class Recording {
  readonly #events: RingEvent[] = []
  readonly #reachedAt: number[] = []
  #leftOut = 0
  readonly #keepsEvents: boolean

  constructor(keepsEvents: boolean) {
    this.#keepsEvents = keepsEvents
  }

  readonly observer: EpidemicObserver = {
    message: (atMs, from, to, broadcast, type, _hops, dropped, arrivesMs) => {
      if (broadcast !== 0 || type === 'ping' || type === 'ack') return
      // Whether it brings news shows when it arrives.
      this.#add([dropped ? atMs : arrivesMs, from, to, dropped ? 'lost' : 'again'])
    },
    delivery: (atMs, node, from, broadcast) => {
      if (broadcast !== 0) return
      this.#reachedAt.push(atMs)
      if (node !== from) this.#add([atMs, from, node, 'new', 'has'])
    },
    membership: (atMs, node, up) => {
      this.#add([atMs, -1, node, up ? 'comes' : 'goes', up ? 'lacks' : 'off'])
    },
  }

  /** When the first, the second, … node had it; nodes that come back and get it again count again. */
  get reachedAt(): readonly number[] {
    return this.#reachedAt
  }

  get leftOut(): number {
    return this.#leftOut
  }

  /** In order of time; an arrival that brought news is not told twice. */
  events(): RingEvent[] {
    const firstDeliveries = new Set(this.#events.filter(([, , , style]) => style === 'new').map(eventKey))
    return this.#events
      .filter((event) => event[3] !== 'again' || !firstDeliveries.has(eventKey(event)))
      .toSorted(([a], [b]) => a - b)
  }

  #add([atMs, ...event]: RingEvent): void {
    if (!this.#keepsEvents) return
    const shownMs = Math.round(atMs * TICKS_PER_MS) / TICKS_PER_MS
    if (this.#events.length < MAX_RING_EVENTS) this.#events.push([shownMs, ...event])
    else this.#leftOut += 1
  }
}

/** Which arrival: at whom, from whom, at which tick. */
function eventKey([atMs, from, to]: RingEvent): string {
  return `${atMs} ${from} ${to}`
}

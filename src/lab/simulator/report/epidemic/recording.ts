import { TICKS_PER_MS } from '../../epidemic/options.ts'
import type { EpidemicObserver } from '../../epidemic/observer.ts'
import { MAX_RING_EVENTS, type RingEvent } from '../../../../base/report.ts'

/** Records the messages and arrival times of the first broadcast, for the HTML report. */
export class Recording {
  readonly #events: RingEvent[] = []
  /**
   * The times of all first deliveries, in order. A restarted node that receives the broadcast again is counted again.
   */
  readonly reachedAt: number[] = []
  leftOut = 0
  readonly #keepsEvents: boolean

  constructor(keepsEvents: boolean) {
    this.#keepsEvents = keepsEvents
  }

  readonly observer: EpidemicObserver = {
    message: (atMs, from, to, broadcast, type, _hops, dropped, arrivesMs) => {
      if (broadcast !== 0 || type === 'ping' || type === 'ack') return
      // For now, record every arrival as a duplicate. `events` later removes the entries that turn out to be first
      // deliveries.
      this.#add([dropped ? atMs : arrivesMs, from, to, dropped ? 'lost' : 'again'])
    },
    delivery: (atMs, node, from, broadcast) => {
      if (broadcast !== 0) return
      this.reachedAt.push(atMs)
      if (node !== from) this.#add([atMs, from, node, 'new', 'has'])
    },
    membership: (atMs, node, up) => {
      this.#add([atMs, -1, node, up ? 'comes' : 'goes', up ? 'lacks' : 'off'])
    },
  }

  /** Returns the events in chronological order. A first delivery is not also listed as a duplicate. */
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
    else this.leftOut += 1
  }
}

/** Identifies an arrival by its time, sender and receiver. */
function eventKey([atMs, from, to]: RingEvent): string {
  return `${atMs} ${from} ${to}`
}

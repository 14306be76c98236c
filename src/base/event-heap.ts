interface TimedEvent {
  readonly atMs: number
  /** Events that are due at the same time fire in the order they were scheduled. */
  readonly order: number
  fire: () => void
  isCanceled: boolean
}

/** A binary min-heap of scheduled events, ordered by due time. */
export class EventHeap {
  readonly #heap: TimedEvent[] = []
  #order = 0

  /** Returns a function that cancels the event. */
  add(atMs: number, fire: () => void): () => void {
    const event: TimedEvent = { atMs, order: this.#order++, fire, isCanceled: false }
    this.#push(event)
    return () => {
      event.isCanceled = true
      // The event stays in the heap until it is due, and must not keep its callback's objects in memory for that long.
      event.fire = doNothing
    }
  }

  /** Removes and returns the next event that is due at or before `untilMs`. Skips canceled events. */
  take(untilMs = Number.POSITIVE_INFINITY): TimedEvent | undefined {
    for (let first = this.#heap[0]; first && first.atMs <= untilMs; first = this.#heap[0]) {
      this.#removeFirst()
      if (!first.isCanceled) return first
    }
    return undefined
  }

  #removeFirst(): void {
    const heap = this.#heap
    const last = heap.pop()
    if (!last || heap.length === 0) return
    let index = 0
    for (;;) {
      let childIndex = 2 * index + 1
      let child = heap[childIndex]
      const right = heap[childIndex + 1]
      if (child && right && isBefore(right, child)) {
        child = right
        childIndex += 1
      }
      if (!child || !isBefore(child, last)) break
      heap[index] = child
      index = childIndex
    }
    heap[index] = last
  }

  #push(event: TimedEvent): void {
    const heap = this.#heap
    let index = heap.length
    while (index > 0) {
      const parentIndex = (index - 1) >> 1
      const parent = heap[parentIndex]
      if (!parent || !isBefore(event, parent)) break
      heap[index] = parent
      index = parentIndex
    }
    heap[index] = event
  }
}

function doNothing(): void {}

function isBefore(a: TimedEvent, b: TimedEvent): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order)
}

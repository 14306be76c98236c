/** Consecutive entries from one writer, starting at index `start`. */
export type Run<T> = readonly [writer: number, start: number, entries: readonly T[]]

/** The maximum number of entries in one message. If the receiver needs more entries, it sends another request. */
export const MAX_ENTRIES_PER_MESSAGE = 20_000

/** For each writer, the number of consecutive log entries that a node has received. */
type Frontier = readonly number[]

/**
 * One node's replica of every writer's log. Each writer appends only to its own log, so replicas differ only in length.
 * A frontier is therefore a complete digest for anti-entropy.
 */
export class ReplicatedLogs<T> {
  readonly #logs: ReadonlyArray<AppendOnlyLog<T>>
  readonly #self: number

  constructor(writers: number, self: number) {
    this.#logs = Array.from({ length: writers }, () => new AppendOnlyLog<T>())
    this.#self = self
  }

  get frontier(): number[] {
    return this.#logs.map((log) => log.end)
  }

  append(entry: T): void {
    this.#logs[this.#self]?.append(entry)
  }

  /** Returns the entries that became readable, in order. Entries after a gap are returned once the gap is filled. */
  apply(runs: ReadonlyArray<Run<T>>): Array<Run<T>> {
    return runs.flatMap(([writer, start, entries]): Array<Run<T>> => {
      const log = this.#logs[writer]
      if (!log) return []
      const before = log.end
      for (const [index, entry] of entries.entries()) log.put(start + index, entry)
      return log.end > before ? [[writer, before, log.slice(before)]] : []
    })
  }

  /** Returns the entries after `frontier`, up to `MAX_ENTRIES_PER_MESSAGE`. */
  runsSince(frontier: Frontier): Array<Run<T>> {
    let remaining = MAX_ENTRIES_PER_MESSAGE
    return this.#logs.flatMap((log, writer): Array<Run<T>> => {
      const start = frontier[writer] ?? 0
      const end = Math.min(log.end, start + remaining)
      if (start >= end) return []
      remaining -= end - start
      return [[writer, start, log.slice(start, end)]]
    })
  }

  isBehind(frontier: Frontier): boolean {
    return this.#logs.some((log, writer) => log.end < (frontier[writer] ?? 0))
  }

  isAheadOf(frontier: Frontier): boolean {
    return this.#logs.some((log, writer) => log.end > (frontier[writer] ?? 0))
  }
}

export function maxFrontier(a: Frontier, b: Frontier): number[] {
  return a.map((count, writer) => Math.max(count, b[writer] ?? 0))
}

export function minFrontier(a: Frontier, b: Frontier): number[] {
  return a.map((count, writer) => Math.min(count, b[writer] ?? 0))
}

/**
 * The maximum distance between the end of the log and a buffered entry. Entries that are further ahead are dropped and
 * fetched again later.
 */
export const MAX_AHEAD = 65_536

/**
 * An append-only log. Entries that arrive after a gap are buffered, and `end` does not advance until the gap is filled.
 */
export class AppendOnlyLog<T> {
  readonly #entries: T[] = []
  readonly #ahead = new Map<number, T>()

  /** The length of the contiguous prefix. */
  get end(): number {
    return this.#entries.length
  }

  append(entry: T): void {
    this.#entries.push(entry)
  }

  /** Ignores an entry that is a duplicate or is too far ahead. */
  put(index: number, entry: T): void {
    if (index < this.end || this.#ahead.has(index) || index > this.end + MAX_AHEAD) return
    this.#ahead.set(index, entry)
    for (let next = this.#ahead.get(this.end); next !== undefined; next = this.#ahead.get(this.end)) {
      this.#ahead.delete(this.end)
      this.#entries.push(next)
    }
  }

  slice(from: number, to = this.end): T[] {
    return this.#entries.slice(from, to)
  }
}

import { check } from './arguments.ts'
import { GamemeshError } from './errors.ts'
import { retryDelayMs, sleep } from './http.ts'
import type { RequestOptions } from './servers.ts'

/** An entry that the rules have logged for this player. */
export interface LogEntry<Data = unknown> {
  /** The `data` that the rules logged. */
  readonly data: Data
  /** The version of the state that the entry's event produced. The entries of one event share it. */
  readonly stateVersion: number
  /** The match time of the event. */
  readonly nowMs: number
}

export interface ReadLogOptions {
  /** Skips the entries up to and including this `stateVersion`. The default is 0, which reads from the start. */
  readonly after?: number
}

export interface LogPage {
  readonly through: number
  readonly entries: readonly WireEntry[]
}

/** All of the player's entries with a version above `after`, up to and including `through`. */
interface LogRange extends LogPage {
  readonly after: number
}

interface WireEntry {
  readonly state_version: number
  readonly now_ms: number
  readonly data: unknown
}

export interface LogSnapshot {
  readonly state_version?: number
  /** Omitted if the match has logged nothing. */
  readonly log?: LogRange
}

interface MatchLogDeps<Data> {
  readonly stopped: AbortSignal
  requestPage(after: number, options: RequestOptions): Promise<LogPage>
  hasListener(): boolean
  emit(entry: LogEntry<Data>): void
}

/** After this many rejected fetches in a row, the gap waits for the match's next snapshot. */
const MAX_GAP_FAILURES = 5
const GAP_BACKOFF_MS = 1_000

/** Turns the ranges in a match's snapshots, which can overlap or leave gaps, into one sequence of entries. */
export class MatchLog<Data> {
  readonly #deps: MatchLogDeps<Data>
  /** The entries through this version have been emitted, or are history. */
  #cursor: number
  /** The entries that wait behind a gap. The size limit of a match's log also bounds them. */
  #held: LogRange | undefined
  #isEmpty = true
  #isFetching = false

  constructor(first: LogSnapshot, deps: MatchLogDeps<Data>) {
    this.#deps = deps
    this.#cursor = toRange(first).through
  }

  apply(snapshot: LogSnapshot): void {
    const range = toRange(snapshot)
    if (snapshot.log) this.#isEmpty = false

    this.#emit(range)
    if (range.through > this.#cursor) this.#held = this.#held ? join(this.#held, range) : range
    this.#release()
    if (this.#held && !this.#isFetching) void this.#fetchGap()
  }

  /** This is not a generator itself, because a generator would read the cursor only when the iteration starts. */
  read(options: ReadLogOptions): AsyncIterable<LogEntry<Data>> {
    check(typeof options === 'object' && options !== null, 'options', 'be an object')
    const { after = 0 } = options
    check(Number.isSafeInteger(after) && after >= 0, 'after', 'be an integer of at least 0')

    this.#release()
    return this.#readPages(after, this.#isEmpty ? 0 : this.#cursor)
  }

  async *#readPages(after: number, through: number): AsyncIterable<LogEntry<Data>> {
    while (after < through) {
      const page = await this.#fetchPage(after, {})
      for (const entry of page.entries) if (entry.state_version <= through) yield toEntry(entry)
      after = page.through
    }
  }

  async #fetchGap(): Promise<void> {
    const { stopped } = this.#deps
    // An ended match has no next snapshot, so the request outlasts an outage. The retry budget paces it.
    const timeoutMs = () => (this.#held && this.#deps.hasListener() ? Infinity : 0)

    this.#isFetching = true
    let failures = 0
    while (this.#held && failures < MAX_GAP_FAILURES && !stopped.aborted) {
      try {
        this.#emit(await this.#fetchPage(this.#cursor, { signal: stopped, timeoutMs }))
        failures = 0
      } catch {
        await sleep(retryDelayMs(failures++, GAP_BACKOFF_MS), stopped)
      }
      this.#release()
    }
    this.#isFetching = false
  }

  /** Call this only if the log is known to continue above `after`. */
  async #fetchPage(after: number, options: RequestOptions): Promise<LogRange> {
    const page = await this.#deps.requestPage(after, options)
    if (page.through > after) return { ...page, after }
    throw new GamemeshError('unreachable', 'The server does not have the rest of the log yet.')
  }

  /** Emits the held entries if their gap has closed. Without a listener, nobody needs the gap. */
  #release(): void {
    const held = this.#held
    if (!held) return

    if (!this.#deps.hasListener()) this.#cursor = Math.max(this.#cursor, held.through)
    this.#emit(held)
    if (this.#cursor >= held.through) this.#held = undefined
  }

  /** Does nothing if there is a gap before the range. */
  #emit(range: LogRange): void {
    if (range.after > this.#cursor) return

    for (const entry of entriesAbove(range, this.#cursor)) this.#deps.emit(toEntry(entry))
    this.#cursor = Math.max(this.#cursor, range.through)
  }
}

function toRange({ log, state_version = 0 }: LogSnapshot): LogRange {
  return log ?? { after: 0, through: state_version, entries: [] }
}

/** Without the ranges that arrived during a fetch, a fast game would have a new gap after every fetch. */
function join(held: LogRange, next: LogRange): LogRange {
  if (next.through <= held.through) return held
  if (next.after > held.through) return next
  return { ...next, after: held.after, entries: [...held.entries, ...entriesAbove(next, held.through)] }
}

function entriesAbove({ entries }: LogRange, version: number): WireEntry[] {
  return entries.filter((entry) => entry.state_version > version)
}

function toEntry<Data>({ data, state_version, now_ms }: WireEntry): LogEntry<Data> {
  return { data: data as Data, stateVersion: state_version, nowMs: now_ms }
}

import { errorMessage, isError } from '../../../base/errors.ts'

const FIRST_BASIS = 0x811c9dc5
const SECOND_BASIS = 0x01234567
const FIRST_PRIME = 0x01000193
const SECOND_PRIME = 0x01000e8f

/** An ordered record of all events in a simulation. Two runs with the same hash behaved identically. */
export class Trace {
  readonly #now: () => number
  readonly #show: ((line: string) => void) | undefined
  #first = FIRST_BASIS
  #second = SECOND_BASIS
  #length = 0

  constructor(now: () => number, show?: (line: string) => void) {
    this.#now = now
    this.#show = show
  }

  get length(): number {
    return this.#length
  }

  add(who: string, what: string): void {
    const line = `${Math.round(this.#now() * 1000) / 1000} ${who} ${what}`
    let first = this.#first
    let second = this.#second
    // Two 32-bit FNV-1a hashes with different constants are combined into a 64-bit hash.
    for (let index = 0; index < line.length; index++) {
      const unit = line.charCodeAt(index)
      first = Math.imul(first ^ unit, FIRST_PRIME)
      second = Math.imul(second ^ unit, SECOND_PRIME)
    }
    this.#first = Math.imul(first ^ 0x0a, FIRST_PRIME) >>> 0
    this.#second = Math.imul(second ^ 0x0a, SECOND_PRIME) >>> 0
    this.#length += 1
    this.#show?.(line)
  }

  hash(): string {
    return [this.#first, this.#second].map((part) => part.toString(16).padStart(8, '0')).join('')
  }
}

export type Counts = Readonly<Record<string, number>>

export class Tally {
  readonly #counts = new Map<string, number>()

  add(what: string, times = 1): void {
    this.#counts.set(what, (this.#counts.get(what) ?? 0) + times)
  }

  counts(): Counts {
    return Object.fromEntries([...this.#counts].toSorted(([a], [b]) => (a < b ? -1 : 1)))
  }
}

export function addCounts(...all: readonly Counts[]): Counts {
  const sum = new Tally()
  for (const counts of all) for (const [what, times] of Object.entries(counts)) sum.add(what, times)
  return sum.counts()
}

/** A violated invariant. `rule` is one of a fixed set of strings. */
export interface Violation<Rule extends string = string> {
  readonly rule: Rule
  readonly detail: string
}

export interface TraceSummary {
  readonly traceHash: string
  readonly traceLength: number
}

/** Returns a violation if two runs of the same seed produced different traces. */
export function compareTraces(one: TraceSummary, again: TraceSummary): Violation[] {
  if (again.traceHash === one.traceHash && again.traceLength === one.traceLength) return []
  const lengths = `${one.traceLength} and ${again.traceLength} lines`
  const detail = `${one.traceHash} and ${again.traceHash}, ${lengths}`
  return [{ rule: 'the run is not deterministic', detail }]
}

export function crashViolation(error: unknown): Violation {
  const detail = isError(error) ? (error.stack ?? error.message) : errorMessage(error)
  return { rule: 'the simulation crashed', detail }
}

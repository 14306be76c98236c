// After a restart, a thousand players each list their 50 asynchronous matches. Every match stays open for two seconds
// after its read, so a server that reads large rows at full speed would keep a gigabyte of them. Beyond a total size,
// the matches that have been unused the longest therefore close early.
import { type Match, stateLength } from './match.ts'

export const MAX_LINGERING_CHARACTERS = 16_000_000

interface LingeringMatch {
  readonly row: Match | undefined
  close(): void
}

/** The matches that are only waiting to close. */
export class LingeringMatches {
  /** The length of each match's state, oldest first. */
  readonly #lengths = new Map<LingeringMatch, number>()
  #characters = 0

  /** Never closes the match that it adds, which its caller may be about to use. */
  add(match: LingeringMatch): void {
    this.delete(match)
    const length = stateLength(match.row)
    while (this.#characters + length > MAX_LINGERING_CHARACTERS) {
      const [oldest] = this.#lengths.keys()
      if (!oldest) break
      this.delete(oldest)
      oldest.close()
    }

    this.#lengths.set(match, length)
    this.#characters += length
  }

  delete(match: LingeringMatch): void {
    this.#characters -= this.#lengths.get(match) ?? 0
    this.#lengths.delete(match)
  }
}

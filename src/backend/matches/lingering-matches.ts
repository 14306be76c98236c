// After a restart, a thousand players each list their 50 asynchronous matches. Every match stays open for two seconds
// after its read, so a server that reads large rows at full speed would keep a gigabyte of them. Beyond a total size,
// the matches that have been unused the longest therefore close early.
import { LRUCache } from 'lru-cache'
import { type Match, stateLength } from './match.ts'

export const MAX_LINGERING_CHARACTERS = 16_000_000

interface LingeringMatch {
  readonly row: Match | undefined
  close(): void
}

/** The matches that are only waiting to close. */
export class LingeringMatches {
  /** The values are the lengths of the states. */
  readonly #lengths = new LRUCache<LingeringMatch, number>({
    maxSize: MAX_LINGERING_CHARACTERS,
    sizeCalculation: (length) => Math.max(1, length),
    disposeAfter: (_, match, reason) => reason === 'evict' && match.close(),
  })

  /** Never closes the match that it adds, which its caller may be about to use. */
  add(match: LingeringMatch): void {
    this.#lengths.set(match, stateLength(match.row))
  }

  delete(match: LingeringMatch): void {
    this.#lengths.delete(match)
  }
}

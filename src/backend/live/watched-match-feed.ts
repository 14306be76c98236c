// Alice opens 50 asynchronous matches with views of 64 KiB, which take a minute on her link. Her backlog would need
// 3 MiB, and if the server disconnected her instead, she would open them all again. While a socket is slow, the server
// therefore keeps only the ID and version of each match, and reads the matches again one at a time.
import type { ByteBudget } from '../../base/byte-budget.ts'
import type { MatchWatchers } from '../matches/async/match-watchers.ts'
import type { Match } from '../matches/match.ts'
import type { Feed } from './feed.ts'
import { type MatchFeedDeps, SocketMatchFeed } from './match-feed.ts'

type MatchVersion = Pick<Match, 'matchId' | 'version'>

/** One asynchronous match on one socket. */
export class WatchedMatchFeed extends SocketMatchFeed<MatchFeedDeps> {
  /** Pays for the first message, which is the response to the player's `watch_matches`. The later ones are pushed. */
  firstViewBudget: ByteBudget | undefined
  readonly #postponed: PostponedMatches

  constructor(feed: Feed, userId: string, deps: MatchFeedDeps, postponed: PostponedMatches) {
    super(feed, userId, deps)
    this.#postponed = postponed
  }

  override sendMatch(match: Match): void {
    if (!this.feed.isSlow) super.sendMatch(match)
    else if (!this.hasSent(match)) this.guard(() => this.#postponed.add(this, match))
  }

  /** Uses the backlog if necessary, because a fast live match can keep the socket slow for as long as it runs. */
  sendPostponed(match: Match): void {
    super.sendMatch(match)
  }

  override close(): void {
    this.#postponed.remove(this)
    super.close()
  }

  protected override send(matchId: string, text: string): void {
    this.firstViewBudget?.payForResponse(Buffer.byteLength(text))
    this.firstViewBudget = undefined
    super.send(matchId, text)
  }
}

/** The asynchronous matches that one socket had no room for. */
export class PostponedMatches {
  readonly #feed: Feed
  readonly #userId: string
  readonly #watchers: Pick<MatchWatchers, 'readAgain'>
  readonly #freeBudget: ByteBudget | undefined
  /** A newer version keeps the match's place, so that a match that changes often is not starved. */
  readonly #versions = new Map<WatchedMatchFeed, MatchVersion>()
  #isSending = false

  constructor(
    feed: Feed,
    userId: string,
    watchers: Pick<MatchWatchers, 'readAgain'>,
    freeBudget: ByteBudget | undefined,
  ) {
    this.#feed = feed
    this.#userId = userId
    this.#watchers = watchers
    this.#freeBudget = freeBudget
  }

  add(matchFeed: WatchedMatchFeed, { matchId, version }: Match): Promise<void> | undefined {
    if (version > (this.#versions.get(matchFeed)?.version ?? 0))
      this.#versions.set(matchFeed, { matchId, version })
    return this.#isSending ? undefined : this.#sendAll()
  }

  remove(matchFeed: WatchedMatchFeed): void {
    this.#versions.delete(matchFeed)
  }

  async #sendAll(): Promise<void> {
    this.#isSending = true
    while (this.#versions.size > 0) {
      await this.#feed.waitForBacklog()
      await this.#sendFirst()
    }
    this.#isSending = false
  }

  async #sendFirst(): Promise<void> {
    const [matchFeed, wanted] = this.#versions.entries().next().value ?? []
    if (!matchFeed || !wanted) return

    const isWanted = () => this.#feed.isOpen && this.#versions.has(matchFeed)
    const row = await this.#watchers.readAgain(
      this.#userId,
      wanted,
      isWanted,
      matchFeed.firstViewBudget ?? this.#freeBudget,
    )
    const latest = this.#versions.get(matchFeed)
    if (!latest) return

    this.#versions.delete(matchFeed)
    if (row) matchFeed.sendPostponed(row)
    // The match can change during the read.
    if (latest.version > Math.max(wanted.version, row?.version ?? 0)) this.#versions.set(matchFeed, latest)
  }
}

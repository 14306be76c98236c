import type { FleetWorld } from '../fleet-world.ts'
import { PlayerClient } from '../player-client.ts'
import type { EntryView, LogHistory, RangeView } from './log-history.ts'

/** The probability that the player stays offline for long enough to miss a chunk. */
const LONG_BREAK_SHARE = 0.4

interface LogMatch {
  readonly match_id: string
  readonly status: string
  readonly left: readonly string[]
  readonly state_version?: number
  readonly log?: RangeView
}

/**
 * Moves a few times per second, and reconnects often. Like the SDK, it keeps a cursor in the log, and fetches any gap.
 */
export class LogPlayer {
  /** The entries that a game would have received. */
  readonly entries: EntryView[] = []
  wantsToLeave = false
  isDone = false
  readonly #history: LogHistory
  readonly #client: PlayerClient<LogMatch>
  #matchId: string | undefined
  #isOver = false
  #cursor = 0
  /** The highest version that any range has reached. */
  #latestVersion = 0
  #isFetching = false

  constructor(world: FleetWorld, history: LogHistory, name: string, origins: readonly string[]) {
    this.#history = history
    this.#client = new PlayerClient(world, name, origins)
  }

  get name(): string {
    return this.#client.userId
  }

  get server(): string | undefined {
    const { socket } = this.#client
    return socket && new URL(socket.origin).hostname
  }

  async play(queue: string): Promise<void> {
    const client = this.#client
    const sessionId = await client.joinQueue(queue)
    void this.#stayConnected(sessionId)
    void this.#dropConnections()

    for (let number = 1; !this.#isOver; number++) {
      await client.pause(100, 700)
      if (this.#matchId && client.socket) await this.#act(this.#matchId, number)
    }
    while (this.#isFetching) await client.backOff()

    await this.#replay()
    this.isDone = true
  }

  async #stayConnected(sessionId: string): Promise<void> {
    const client = this.#client
    while (!this.#isOver) {
      await client.listen(sessionId, ({ match }) => match && this.#receive(match))
      await client.pause(100, client.random.next() < LONG_BREAK_SHARE ? 4_000 : 500)
    }
  }

  /** This also replaces a half-open socket. */
  async #dropConnections(): Promise<void> {
    while (!this.#isOver) {
      await this.#client.pause(2_000, 10_000)
      this.#client.socket?.close()
    }
  }

  async #act(matchId: string, number: number): Promise<void> {
    const client = this.#client
    const fields = { move: number, state_version: this.#latestVersion, update_id: String(number) }
    const body = this.wantsToLeave
      ? await client.send('POST', `/game/matches/${matchId}/leave`, { user_id: this.name })
      : await client.move(matchId, fields)

    const response = JSON.parse(body)
    if ('left' in response) this.#receive(response)
  }

  #receive({ match_id: matchId, status, left, state_version: stateVersion = 0, log }: LogMatch): void {
    const hasLeft = left.includes(this.name)
    if (hasLeft && !this.#isOver) this.#history.count('player left')
    this.#matchId = matchId
    this.#isOver ||= hasLeft || status === 'ended'

    // A match without `log` claims that nothing has been logged.
    this.#apply('a match', log ?? { after: 0, through: stateVersion, entries: [] })
    if (this.#cursor < this.#latestVersion && !this.#isFetching) void this.#fetchGap()
  }

  #apply(source: string, range: RangeView): void {
    this.#history.check(this.name, source, range)
    this.#latestVersion = Math.max(this.#latestVersion, range.through)
    if (range.after > this.#cursor) return

    this.entries.push(...range.entries.filter((entry) => entry.state_version > this.#cursor))
    this.#cursor = Math.max(this.#cursor, range.through)
  }

  async #fetchGap(): Promise<void> {
    this.#history.count('gap fetched')
    this.#isFetching = true
    while (this.#cursor < this.#latestVersion) this.#apply('a page', await this.#readPage(this.#cursor))
    this.#isFetching = false
  }

  /** Reads the whole log again, which also checks the chunks that no gap needed. */
  async #replay(): Promise<void> {
    const entries: EntryView[] = []
    for (let after = 0, hasMore = true; hasMore;) {
      const page = await this.#readPage(after)
      entries.push(...page.entries)
      after = page.through
      hasMore = page.has_more
    }
    this.#history.check(this.name, 'the replay', { after: 0, through: Infinity, entries })
  }

  async #readPage(after: number): Promise<RangeView & { readonly has_more: boolean }> {
    const path = `/game/matches/${this.#matchId}/log?after=${after}&user_id=${this.name}`
    const page = JSON.parse(await this.#client.send('GET', path))
    if ('code' in page) this.#history.fail('a request was rejected for no reason', `${path}: ${page.code}`)
    if (page.has_more) this.#history.count('page with more')
    return { after, through: after, entries: [], ...page }
  }
}

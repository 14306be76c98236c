import { setTimeout as sleep } from 'node:timers/promises'
import { type Client, type Delayed, Room } from '@colyseus/core'
import { schema, type SchemaType, t } from '@colyseus/schema'
import { type Allocation, HostedMatch } from './hosted-match.ts'

const WINNING_SCORE = 10
/** Gamemesh accepts one save per second. */
const SAVE_INTERVAL_MS = 1_000
const EMPTY_TIMEOUT_MS = 30_000

const RaceState = schema({ scores: t.map('number') }, 'RaceState')
export type RaceState = SchemaType<typeof RaceState>

/** The first player to click ten times wins. */
export class RaceRoom extends Room<{ state: RaceState }> {
  override state = new RaceState()
  // The room stays open while it is empty, so that players have time to join or reconnect.
  override autoDispose = false
  override maxMessagesPerSecond = 50
  #match!: HostedMatch
  #emptyTimer?: Delayed
  #hasUnsavedChanges = false

  override messages = {
    click: ({ auth: { userId } }: Client) => {
      if (this.#winner() !== undefined) return
      this.state.scores.set(userId, (this.state.scores.get(userId) ?? 0) + 1)
      this.#hasUnsavedChanges = true
    },
    ping: () => 'pong',
  }

  override onCreate(allocation: Allocation) {
    this.#match = new HostedMatch(allocation)
    // The state is null in a new match. After a failover, it is the previous game server's last save.
    const saved = allocation.state as { scores: Record<string, number> } | null
    for (const { user_id } of allocation.teams.flat()) this.state.scores.set(user_id, 0)
    for (const [userId, score] of Object.entries(saved?.scores ?? {})) this.state.scores.set(userId, score)
    this.#closeIfEmpty()
    void this.#run()
  }

  override onAuth(_client: Client, options: { joinToken?: unknown }) {
    const userId = this.#match.authenticate(options.joinToken)
    return userId !== undefined && { userId }
  }

  override onJoin() {
    this.#emptyTimer?.clear()
  }

  override onLeave() {
    this.#closeIfEmpty()
  }

  async #run() {
    try {
      do {
        await sleep(SAVE_INTERVAL_MS)
        await this.#saveOrSendHeartbeat()
      } while (this.#winner() === undefined)
      // End the match before disconnecting the players, or they would report this server as unreachable.
      await this.#match.end({ winner: this.#winner(), scores: Object.fromEntries(this.state.scores) })
    } catch (error) {
      console.error(`Process ${process.pid} is stopping. ${String(error)}`)
    }
    await this.disconnect()
  }

  /** Either request proves to Gamemesh that this server is alive. */
  #saveOrSendHeartbeat(): Promise<void> {
    if (!this.#hasUnsavedChanges) return this.#match.heartbeat()
    this.#hasUnsavedChanges = false
    return this.#match.save({ scores: Object.fromEntries(this.state.scores) })
  }

  #closeIfEmpty() {
    if (this.clients.length > 0) return
    this.#emptyTimer?.clear()
    this.#emptyTimer = this.clock.setTimeout(() => this.disconnect(), EMPTY_TIMEOUT_MS)
  }

  #winner(): string | undefined {
    return [...this.state.scores].find(([, score]) => score >= WINNING_SCORE)?.[0]
  }
}

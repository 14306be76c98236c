import { between } from '#src/base/rng.ts'
import type { FleetWorld } from '../fleet-world.ts'
import { PlayerClient } from '../player-client.ts'
import { TURN_MS, type TurnState } from './turn-rules.ts'

interface TurnMatch {
  readonly match_id: string
  readonly state_version: number
  readonly state: TurnState | null
}

type ThinkingMs = (matchId: string, turn: number) => number

/** By default, moves within half of a turn after seeing it. */
export class TurnPlayer {
  hasStopped = false
  readonly closeCodes: (number | undefined)[] = []
  readonly #client: PlayerClient<TurnMatch>
  readonly #thinkingMs: ThinkingMs
  #turn = 0
  #offlineUntilMs = 0

  constructor(world: FleetWorld, userId: string, origins: readonly string[], thinkingMs?: ThinkingMs) {
    this.#client = new PlayerClient(world, userId, origins)
    this.#thinkingMs = thinkingMs ?? (() => between(this.#client.random, 0, TURN_MS / 2))
  }

  get userId(): string {
    return this.#client.userId
  }

  /** The server of the player's socket. */
  get origin(): string | undefined {
    return this.#client.socket?.origin
  }

  disconnectFor(durationMs: number): void {
    this.#offlineUntilMs = this.#client.runtime.monotonicNowMs() + durationMs
    this.#client.socket?.close()
  }

  async play(queue: string): Promise<void> {
    const client = this.#client
    const sessionId = await client.joinQueue(queue)

    for (;;) {
      this.closeCodes.push(await client.listen(sessionId, ({ match }) => void this.#takeTurn(match)))
      await client.backOff()
      while (client.runtime.monotonicNowMs() < this.#offlineUntilMs) await client.backOff()
    }
  }

  async #takeTurn(match: TurnMatch | undefined): Promise<void> {
    if (this.hasStopped || match?.state?.mover !== this.userId || match.state.turn <= this.#turn) return
    const { turn } = match.state
    this.#turn = turn

    await this.#client.runtime.sleep(this.#thinkingMs(match.match_id, turn))
    const fields = { move: turn, state_version: match.state_version, update_id: String(turn) }
    await this.#client.move(match.match_id, fields)
  }
}

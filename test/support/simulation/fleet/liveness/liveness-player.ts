import { between } from '#src/base/rng.ts'
import type { FleetWorld } from '../fleet-world.ts'
import { type ClientRequest, FailoverClient } from './failover-client.ts'
import { type Game, type LivenessHistory, turnName } from './liveness-history.ts'
import type { Action, GameState } from './liveness-rules.ts'

const SHORTEST_THINKING_MS = 500
const LONGEST_THINKING_MS = 4_000
const TICKET_POLL_MS = 8_000
const HOSTILE_READ_INTERVAL_MS = 2_000

interface MatchView {
  readonly match_id: string
  readonly status: string
  readonly state_version: number
  readonly state?: GameState | null
}

export interface PlayerOptions {
  readonly userId: string
  /** The servers that the player uses, in order of preference. */
  readonly origins: readonly string[]
  readonly game?: Game
  /** The faulty server to which a hostile player also sends requests. */
  readonly target?: string | undefined
}

/** Follows a game's script, and reports each wait to the checker. */
export class LivenessPlayer {
  readonly #history: LivenessHistory
  readonly #options: PlayerOptions
  readonly #client: FailoverClient<MatchView>
  #sessionId: string | undefined
  #matchId: string | undefined
  #turn = 0
  #pendingMove: Promise<void> | undefined

  constructor(world: FleetWorld, history: LivenessHistory, options: PlayerOptions) {
    this.#history = history
    this.#options = options
    this.#client = new FailoverClient(world, options.userId, options.origins)
  }

  async start(duty: 'start' | 'forwarded start' = 'start'): Promise<void> {
    const { userId, game } = this.#options
    this.#history.expect(duty, userId, game)
    const { body } = await this.#client.send({
      method: 'POST',
      path: '/game/start',
      headers: { 'idempotency-key': userId },
      body: { user_id: userId },
    })
    this.#sessionId = JSON.parse(body).session_id
    if (this.#sessionId) this.#history.fulfill(duty, userId)
  }

  /** Starts a session, and keeps a socket open in the background. */
  async connect(): Promise<void> {
    await this.start()
    if (this.#sessionId) void this.#stayConnected()
  }

  /** Opens one socket at a server that loses the store at `lostAtMs`. That server must then close the socket. */
  async waitForDisconnect(lostAtMs: number): Promise<void> {
    const { userId, origins } = this.#options
    await this.start()

    this.#history.expect('disconnect', userId, undefined, lostAtMs - this.#client.runtime.monotonicNowMs())
    const url = new URL(`/game/sessions/${this.#sessionId}/live`, origins[0])
    await this.#client.listen(url, { opened: () => {}, message: () => {} })
    this.#history.fulfill('disconnect', userId)
  }

  async play(game: Game): Promise<void> {
    const { userId } = this.#options
    const path = `/game/players/${userId}/ticket`
    this.#history.expect(`${game.queue} match`, userId, game)

    let request: ClientRequest<MatchView> = {
      method: 'PUT',
      path,
      body: { queue: game.queue, pool: game.name, number: 1 },
    }
    while (!this.#matchId) {
      const { body } = await this.#client.send(request)
      this.#see(JSON.parse(body).match)
      await this.#client.runtime.sleep(TICKET_POLL_MS)
      request = { method: 'GET', path }
    }
  }

  async #stayConnected(): Promise<void> {
    const { userId, game } = this.#options
    const query = () => (game?.queue === 'live' && this.#turn > 0 ? '?playing=true' : '')
    await this.#client.stayConnected(() => `/game/sessions/${this.#sessionId}/live${query()}`, {
      opened: () => this.#watch(),
      message: ({ match }) => this.#see(match),
    })
    this.#history.recordSessionEnd(userId)
  }

  #watch(): void {
    const { socket } = this.#client
    if (this.#options.game?.queue === 'async' && this.#matchId && socket?.isOpen)
      socket.send({ type: 'watch_matches', ids: [this.#matchId] })
  }

  #see(match: MatchView | undefined): void {
    const { userId, game, target } = this.#options
    if (!match || !game) return
    if (!this.#matchId) {
      this.#matchId = match.match_id
      this.#watch()
      if (target) void this.#keepReading(target)
    }

    const { turn = 0, mover } = match.state ?? {}
    const isNewTurn = turn > this.#turn
    if (isNewTurn) {
      this.#turn = turn
      this.#history.recordView(game, userId, turn)
    }

    if (match.status === 'ended' || (turn >= game.idleTurn && !game.isAttended)) void this.#quit()
    else if (isNewTurn && mover === userId && turn < game.idleTurn) {
      const previous = this.#pendingMove
      this.#pendingMove = this.#move(game, match, turn).then(() => previous)
    }
  }

  async #move(game: Game, { match_id: matchId, state_version }: MatchView, turn: number): Promise<void> {
    const { userId, target } = this.#options
    const { runtime, random } = this.#client
    await runtime.sleep(between(random, SHORTEST_THINKING_MS, LONGEST_THINKING_MS))

    const move: Action = { sentAtMs: runtime.monotonicNowMs(), requestsTask: turn === game.taskTurn }
    const fields = { move, state_version, update_id: String(turn) }
    const request: ClientRequest<MatchView> = {
      method: 'POST',
      path: `/game/matches/${matchId}/moves`,
      body: { user_id: userId, ...fields },
      onSocket: (socket) => socket.move(matchId, fields),
    }
    if (target && (await this.#client.sendOnce(target, request))?.status === 200) return

    this.#history.expect('move', turnName(userId, turn), game)
    const { status, body } = await this.#client.send(request)
    const response = JSON.parse(body)
    // The checker reports the early end of a match by itself.
    if (status === 200 || response.code === 'match_ended')
      this.#history.fulfill('move', turnName(userId, turn))
    if (status === 200) this.#see(response)
  }

  async #keepReading(target: string): Promise<void> {
    const path = `/game/matches/${this.#matchId}?user_id=${this.#options.userId}`
    for (;;) {
      void this.#client.sendOnce(target, { method: 'GET', path })
      await this.#client.runtime.sleep(HOSTILE_READ_INTERVAL_MS)
    }
  }

  async #quit(): Promise<void> {
    await this.#pendingMove
    this.#client.quit()
  }
}

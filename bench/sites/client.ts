import { randomUUID } from 'node:crypto'
import type { Site } from '../../test/support/sites/addresses.ts'
import { type Api, type ApiResponse, createApi } from '../../test/support/sites/api.ts'
import type { Sample } from './report.ts'

/** Sends one request at a time to the server at its own site, and records how long each takes. */
export class Client {
  readonly samples: Sample[] = []
  readonly #site: Site
  readonly #api: Api
  #score = 0
  #match: { readonly matchId: string; readonly userId: string } | undefined

  constructor(site: Site, url: string) {
    this.#site = site
    this.#api = createApi(url)
  }

  /** Ignores failures, because the first requests to a cold JVM can time out. */
  async warmUp(rounds: number): Promise<void> {
    for (let round = 0; round < rounds; round++) await this.playNewSessions(1).catch(() => {})
  }

  /** Plays one short session per round, each as a new user. */
  async playNewSessions(rounds: number): Promise<void> {
    for (let round = 0; round < rounds; round++) {
      const userId = randomUUID()
      const sessionId = await this.#start(userId)
      await this.#play(userId, sessionId)
      await this.#exit(sessionId)
    }
  }

  /**
   * Plays a user's second session. The rounds count only once it is older than the TTL and depends on its heartbeats.
   */
  async playOldSession(rounds: number, ttlMs: number): Promise<void> {
    const userId = randomUUID()
    await this.#exit(await this.#start(userId))
    this.samples.length = 0
    const sessionId = await this.#start(userId)
    const oldAtMs = performance.now() + ttlMs
    while (performance.now() < oldAtMs) await this.#play(userId, sessionId)
    // Keep only the start.
    this.samples.length = 1
    for (let round = 0; round < rounds; round++) await this.#play(userId, sessionId)
    await this.#exit(sessionId)
  }

  async #start(userId: string): Promise<string> {
    const body = await this.#time('start', 201, 'active', () => this.#api.start(userId))
    return body.session_id ?? ''
  }

  async #play(userId: string, sessionId: string): Promise<void> {
    await this.#time('resume', 200, 'active', () => this.#api.start(userId))
    await this.#time('lookup', 200, 'active', () => this.#api.lookup(sessionId))
    await this.#time('heartbeat', 200, 'active', () => this.#api.heartbeat(sessionId))
    await this.#time('score', 200, undefined, () => this.#api.score(userId, ++this.#score))
    const { matchId, userId: playerId } = (this.#match ??= await this.#startMatch())
    const move = { user_id: playerId, move: 1, state_version: 0 }
    await this.#time('move', 200, 'running', () => this.#api.postToMatch(matchId, 'moves', move))
  }

  /** Starts a one-player match with rules, in which no move is contended. */
  async #startMatch() {
    const userId = randomUUID()
    const matchId = (await this.#api.createLobby(userId, 'solo')).body.match?.match_id ?? ''
    await this.#api.postToMatch(matchId, 'start', { user_id: userId })
    return { matchId, userId }
  }

  async #exit(sessionId: string): Promise<void> {
    await this.#time('exit', 200, 'exited', () => this.#api.exit(sessionId))
  }

  async #time(
    operation: Sample['operation'],
    httpStatus: number,
    expectedStatus: string | undefined,
    send: () => Promise<ApiResponse>,
  ): Promise<ApiResponse['body']> {
    const startMs = performance.now()
    const { status, body } = await send()
    if (status !== httpStatus || body.status !== expectedStatus)
      throw new Error(`${operation} in ${this.#site} returned ${status} ${JSON.stringify(body)}`)
    this.samples.push({ operation, site: this.#site, ms: performance.now() - startMs })
    return body
  }
}

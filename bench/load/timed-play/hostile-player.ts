import { randomUUID } from 'node:crypto'
import { Readable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { Agent, request } from 'undici'
import { WebSocket } from 'ws'
import { playerToken } from './arena.ts'
import type { Duel } from './duel.ts'

/** Each attack waits for its response, so that a flood cannot saturate this process, which also measures. */
const LOOPS_PER_ATTACK = 4
const PAUSE_MS = 100
const SOCKET_LIFETIME_MS = 1_000
const SLOW_BODY_MS = 4_000

/** A duel's idle player, who tries to delay the timer with illegal moves, reads, reconnects and slow bodies. */
export class HostilePlayer implements Disposable {
  /** Shows that the flood reaches the rules. */
  illegalMoves = 0
  readonly #headers: Record<string, string>
  readonly #agent = new Agent()
  #isStopped = false

  constructor(urls: readonly string[], { matchId, sessions: [, { id, userId }] }: Duel) {
    this.#headers = { authorization: `Bearer ${playerToken(userId)}`, 'content-type': 'application/json' }

    const attacks = urls.flatMap((url) => [
      () => this.#send('GET', `${url}/game/matches/${matchId}`, null),
      () => this.#send('POST', `${url}/game/matches/${matchId}/moves`, illegalMove(userId)),
      () =>
        this.#send(
          'POST',
          `${url}/game/matches/${matchId}/moves`,
          Readable.from(slowly(illegalMove(userId))),
        ),
      () => this.#reconnect(`${url}/game/sessions/${id}/live`),
    ])
    for (const attack of attacks)
      for (let loop = 0; loop < LOOPS_PER_ATTACK; loop++) void this.#repeat(attack)
  }

  [Symbol.dispose](): void {
    this.#isStopped = true
    void this.#agent.destroy()
  }

  async #repeat(attack: () => Promise<void>): Promise<void> {
    while (!this.#isStopped) {
      // A server may drop this player's connections.
      await attack().catch(() => {})
      await sleep(PAUSE_MS)
    }
  }

  async #send(method: string, url: string, body: string | Readable | null): Promise<void> {
    const response = await request(url, { method, body, headers: this.#headers, dispatcher: this.#agent })
    if ((await response.body.text()).includes('illegal_move')) this.illegalMoves++
  }

  async #reconnect(url: string): Promise<void> {
    const socket = new WebSocket(url, { headers: this.#headers }).on('error', () => {})
    await sleep(SOCKET_LIFETIME_MS)
    socket.terminate()
  }
}

function illegalMove(userId: string): string {
  return JSON.stringify({ user_id: userId, move: { turn: -1 }, state_version: 0, update_id: randomUUID() })
}

/** Delays the last byte, so that some requests begin before the deadline and end after it. */
async function* slowly(json: string): AsyncGenerator<string> {
  yield json.slice(0, -1)
  await sleep(SLOW_BODY_MS)
  yield json.slice(-1)
}

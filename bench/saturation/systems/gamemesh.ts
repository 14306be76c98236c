import { randomInt, randomUUID } from 'node:crypto'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { writeQueueFile } from '../../../test/support/queues.ts'
import type { Env } from '../../../test/support/server-process.ts'
import type { Move } from '../../play/rules.ts'
import type { Departure, Seat } from '../../play/table.ts'
import { CLI_ENTRY } from '../options.ts'
import { isSuccess, numberAfter, RawHttpClient, RawWebSocket, type Wire } from '../wire.ts'
import { playerToken, readTurn, type System } from './system.ts'

const QUEUE = {
  teams: 2,
  team_size: 1,
  latency_ms: [10_000, 10_000],
  rules: join(import.meta.dirname, '../rules.ts'),
}
const MOVE_ATTEMPTS = 20
const RETRY_MS = 500
/** The most entries that one move can log, and that a row holds without a chunk. */
const MAX_LOG_ENTRIES = 21

interface GameOptions {
  readonly storeEnv?: Env
  /** If true, each move logs an entry. */
  readonly hasLog?: boolean
  /** Overrides settings of the queue, such as its rules. */
  readonly queue?: object
}

/** Uses the embedded store by default, so that the process's CPU time includes saving each move. */
export function gamemesh(
  name: string,
  checkout: string,
  { storeEnv, hasLog = false, queue }: GameOptions = {},
): System {
  const transport = acceptsSocketMoves(checkout) ? 'socket' : 'http'
  return {
    name,
    args: [join(checkout, CLI_ENTRY), 'serve'],
    env: (folder) => ({
      STORAGE: 'embedded',
      DATA_DIR: join(folder, 'data'),
      MATCH_QUEUES: writeQueueFile(folder, { cards: { ...QUEUE, ...queue } }),
      SESSION_TTL_SECONDS: '300',
      MAX_WEBSOCKETS: '1000000',
      ...storeEnv,
    }),
    runtime: 'node',
    clientsPing: true,
    seatPlayers(wire, userIds) {
      const pool = randomUUID().slice(0, 13)
      return Promise.all(userIds.map((userId) => new Player(wire, userId, transport, hasLog).join(pool)))
    },
  }
}

/** An older checkout, which `--baseline` can name, accepts moves only over HTTP. */
function acceptsSocketMoves(checkout: string): boolean {
  return existsSync(join(checkout, 'src/client/socket-moves.ts'))
}

class Player implements Seat {
  readonly #wire: Wire
  readonly #userId: string
  readonly #token: string
  readonly #http: RawHttpClient
  readonly #transport: 'socket' | 'http'
  readonly #hasLog: boolean
  #socket: RawWebSocket | undefined
  /** The last move on the socket. */
  #moveMessage = ''
  #sessionId = ''
  #matchId = ''
  #stateVersion = 0
  #onView: Parameters<Seat['onView']>[0] | undefined

  constructor(wire: Wire, userId: string, transport: 'socket' | 'http', hasLog: boolean) {
    this.#transport = transport
    this.#hasLog = hasLog
    this.#wire = wire
    this.#userId = userId
    this.#token = playerToken(userId)
    this.#http = new RawHttpClient(wire, this.#token)
  }

  /** Resolves when the player has the first view of the match. */
  async join(pool: string): Promise<this> {
    const session = await this.#http.call<{ session_id: string }>('POST', '/game/start', {
      user_id: this.#userId,
    })
    this.#sessionId = session.session_id
    const socket = new RawWebSocket(this.#wire, `/game/sessions/${session.session_id}/live`)
    await socket.opened

    const authenticated = nextMessage(socket, (message) => message.startsWith('{"type":"session"'))
    socket.send(JSON.stringify({ type: 'token', token: this.#token }))
    await authenticated

    const [firstView] = await Promise.all([
      nextMessage(socket, (message) => readTurn(message) !== undefined),
      this.#http.call('PUT', `/game/players/${this.#userId}/ticket`, { queue: 'cards', pool }),
    ])
    this.#matchId = JSON.parse(firstView).match.match_id
    this.#readView(firstView)
    socket.onMessage = (message) => this.#receive(message)
    this.#socket = socket
    if (this.#transport === 'socket') this.#http.close()
    return this
  }

  async leave(departure: Departure): Promise<void> {
    this.#socket?.close()
    if (departure === 'exit') await this.#http.call('POST', '/game/exit', { session_id: this.#sessionId })
    this.#http.close()
  }

  onView(listener: Parameters<Seat['onView']>[0]): void {
    this.#onView = listener
  }

  send(move: Move): Promise<void> | void {
    const fields = {
      // An ID as short as the real client's comes back in `applied_update_ids`.
      update_id: randomUUID().slice(0, 8),
      state_version: this.#stateVersion,
      move: this.#hasLog ? { ...move, logEntries: this.#countLogEntries() } : move,
    }
    if (this.#transport === 'http') return this.#post({ ...fields, user_id: this.#userId })

    this.#moveMessage = JSON.stringify({ type: 'move', match_id: this.#matchId, ...fields })
    this.#socket?.send(this.#moveMessage)
  }

  /**
   * A match gets few moves in a run.
   * Its first move logs a random amount, so that rows and chunks are as in a long game.
   */
  #countLogEntries(): number {
    return this.#stateVersion === 1 ? randomInt(1, MAX_LOG_ENTRIES + 1) : 1
  }

  /** A move that keeps failing ends the run when its `Table` times out. */
  #receive(message: string): void {
    if (!message.startsWith('{"type":"move_failed"')) return this.#readView(message)

    this.#wire.countError(`a move was retried after status ${numberAfter(message, '"status":')}`)
    const failed = this.#moveMessage
    setTimeout(() => this.#socket?.send(failed), RETRY_MS)
  }

  async #post(body: object): Promise<void> {
    for (let attempt = 0; attempt < MOVE_ATTEMPTS; attempt++) {
      const response = await this.#http.request('POST', `/game/matches/${this.#matchId}/moves`, body)
      if (isSuccess(response)) return this.#readView(response.body)

      this.#wire.countError(`a move was retried after status ${response.status}`)
      await sleep(RETRY_MS)
    }
    throw new Error(`a move failed ${MOVE_ATTEMPTS} times`)
  }

  /** Ignores the message's type, which differs between the checkouts that the benchmark compares. */
  #readView(message: string): void {
    const turn = readTurn(message)
    if (turn === undefined) return

    // A response and a socket message can arrive in either order.
    this.#stateVersion = Math.max(this.#stateVersion, numberAfter(message, '"state_version":') ?? 0)
    this.#onView?.({ turn })
  }
}

function nextMessage(socket: RawWebSocket, isWanted: (message: string) => boolean): Promise<string> {
  return new Promise((resolve) => {
    socket.onMessage = (message) => {
      if (isWanted(message)) resolve(message)
    }
  })
}

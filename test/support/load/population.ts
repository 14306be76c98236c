import { randomInt } from 'node:crypto'
import { connect, type ConnectOptions, type GameSession, type Match } from '#src/client/index.ts'
import { eventually } from '../eventually.ts'
import { inParallel } from './server-cluster.ts'
import { Pacer } from './pacer.ts'

export const SCORE_INTERVAL_MS = 10_000
const MOVE_INTERVAL_MS = 5_000
const CONCURRENCY = 16
const REQUEST_TIMEOUT_MS = 6_000

export interface PopulationOptions {
  readonly size: number
  /** The share of the players who are in a match. */
  readonly inMatches?: number
  /** Idle players only keep their sockets open. */
  readonly isIdle?: boolean
}

/** The number of moves that each player of a match has made. */
type MatchState = Record<string, number>

export interface Player {
  readonly home: 'eu' | 'us'
  readonly session: GameSession
  match?: Match<{ state: MatchState }>
  score: number
  savedScore: number
  savedMoves: number
  isMoving: boolean
  isLive: boolean
  disconnects: number
  relocatedAtMs?: number
  hasEnded: boolean
}

export interface SentScore {
  readonly player: Player
  readonly sentAtMs: number
  /** Infinity until this score, or a later score that replaced it, is acknowledged. */
  savedAtMs: number
}

/**
 * Players who use the real client. Each player watches one player in the other region and saves a higher score every
 * 10 s. A player who is in a match also makes a move every 5 s.
 */
export class Population implements Disposable {
  readonly players: Player[] = []
  readonly scores: SentScore[] = []
  readonly scorePacer = new Pacer(this.players, SCORE_INTERVAL_MS, (player) => this.#saveScore(player))
  socketsOpened = 0
  readonly #urls: readonly string[]
  readonly #inMatches: Player[] = []
  readonly #movePacer = new Pacer(this.#inMatches, MOVE_INTERVAL_MS, (player) => this.#move(player))
  readonly #socketsBySession = new Map<string, WebSocket>()
  readonly #WebSocket = globalThis.WebSocket

  constructor(urls: readonly string[]) {
    this.#urls = urls
    globalThis.WebSocket = new Proxy(this.#WebSocket, {
      construct: (Socket, [url]: [string]) => {
        const socket = new Socket(url)
        this.socketsOpened++
        this.#socketsBySession.set(/sessions\/([^/]+)/.exec(url)?.[1] ?? '', socket)
        return socket
      },
    })
  }

  /** Adds players until the population has the given size. */
  async join({ size, inMatches = 0, isIdle = false }: PopulationOptions): Promise<void> {
    this.scorePacer.speed = 0
    const indexes = Array.from({ length: size }, (_, index) => index).slice(this.players.length)
    const joined: Player[] = []
    await inParallel(indexes, async (index) => (joined[index] = await this.#connect(index)), CONCURRENCY)
    this.players.push(...joined.flat())
    await eventually('every player is connected', async () => this.players.every(({ isLive }) => isLive))
    const pairs = Math.round((size * inMatches) / 2)
    await Promise.all(
      this.players.slice(0, 2 * pairs).map(async (player, index) => {
        player.match = await player.session.play<{ state: MatchState }>('duel', {
          pool: `pair-${index >> 1}`,
        })
        // Shuffled, so that opponents do not always move at the same moment.
        this.#inMatches.splice(randomInt(this.#inMatches.length + 1), 0, player)
      }),
    )
    this.scorePacer.speed = isIdle ? 0 : 1
  }

  /** Returns the socket that the player's client opened last. */
  socketOf({ session }: Player): WebSocket | undefined {
    return this.#socketsBySession.get(session.id)
  }

  /** Returns when the first score that the player sent after `afterMs` was saved, or Infinity. */
  firstSaveMs(player: Player, afterMs: number): number {
    const first = this.scores.find((score) => score.player === player && score.sentAtMs > afterMs)
    return first?.savedAtMs ?? Infinity
  }

  /** Waits until each of the players has saved a score that it sent after this call. */
  async waitForNewScores(players: readonly Player[] = this.players): Promise<void> {
    const nowMs = performance.now()
    await eventually('every player has saved a new score', () =>
      players.every((player) => this.firstSaveMs(player, nowMs) < Infinity),
    )
  }

  /** Stops playing and disconnects every player. */
  stop(): void {
    this.scorePacer[Symbol.dispose]()
    this.#movePacer[Symbol.dispose]()
    for (const { session } of this.players) session.disconnect()
  }

  /** Returns the number of players for whom the store lacks an acknowledged score or move. */
  async countLosses(): Promise<number> {
    let losses = 0
    const check = async ({ session: { userId }, match, savedScore, savedMoves }: Player) => {
      const { score = 0 } = await this.#get<{ score?: number }>(`/game/players/${userId}`)
      const row = match && (await this.#get<{ state?: MatchState }>(`/game/matches/${match.id}`))
      if (score < savedScore || (row?.state?.[userId] ?? 0) < savedMoves) losses++
    }
    await inParallel(this.players, check, CONCURRENCY)
    return losses
  }

  [Symbol.dispose](): void {
    this.stop()
    globalThis.WebSocket = this.#WebSocket
  }

  async #connect(index: number): Promise<Player> {
    const home = index % 2 === 0 ? 'eu' : 'us'
    const session = await startSession(this.#urls, `player-${index}`, home)
    const player: Player = {
      home,
      session,
      score: randomInt(1_000),
      savedScore: 0,
      savedMoves: 0,
      isMoving: false,
      isLive: false,
      disconnects: 0,
      hasEnded: false,
    }
    session.watch([`player-${index ^ 1}`])
    session.on('connection', ({ status }) => {
      player.isLive = status === 'live'
      if (!player.isLive) player.disconnects++
    })
    session.on('moved', () => (player.relocatedAtMs ??= performance.now()))
    session.on('ended', () => (player.hasEnded = true))
    return player
  }

  #saveScore(player: Player): void {
    const score = (player.score += randomInt(1, 21))
    const sent: SentScore = { player, sentAtMs: performance.now(), savedAtMs: Infinity }
    this.scores.push(sent)
    if (player.hasEnded) return
    player.session.setScore(score)
    void player.session.waitForSave().then((isSaved) => {
      if (!isSaved) return
      sent.savedAtMs = performance.now()
      player.savedScore = Math.max(player.savedScore, score)
    })
  }

  #move(player: Player): void {
    if (player.hasEnded || player.isMoving) return
    const { userId } = player.session
    player.isMoving = true
    player.match
      ?.update((state) => ({ ...state, [userId]: (state?.[userId] ?? 0) + 1 }))
      .then(() => player.savedMoves++)
      // A move that failed was not acknowledged, so it may be lost.
      .catch(() => {})
      .finally(() => (player.isMoving = false))
  }

  /** Retries until the main server responds, because it may still be recovering. */
  async #get<Body>(path: string): Promise<Body> {
    let body = ''
    await eventually(`${path} can be read`, async () => {
      const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS)
      const response = await fetch(this.#urls[0] + path, { signal }).catch(() => undefined)
      body = (await response?.text()) ?? ''
      return response?.status === 200 || response?.status === 404
    })
    return JSON.parse(body)
  }
}

/** Retries, because on a busy machine a start can time out or fall back to another region. */
export function startSession(
  urls: readonly string[],
  userId: string,
  region: string,
  options?: ConnectOptions,
): Promise<GameSession> {
  return eventually(`${userId} has a session in ${region}`, async () => {
    const client = await connect(urls, options)
    const session = await client.start(userId, { region })
    if (session.region === region) return session

    await session.exit()
    return undefined
  })
}

import { setTimeout as sleep } from 'node:timers/promises'
import { errorMessage } from '../../base/errors.ts'
import { type Gamemesh, connect, type GameSession } from '../../client/index.ts'
import { readEnvironment } from '../../platform/config/env.ts'
import type { ResponseTimes, DemoPlayer, DemoState } from '../../backend/console/state.ts'
import { printNotice } from '../terminal.ts'

/** Demo players leave automatically after this long. */
const PLAY_DURATION_MS = 10 * 60_000
const SCORE_INTERVAL_MS = 1_000
const RESPONSE_TIMEOUT_MS = 10_000
const REPORT_INTERVAL_MS = 250
const LATENCY_HISTORY_MINUTES = 5
const ARRIVAL_INTERVAL_MS = 40
const EXIT_TIMEOUT_MS = 3_000

export type PlayersState = Omit<DemoState, 'down' | 'kill'>
export type PlayersCommand = { readonly play: number } | { readonly forgetPauses: true }

/** A simulated player that uses the real game client. Its score increases about once per second. */
class Player {
  readonly session: GameSession
  readonly startRegion: string
  isLive = false
  score = 0
  /** When the player sent the score that is still unacknowledged. */
  pendingSinceMs: number | undefined

  constructor(session: GameSession) {
    this.session = session
    this.startRegion = session.region
    session.on('connection', ({ status }) => (this.isLive = status === 'live'))
  }

  snapshot(): DemoPlayer {
    const { id: sessionId, userId, region } = this.session
    return {
      id: userId,
      userId,
      sessionId,
      startRegion: this.startRegion,
      region,
      isLive: this.isLive,
    }
  }
}

/** Runs the demo players for `gamemesh up`, and measures the latency and interruptions that they experience. */
export class DemoPlayers {
  readonly #url: string
  readonly #token: ((userId: string) => string) | undefined
  readonly #report: (state: PlayersState) => void
  readonly #players = new Set<Player>()
  readonly #timers: readonly ReturnType<typeof setInterval>[]
  #scores = 0
  #unacknowledged = 0
  #longestPauseMs = 0
  #responseTimes: ResponseTimes[] = []
  #second: number[] = []
  #stopAtMs = 0
  #arrivals = 0
  #lastReport = ''
  #hasReportedRejection = false

  constructor(url: string, report: (state: PlayersState) => void, token?: (userId: string) => string) {
    this.#url = url
    this.#report = report
    this.#token = token
    this.#timers = [
      setInterval(() => this.#printNotice(), REPORT_INTERVAL_MS),
      setInterval(() => this.#endSecond(), SCORE_INTERVAL_MS),
    ]
  }

  /** Adds or removes players until `count` are playing. */
  async play(count: number): Promise<void> {
    const arrival = ++this.#arrivals
    const surplus = [...this.#players].slice(count)
    await Promise.all(surplus.map((player) => this.#leave(player)))
    if (count === 0) return this.#resetStats()
    this.#stopAtMs = Date.now() + PLAY_DURATION_MS
    while (this.#players.size < count && arrival === this.#arrivals) {
      await this.#arrive()
      await new Promise((resolve) => setTimeout(resolve, ARRIVAL_INTERVAL_MS))
    }
  }

  forgetPauses(): void {
    this.#longestPauseMs = 0
  }

  async close(): Promise<void> {
    for (const timer of this.#timers) clearInterval(timer)
    const exited = this.play(0)
    await Promise.race([exited, sleep(EXIT_TIMEOUT_MS, undefined, { ref: false })])
  }

  async #arrive(): Promise<void> {
    const userId = `player-${crypto.randomUUID().slice(0, 8)}`
    const token = this.#token?.(userId)
    const client: Gamemesh = await connect(this.#url, token === undefined ? {} : { token })
    // All regions run on one machine and have the same latency, so each player picks a home region at random.
    const home = client.regions[Math.floor(Math.random() * client.regions.length)]
    const player = new Player(await client.start(userId, home && { region: home.region }))
    player.session.on('ended', () => this.#players.delete(player))
    this.#players.add(player)
    this.#keepScoring(player).catch((error: unknown) => {
      player.pendingSinceMs = undefined
      if (!this.#hasReportedRejection)
        printNotice(`the demo players cannot save scores, but they stay connected: ${errorMessage(error)}`)
      this.#hasReportedRejection = true
    })
  }

  async #keepScoring(player: Player): Promise<void> {
    while (this.#players.has(player)) {
      player.pendingSinceMs = performance.now()
      player.session.setScore(++player.score)
      await player.session.waitForSave()
      const waitedMs = performance.now() - player.pendingSinceMs
      player.pendingSinceMs = undefined
      if (!this.#players.has(player)) return
      this.#scores += 1
      this.#second.push(waitedMs)
      if (waitedMs > RESPONSE_TIMEOUT_MS) this.#unacknowledged += 1
      this.#longestPauseMs = Math.max(this.#longestPauseMs, waitedMs)
      await new Promise((resolve) => setTimeout(resolve, SCORE_INTERVAL_MS * (0.8 + Math.random() * 0.4)))
    }
  }

  async #leave(player: Player): Promise<void> {
    this.#players.delete(player)
    await player.session.exit().catch(() => player.session.disconnect())
  }

  #resetStats(): void {
    this.#scores = this.#unacknowledged = this.#longestPauseMs = 0
    this.#responseTimes = []
    this.#second = []
  }

  #endSecond(): void {
    if (this.#players.size > 0 && Date.now() > this.#stopAtMs) return void this.play(0)
    if (this.#players.size === 0) return
    const nowMs = performance.now()
    const waiting = [...this.#players].flatMap(({ pendingSinceMs }) =>
      pendingSinceMs ? nowMs - pendingSinceMs : [],
    )
    const times = this.#second.concat(waiting).sort((a, b) => a - b)
    this.#second = []
    this.#longestPauseMs = Math.max(this.#longestPauseMs, ...waiting)
    const rounded = (ms = 0) => Math.round(ms * 10) / 10
    const median = rounded(times[Math.floor(times.length / 2)])
    this.#responseTimes.push([Date.now(), median, rounded(times.at(-1))])
    if (this.#responseTimes.length > LATENCY_HISTORY_MINUTES * 60) this.#responseTimes.shift()
  }

  #printNotice(): void {
    const state: PlayersState = {
      players: [...this.#players].map((player) => player.snapshot()),
      scores: this.#scores,
      unacknowledged: this.#unacknowledged,
      longestPauseMs: Math.round(this.#longestPauseMs),
      responseTimes: this.#responseTimes,
    }
    const text = JSON.stringify(state)
    if (text === this.#lastReport) return
    this.#lastReport = text
    this.#report(state)
  }
}

/** `gamemesh demo-players URL` runs the demo players. `gamemesh up` starts it as a child process. */
export async function demoPlayers([url = '']: readonly string[]): Promise<number> {
  const { environment } = readEnvironment()
  const [secret = ''] = (environment['PLAYER_KEY'] ?? '').split(',')
  const tokens = secret === '' ? undefined : await import('../../backend/auth/player-tokens.ts')
  const players = new DemoPlayers(
    url,
    // Without the callback, sending after the supervisor has disconnected would crash this process.
    (state) => process.send?.(state, () => {}),
    tokens &&
      ((userId) =>
        tokens.signPlayerToken(secret, userId, environment['PLAYER_AUDIENCE'], environment['PLAYER_ISSUER'])),
  )
  process.on('message', (message: PlayersCommand) => {
    if ('forgetPauses' in message) players.forgetPauses()
    else
      players
        .play(message.play)
        .catch((error: unknown) => printNotice(`cannot add demo players: ${errorMessage(error)}`))
  })
  await new Promise((resolve) => process.once('SIGTERM', resolve))
  await players.close()
  return 0
}

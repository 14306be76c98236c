import { parseBigIntJson } from '#src/base/exact-json.ts'
import { between, type RandomStream } from '#src/base/rng.ts'
import type { SessionStatus } from '#src/backend/sessions/session.ts'
import { GamemeshError } from '#src/client/errors.ts'
import { Scores } from '#src/client/scores.ts'
import type { SimProcess } from '../world/sim-process.ts'
import { SimSocket } from '../world/sim-socket.ts'
import { pick } from './fleet-plan.ts'
import type { FleetServer } from './fleet-server.ts'
import type { FleetWorld } from './fleet-world.ts'
import type { Feed, SentScore } from './history/feeds.ts'

const ROUND_MS = 1_000
const SHORTEST_PAUSE_MS = 50
const LONGEST_PAUSE_MS = 1_000
const PING_AFTER_MS = 5_000
const IDLE_TIMEOUT_MS = 10_000
/** If a score is not acknowledged within this time, the client reconnects and resends it. */
const REPLY_TIMEOUT_MS = 1_500
const SCORE_SHARE = 0.7
/** A score is a random multiple of this number plus its index in the run, so scores are unique, and rise and fall. */
const SCORE_STEP = 1_000_000
const LEAVES_SHARE = 0.03
const WATCHES_TOP_SHARE = 0.5
/** The close code of a feed whose session has ended. */
const ENDED = 1000

/** The fields of a feed message that the checker uses. */
type FeedMessage =
  | {
      readonly type: 'session'
      readonly version: bigint
      readonly status: SessionStatus
      readonly region: string
    }
  | {
      readonly type: 'players'
      readonly players: ReadonlyArray<{ readonly id: string; readonly timestamp: bigint }>
      readonly removed?: readonly string[]
    }
  | { readonly type: 'saved' | 'error' }
  | { readonly type: 'pong' | 'busy' }

/**
 * The WebSocket side of a simulated game client. It follows a session on a random server, sends scores and watches
 * players.
 */
export class LiveClient {
  readonly #world: FleetWorld
  readonly #simProcess: SimProcess
  readonly #random: RandomStream
  readonly #userId: string
  readonly #servers: readonly FleetServer[]
  #sessionId: string | undefined
  #startedAtMs: number | undefined
  #version = 0
  /** The session's region, as of the last session message. */
  #region: string | undefined
  #socket: SimSocket | undefined
  #feed: Feed | undefined
  #lastMessageAtMs = 0
  /** The real client's stamping logic, and the scores that were given to it. Each session starts afresh. */
  #writer = { scores: new Scores(), sent: new Array<SentScore>() }
  /** When the oldest unacknowledged score was sent. */
  #waitsSinceMs: number | undefined
  #isFinishing = false

  constructor(world: FleetWorld, simProcess: SimProcess, userId: string, servers: readonly FleetServer[]) {
    this.#world = world
    this.#simProcess = simProcess
    this.#userId = userId
    this.#servers = servers
    this.#random = world.random(`live ${simProcess.name}`)
    this.#next()
  }

  get name(): string {
    return this.#simProcess.name
  }

  /** The name of the server that the client is connected or connecting to. */
  get server(): string | undefined {
    return this.#feed?.server
  }

  /** Switches to the player's current session. After a deletion, a new session can have the same ID. */
  follow(sessionId: string, startedAtMs: number | undefined): void {
    if (sessionId === this.#sessionId && startedAtMs === this.#startedAtMs) return
    this.#leave()
    this.#sessionId = sessionId
    this.#startedAtMs = startedAtMs
    this.#version = 0
    this.#region = undefined
    const { scheduler } = this.#world
    const scores = new Scores(() => ({ monotonicMs: scheduler.nowMs, wallMs: scheduler.nowMs }))
    this.#writer = { scores, sent: [] }
    this.#open()
  }

  /** Stops sending new scores and stops switching servers at random. */
  finish(): void {
    this.#isFinishing = true
  }

  #next(): void {
    this.#simProcess.arm(ROUND_MS, () => {
      this.#round()
      this.#next()
    })
  }

  #round(): void {
    const { nowMs } = this.#world.scheduler
    if (!this.#feed || this.#feed.openedMs === Infinity) return
    const silentMs = nowMs - this.#lastMessageAtMs
    const isReplyOverdue = nowMs - (this.#waitsSinceMs ?? nowMs) > REPLY_TIMEOUT_MS
    const shouldLeave = !this.#isFinishing && this.#random.next() < LEAVES_SHARE
    if (silentMs > IDLE_TIMEOUT_MS || isReplyOverdue || shouldLeave) {
      this.#leave()
      return this.#openSoon()
    }
    if (silentMs > PING_AFTER_MS) this.#sendMessage({ type: 'ping', nearest: this.#nearestRegions() })
    if (!this.#isFinishing && this.#random.next() < SCORE_SHARE) this.#score()
  }

  #score(): void {
    const { trueMs, live } = this.#world
    const { scores, sent } = this.#writer
    const score = Math.floor(between(this.#random, -9, 9)) * SCORE_STEP + live.scores.length
    scores.set(score)
    const [userId, sessionId = ''] = [this.#userId, this.#sessionId]
    const writer = sent[0]?.writer ?? { sinceMs: trueMs, name: this.name }
    sent.push(
      live.send({ userId, sessionId, writer, count: scores.count, score: BigInt(score), sentMs: trueMs }),
    )
    this.#sendScore()
  }

  #sendScore(): void {
    const message = this.#writer.scores.message()
    if (!message) return
    this.#waitsSinceMs ??= this.#world.scheduler.nowMs
    this.#sendMessage(message)
  }

  #sendMessage(message: object): void {
    this.#socket?.send(JSON.stringify(message))
  }

  #leave(): void {
    this.#socket?.close()
    if (this.#feed) this.#feed.closedMs = this.#world.trueMs
    this.#socket = this.#feed = this.#waitsSinceMs = undefined
  }

  #openSoon(): void {
    const sessionId = this.#sessionId
    this.#simProcess.arm(between(this.#random, SHORTEST_PAUSE_MS, LONGEST_PAUSE_MS), () => {
      if (sessionId !== undefined && sessionId === this.#sessionId && !this.#feed) this.#open()
    })
  }

  #open(): void {
    const { trueMs, live, network } = this.#world
    const sessionId = this.#sessionId ?? ''
    const server = pick(this.#random, this.#servers)
    const serverProcess = server.simProcess
    const after = this.#version
    const feed = live.open({
      client: this.#simProcess.name,
      sessionId,
      server: server.name,
      region: server.region,
      startedMs: trueMs,
      after,
    })
    this.#feed = feed
    const url = new URL(`/game/sessions/${sessionId}/live?after=${after}`, server.origin)
    url.searchParams.set('nearest', this.#nearestRegions())
    // Report the session's region as unreachable. Most of these reports are false, so the server must not relocate the
    // session. However, if request faults are enabled, the server's own probe of the region can fail and confirm the
    // report.
    if (this.#region !== undefined && this.#region !== server.region) {
      url.searchParams.set('unreachable', this.#region)
      if (Object.values(network.faults).some(Boolean)) {
        const probed = this.#servers.filter(({ region }) => region === this.#region)
        this.#world.scheduler.after(0, this.#world.faultLog.begin('unreachable', probed))
      }
    }
    this.#socket = new SimSocket(network, this.#random, this.#simProcess, url, {
      opened: () => this.#opened(feed),
      message: (text) => this.#receive(feed, text),
      closed: (code) => {
        feed.wasNotFound = code === 4404 && server.simProcess === serverProcess
        this.#closed(feed, code)
      },
    })
  }

  /** Returns one or two random regions. This simulates a client that has measured its latency to only some regions. */
  #nearestRegions(): string {
    const regions = [pick(this.#random, this.#servers).region, pick(this.#random, this.#servers).region]
    return [...new Set(regions)].join()
  }

  #opened(feed: Feed): void {
    feed.openedMs = this.#world.trueMs
    this.#lastMessageAtMs = this.#world.scheduler.nowMs
    const isTop = this.#random.next() < WATCHES_TOP_SHARE
    this.#sendMessage({ type: 'watch', players: isTop ? 'top' : [this.#userId] })
    this.#sendScore()
  }

  #closed(feed: Feed, code: number | undefined): void {
    feed.closedMs = this.#world.trueMs
    this.#socket = this.#feed = this.#waitsSinceMs = undefined
    if (code !== ENDED && !feed.wasNotFound) this.#openSoon()
  }

  #receive(feed: Feed, text: string): void {
    this.#lastMessageAtMs = this.#world.scheduler.nowMs
    const message = parseBigIntJson(text) as unknown as FeedMessage
    switch (message.type) {
      case 'session':
        this.#version = Number(message.version)
        {
          const { status, region } = message
          this.#region = region
          feed.updates.push({ atMs: this.#world.trueMs, version: this.#version, status, region })
        }
        break
      case 'players':
        for (const { id, timestamp } of message.players)
          feed.players.set(id, [...(feed.players.get(id) ?? []), timestamp])
        for (const id of message.removed ?? []) feed.players.delete(id)
        break
      case 'saved':
      case 'error':
        this.#settleScore(JSON.parse(text))
    }
  }

  #settleScore(response: { readonly type: string; readonly write: number }): void {
    const { scores, sent } = this.#writer
    const { savedCount } = scores
    this.#waitsSinceMs = undefined
    const error = response.type === 'error' ? new GamemeshError('forbidden', 'rejected') : undefined
    if (scores.settle(response, error)) this.#sendScore()
    const saved = scores.savedCount > savedCount && sent[scores.savedCount - 1]
    if (saved) Object.assign(saved, { savedMs: this.#world.trueMs, stampMs: response.write })
  }
}

import { RateLimiter } from '#src/backend/admission/rate-limiter.ts'
import { PlayerSubscriptions } from '#src/backend/live/player-subscriptions.ts'
import { Feed } from '#src/backend/live/feed.ts'
import type { Watch } from '#src/backend/live/protocol.ts'
import { ScoreRouter } from '#src/backend/live/scores/score-router.ts'
import { type PlayerListener, PlayerService } from '#src/backend/players/player-service.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { every } from '#src/base/runtime-port.ts'
import { MAX_VALUE_BYTES } from '#src/mesh/wire/limits.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { memoryPlayers } from '#support/memory-players.ts'
import { Client, leaderboardOf, OPERATOR } from '#support/backend/feeds-fixture.ts'

const LATENCY_MS = 20
const TIMEOUT_MS = 1_000

/**
 * Servers that share a store and route scores in virtual time. They never poll, so a poll cannot hide a missed score.
 */
export function scoreCluster() {
  const { runtime, advance } = manualRuntime()
  const store = memoryPlayers()
  const network = { isDown: false, suspect: '' }
  const running = new Map<string, (json: string) => void>()
  const context = () => ({ requestId: 'test', deadline: runtime.deadline(1_000), log: silentLogger })

  async function send(name: string, _topic: string, json: string): Promise<boolean> {
    const isLost = network.isDown || Buffer.byteLength(json) > MAX_VALUE_BYTES
    await runtime.sleep(isLost ? TIMEOUT_MS : LATENCY_MS)
    if (isLost) return false

    running.get(name)?.(json)
    await runtime.sleep(LATENCY_MS)
    return true
  }

  function start(runId: string) {
    const received: string[] = []
    const dropped: string[] = []
    const discarded: string[] = []
    const scoreRouter: ScoreRouter = new ScoreRouter({
      discovery: {
        runId,
        get peerRunIds() {
          return [...running.keys()].filter((other) => other !== runId && other !== network.suspect)
        },
        peerName: (other) => (running.has(other) ? other : undefined),
        send,
      },
      onScore: (id, state) => subscriptions.playerChanged(id, state),
      metrics: { changeEventDropped: (kind) => dropped.push(kind) },
      reportDiscard: (kind) => discarded.push(kind),
      runtime,
    })

    const { signal } = new AbortController()
    const listeners: PlayerListener[] = [scoreRouter]
    const players = new PlayerService(store, runtime, listeners)
    const subscriptions = new PlayerSubscriptions(
      {
        players,
        scoreRouter,
        rateLimiter: new RateLimiter(runtime),
        runtime,
        log: silentLogger,
      },
      signal,
    )
    listeners.push(subscriptions)

    running.set(runId, (json) => {
      received.push(json)
      scoreRouter.receive(json)
    })
    scoreRouter.start(subscriptions)
    const tick = async () => subscriptions.tick(runtime.monotonicNowMs())
    void every(runtime, signal, tick, () => 1_000)

    return {
      received,
      dropped,
      discarded,
      scoreRouter,
      subscriptions,
      put: (id: string, score: number) =>
        players.write(id, { score: BigInt(score), metadata: 'keep' }, context()),
      remove: (id: string) => players.removeScore(id, context()),
      storedTop: async () =>
        new Map((await players.best(100, context())).map(({ id, state }) => [id, Number(state.score)])),
      /** Resolves once the client has its snapshot, which is before any other server knows of the watch. */
      async watch(watched: Watch) {
        const client = new Client()
        const feed = new Feed(client, 'session', OPERATOR, { after: 0 }, 0)
        await Promise.all([subscriptions.watch(feed, watched), advance(0)])
        return { scores: () => leaderboardOf(client), leave: () => subscriptions.remove(feed) }
      },
      kill() {
        running.delete(runId)
        scoreRouter.stop()
      },
    }
  }

  return { start, advance, network }
}

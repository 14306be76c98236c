import { expect } from '@jest/globals'
import { seededStream } from '#src/base/rng.ts'
import type { SessionStore } from '#src/backend/sessions/ports.ts'
import { runtime } from '#support/cassandra/keyspaces.ts'
import { expectConsistentHistory } from '#support/cassandra/history/final-state.ts'
import type { Entry } from '#support/cassandra/history/history.ts'
import { play } from '#support/cassandra/history/players.ts'

const USERS = 8
/** The deadlines that a server would give a request that is waiting for an unresponsive node. */
const DEADLINES_MS = [1_000, 4_000]
const MAX_WAIT_MS = 90_000
const POLL_MS = 50
/**
 * The pause between a player's calls while the test is not counting responses.
 * At full speed, the players would starve a restarting node of CPU and build up thousands of calls to verify.
 */
const BACKGROUND_PAUSE_MS = 1_000

export interface Count {
  readonly succeeded: number
  readonly failed: number
}

/** Users who keep playing while nodes are killed and frozen, until the test stops them. */
export class Workload {
  readonly #histories = new Map<string, Entry[]>()
  readonly #playing: Promise<unknown>
  #isOver = false
  #isCounting = false

  constructor(stores: readonly SessionStore[], name: string) {
    const users = Array.from({ length: USERS }, (_, index) => `${name}-${index + 1}-${runtime.newId()}`)
    const startedMs = Math.floor(runtime.wallNowMs())
    const games = users.map((userId, index) => {
      const random = seededStream(index, name)
      const history: Entry[] = []
      this.#histories.set(userId, history)
      const game = {
        stores,
        runtime,
        random,
        userId,
        regions: ['eu', 'us'],
        startedMs,
        deadlinesMs: DEADLINES_MS,
      }
      return play(game, history, async () => {
        if (!this.#isCounting) await runtime.sleep(BACKGROUND_PAUSE_MS)
        return !this.#isOver
      })
    })
    this.#playing = Promise.all(games)
    this.#playing.catch(() => (this.#isOver = true))
  }

  get count(): Count {
    const entries = [...this.#histories.values()].flat()
    const failed = entries.filter(({ result }) => result.kind === 'failed').length
    return { succeeded: entries.length - failed, failed }
  }

  /** Resolves after this many more responses, or rejects on timeout. */
  async waitForResponses(responses: number): Promise<void> {
    const wanted = this.count.succeeded + responses
    const endMs = performance.now() + MAX_WAIT_MS
    this.#isCounting = true
    while (this.count.succeeded < wanted) {
      if (this.#isOver) await this.#playing
      if (performance.now() > endMs) throw new Error(`no ${responses} answers within ${MAX_WAIT_MS} ms`)
      await runtime.sleep(POLL_MS)
    }
    this.#isCounting = false
  }

  async end(): Promise<Count> {
    this.#isOver = true
    await this.#playing
    return this.count
  }

  /** Checks that nothing acknowledged was lost or changed. `store` must not have taken part in the workload. */
  async expectConsistentHistory(store: SessionStore): Promise<void> {
    const checks = [...this.#histories].map(async ([userId, history]) => {
      const sessions = await expectConsistentHistory(store, userId, history, true)
      expect(sessions.size).toBeGreaterThan(0)
    })
    await Promise.all(checks)
  }
}

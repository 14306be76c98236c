import type cassandra from 'cassandra-driver'
import { randomUUID } from 'node:crypto'
import { boundedMap } from '../../src/backend/storage/cassandra/call.ts'
import type { StartFacts } from './recorded-start.ts'

/** A new player, or one who has had a session before. */
export type PlayerKind = 'new' | 'returning'

const ENDED_TOGETHER = 50
const REQUESTS_AT_ONCE = 8

let players = 0

/** The players of the bare loops in one keyspace. Those whose sessions have ended return in that order. */
export class Players {
  readonly #keyspace: string
  readonly #playing: StartFacts[] = []
  readonly #ended: StartFacts[] = []
  #returned = 0

  constructor(keyspace: string) {
    this.#keyspace = keyspace
  }

  /** The facts of the next start. `undefined`: no player is left to return. */
  next(kind: PlayerKind): StartFacts | undefined {
    const last = kind === 'returning' ? this.#ended[this.#returned] : undefined
    if (kind === 'returning' && !last) return undefined
    if (last) this.#returned += 1
    const userId = last?.userId ?? `bare-${players++}`
    const lastSessionId = last?.sessionId
    const start = { userId, sessionId: randomUUID(), startedAtMs: Date.now(), lastSessionId }
    this.#playing.push(start)
    return start
  }

  /** By plain writes, which are quick and leave the authority as exits do. */
  async endSessions(client: cassandra.Client): Promise<void> {
    const query =
      `UPDATE ${this.#keyspace}.user_sessions SET active_session_id = null, status = 'exited', exited_at = ? ` +
      'WHERE user_id = ? AND session_id = ?'
    const ended = this.#playing.splice(0)
    const batches = Array.from({ length: Math.ceil(ended.length / ENDED_TOGETHER) }, (_, index) =>
      ended.slice(index * ENDED_TOGETHER, (index + 1) * ENDED_TOGETHER),
    )
    const now = new Date()
    await boundedMap(batches, REQUESTS_AT_ONCE, (batch) =>
      client.batch(
        batch.map(({ userId, sessionId }) => ({ query, params: [now, userId, sessionId] })),
        { prepare: true, logged: false, isIdempotent: true },
      ),
    )
    this.#ended.push(...ended)
  }
}

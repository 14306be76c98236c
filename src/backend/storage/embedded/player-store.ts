import { recordName } from '../../../base/discards.ts'
import type { Deadline } from '../../../base/runtime-port.ts'
import { leaderboard, MAX_SCORE, type PlayerState, type RankedPlayer } from '../../players/player.ts'
import {
  applyRemoval,
  applyWrite,
  hashId,
  NO_ROW,
  type PlayerRow,
  type PlayerWrite,
  stampFor,
  type StoredScore,
  toState,
} from '../../players/player-row.ts'
import type { PlayerStore, ScorePage } from '../../players/player-store.ts'
import { exceedsUserIdLength } from '../../sessions/session.ts'
import { InvalidCursorError } from '../errors.ts'
import type { Environment, Read, ReportSkipped } from './environment.ts'
import type { GroupCommit } from './group-commit.ts'
import { PlayerRemovals } from './player-removals.ts'

const EMPTY_VALUE = Buffer.alloc(0)
const SCORES_PER_PAGE = 1_000

/** Stores players in the data folder. A player and its ranking entry are updated in one transaction. */
export class EmbeddedPlayerStore implements PlayerStore {
  readonly #environment: Environment
  readonly #commits: GroupCommit
  readonly #read: Read
  readonly #reportSkipped: ReportSkipped
  readonly #removals: PlayerRemovals

  constructor(environment: Environment, commits: GroupCommit, read: Read, reportSkipped: ReportSkipped) {
    this.#environment = environment
    this.#commits = commits
    this.#read = read
    this.#reportSkipped = reportSkipped
    this.#removals = new PlayerRemovals(environment, reportSkipped)
  }

  async write(id: string, write: PlayerWrite, nowNanos: bigint, deadline: Deadline): Promise<PlayerRow> {
    const { result } = await this.#commits.submit('the score update', deadline, () => {
      const row = this.#readRow(id)
      const updated = applyWrite(row, write, stampFor(row, write, nowNanos))
      if (updated === row) return { result: row }
      return { result: updated, write: () => this.#replace(id, row, updated) }
    })
    return result
  }

  removeScore(id: string, nowNanos: bigint, deadline: Deadline) {
    return this.#remove(id, nowNanos, deadline)
  }

  erase(id: string, throughNanos: bigint, nowNanos: bigint, deadline: Deadline) {
    return this.#remove(id, nowNanos, deadline, throughNanos)
  }

  async #remove(id: string, nowNanos: bigint, deadline: Deadline, erasedThrough?: bigint) {
    const { removedAt } = await this.#commits.submit('the player removal', deadline, () => {
      const row = this.#readRow(id)
      const removed = applyRemoval(row, nowNanos, erasedThrough)
      return {
        removedAt: row.score === undefined ? undefined : removed.timestamp,
        write: () => {
          this.#removals.put(hashId(id), removed)
          this.#replace(id, row, removed)
          if (erasedThrough !== undefined) this.#environment.tables.protectedMetadata.removeSync(hashId(id))
        },
      }
    })
    return removedAt
  }

  #replace(id: string, old: PlayerRow, row: PlayerRow): void {
    const { players, ranking } = this.#environment.tables
    if (old.score !== undefined) ranking.removeSync(rankingKey(id, old.score, old.timestamp))
    else if (players.doesExist(id)) removeFromRanking(this.#environment, id)
    if (row.score === undefined) players.removeSync(id)
    else putScore(this.#environment, id, { ...row, score: row.score })
  }

  async read(ids: readonly string[], deadline: Deadline): Promise<Map<string, PlayerState>> {
    return this.#read('the player lookup', deadline, () => this.#readStates(ids))
  }

  async best(limit: number, deadline: Deadline): Promise<RankedPlayer[]> {
    return this.#read('the leaderboard query', deadline, () => {
      const states = new Map<string, PlayerState>()
      for (const key of this.#environment.tables.ranking.getKeys()) {
        if (states.size >= limit) break
        this.#addState(states, decodePlayerId(key))
      }
      return leaderboard(states, limit)
    })
  }

  /** The cursor is the last ID of the previous page. */
  async listScores(cursor: string | undefined, deadline: Deadline): Promise<ScorePage> {
    if (cursor !== undefined && exceedsUserIdLength(cursor)) throw new InvalidCursorError()

    return this.#read('the score list', deadline, () => {
      const range = cursor === undefined ? {} : { start: cursor, exclusiveStart: true }
      const scores: { id: string; score: bigint }[] = []
      for (const id of this.#environment.tables.players.getKeys(range)) {
        // A damaged key is not a string.
        if (typeof id !== 'string') continue

        const stored = this.#readScore(id)
        if (stored) scores.push({ id, score: stored.score })
        if (scores.length === SCORES_PER_PAGE) return { scores, next: id }
      }
      return { scores, next: undefined }
    })
  }

  async readProtectedMetadata(id: string, deadline: Deadline): Promise<string | undefined> {
    return this.#read('the protected metadata lookup', deadline, () =>
      this.#environment.tables.protectedMetadata.get(hashId(id)),
    )
  }

  async writeProtectedMetadata(id: string, json: string | undefined, _nowNanos: bigint, deadline: Deadline) {
    const key = hashId(id)
    await this.#commits.submit('the protected metadata update', deadline, () => ({
      write: () => {
        const { protectedMetadata } = this.#environment.tables
        if (json === undefined) protectedMetadata.removeSync(key)
        else protectedMetadata.putSync(key, json)
      },
    }))
  }

  #readRow(id: string): PlayerRow {
    return { ...this.#removals.get(id), ...this.#readScore(id) }
  }

  /** A damaged score counts as missing, so the player's next score replaces it. */
  #readScore(id: string): StoredScore | undefined {
    const value = this.#environment.tables.players.get(id)
    if (value === undefined) return undefined

    const score = parseScore(value)
    if (!score) this.#reportSkipped(recordName('scores', id))
    return score
  }

  #readStates(ids: readonly string[]): Map<string, PlayerState> {
    const states = new Map<string, PlayerState>()
    for (const id of ids) this.#addState(states, id)
    return states
  }

  #addState(states: Map<string, PlayerState>, id: string): void {
    const state = toState({ ...NO_ROW, ...this.#readScore(id) })
    if (state) states.set(id, state)
  }
}

/** Writes a score and its ranking entry. Call it inside a write transaction. */
export function putScore({ tables }: Environment, id: string, row: StoredScore): void {
  tables.ranking.putSync(rankingKey(id, row.score, row.timestamp), EMPTY_VALUE)
  tables.players.putSync(id, `${row.score} ${row.timestamp} ${row.metadataStamp} ${row.metadata ?? ''}`)
}

/**
 * Scans the whole ranking, because a damaged score does not say where its entry is. Call it inside a write transaction.
 */
export function removeFromRanking({ tables }: Environment, id: string): void {
  const keys = Array.from(tables.ranking.getKeys().filter((key) => decodePlayerId(key) === id))
  for (const key of keys) tables.ranking.removeSync(key)
}

/**
 * Parses a value of the `players` table, or returns undefined if it is damaged.
 * The metadata is not parsed, so even large metadata is cheap to read.
 */
export function parseScore(text: string): StoredScore | undefined {
  const [, score, timestamp, metadataStamp, metadata] = /^(-?\d+) (\d+) (\d+) (.+)?$/s.exec(text) ?? []
  if (!score || !timestamp || !metadataStamp) return undefined
  return {
    score: BigInt(score),
    timestamp: BigInt(timestamp),
    metadataStamp: BigInt(metadataStamp),
    metadata,
  }
}

const ID_OFFSET = 16

/**
 * Builds a key that sorts players in the same order as `leaderboard`:
 *
 *     MAX_SCORE - score (8 bytes) | timestamp (8) | player ID (UTF-8)
 */
function rankingKey(id: string, score: bigint, timestamp: bigint): Buffer {
  const key = Buffer.allocUnsafe(ID_OFFSET + Buffer.byteLength(id))
  key.writeBigUInt64BE(MAX_SCORE - score, 0)
  key.writeBigUInt64BE(timestamp, 8)
  key.write(id, ID_OFFSET)
  return key
}

function decodePlayerId(key: Buffer): string {
  return key.toString('utf8', ID_OFFSET)
}

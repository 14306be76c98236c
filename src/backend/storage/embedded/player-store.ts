import type { Deadline } from '../../../base/runtime-port.ts'
import { leaderboard, MAX_SCORE, type PlayerState, type RankedPlayer } from '../../players/player.ts'
import {
  decideRemoval,
  decideWrite,
  type StoredPlayer,
  parseStoredPlayer,
  type PlayerStore,
  type PlayerWrite,
  type WriteResult,
  writeResult,
  serializePlayer,
  type SessionRef,
} from '../../players/player-store.ts'
import type { Environment } from './environment.ts'
import type { GroupCommit } from './group-commit.ts'
import { PlayerRemovals } from './player-removals.ts'

type Read = <T>(operationName: string, deadline: Deadline, read: () => T) => T

const EMPTY_VALUE = Buffer.alloc(0)

/** Stores players in the data folder. A player and its ranking entry are updated in one transaction. */
export class EmbeddedPlayerStore implements PlayerStore {
  readonly #environment: Environment
  readonly #commits: GroupCommit
  readonly #read: Read
  readonly #removals: PlayerRemovals

  constructor(environment: Environment, commits: GroupCommit, read: Read) {
    this.#environment = environment
    this.#commits = commits
    this.#read = read
    this.#removals = new PlayerRemovals(environment)
  }

  async write(id: string, write: PlayerWrite, nowNanos: bigint, deadline: Deadline): Promise<WriteResult> {
    const { result } = await this.#commit('the score update', deadline, () => {
      const { players, ranking } = this.#environment.tables
      const storedPlayer = this.#readPlayer(id)
      const removal = this.#removals.get(id)
      const updatedPlayer = decideWrite(storedPlayer, write, nowNanos, removal)
      if (updatedPlayer === storedPlayer) return { result: writeResult(updatedPlayer, write) }
      return {
        result: writeResult(updatedPlayer, write),
        write: () => {
          if (storedPlayer) ranking.removeSync(rankingKey(id, storedPlayer.state))
          ranking.putSync(rankingKey(id, updatedPlayer.state), EMPTY_VALUE)
          players.putSync(id, serializePlayer(updatedPlayer))
          this.#removals.prune(nowNanos)
        },
      }
    })
    return result
  }

  removeScore(id: string, endedSessions: readonly SessionRef[], nowNanos: bigint, deadline: Deadline) {
    return this.#remove('score', id, endedSessions, nowNanos, deadline)
  }

  erase(id: string, endedSessions: readonly SessionRef[], nowNanos: bigint, deadline: Deadline) {
    return this.#remove('everything', id, endedSessions, nowNanos, deadline)
  }

  async #remove(
    scope: 'score' | 'everything',
    id: string,
    endedSessions: readonly SessionRef[],
    nowNanos: bigint,
    deadline: Deadline,
  ): Promise<bigint | undefined> {
    const { removedAt } = await this.#commit('the player removal', deadline, () => {
      const { players, ranking, protectedMetadata } = this.#environment.tables
      const player = this.#readPlayer(id)
      const removal = decideRemoval(player, this.#removals.get(id), endedSessions, nowNanos)
      return {
        removedAt: player && removal.at,
        write: () => {
          if (player) ranking.removeSync(rankingKey(id, player.state))
          players.removeSync(id)
          if (scope === 'everything') protectedMetadata.removeSync(id)
          this.#removals.put(id, removal)
          this.#removals.prune(nowNanos)
        },
      }
    })
    return removedAt
  }

  async read(ids: readonly string[], deadline: Deadline): Promise<Map<string, PlayerState>> {
    return this.#read('the player lookup', deadline, () => this.#readStates(ids))
  }

  async best(limit: number, deadline: Deadline): Promise<RankedPlayer[]> {
    return this.#read('the leaderboard query', deadline, () => {
      const keys = this.#environment.tables.ranking.getKeys({ limit })
      return leaderboard(this.#readStates([...keys].map(decodePlayerId)), limit)
    })
  }

  async readProtectedMetadata(id: string, deadline: Deadline): Promise<string | undefined> {
    return this.#read('the protected metadata lookup', deadline, () =>
      this.#environment.tables.protectedMetadata.get(id),
    )
  }

  async writeProtectedMetadata(id: string, json: string | undefined, _nowNanos: bigint, deadline: Deadline) {
    await this.#commit('the protected metadata update', deadline, () => ({
      write: () => {
        const { protectedMetadata } = this.#environment.tables
        if (json === undefined) protectedMetadata.removeSync(id)
        else protectedMetadata.putSync(id, json)
      },
    }))
  }

  readonly #commit: GroupCommit['submit'] = (operationName, deadline, decide) => {
    // This empty read throws if the store is closed.
    this.#read(operationName, deadline, () => {})
    return this.#commits.submit(operationName, deadline, decide)
  }

  #readPlayer(id: string): StoredPlayer | undefined {
    return parseStoredPlayer(this.#environment.tables.players.get(id))
  }

  #readStates(ids: readonly string[]): Map<string, PlayerState> {
    const states = new Map<string, PlayerState>()
    for (const id of ids) {
      const player = this.#readPlayer(id)
      if (player) states.set(id, player.state)
    }
    return states
  }
}

const ID_OFFSET = 16

/**
 * Builds a key that sorts players in the same order as `leaderboard`:
 *
 *     MAX_SCORE - score (8 bytes) | timestamp (8) | player ID (UTF-8)
 */
function rankingKey(id: string, { score, timestamp }: PlayerState): Buffer {
  const key = Buffer.allocUnsafe(ID_OFFSET + Buffer.byteLength(id))
  key.writeBigUInt64BE(MAX_SCORE - score, 0)
  key.writeBigUInt64BE(timestamp, 8)
  key.write(id, ID_OFFSET)
  return key
}

function decodePlayerId(key: Buffer): string {
  return key.toString('utf8', ID_OFFSET)
}

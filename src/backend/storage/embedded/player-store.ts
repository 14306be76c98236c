import type { Deadline } from '../../../base/runtime-port.ts'
import { leaderboard, MAX_SCORE, type PlayerState, type RankedPlayer } from '../../players/player.ts'
import {
  decideRemoval,
  decideWrite,
  separateReusedSession,
  type PlayerRecord,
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

  async write(id: string, sent: PlayerWrite, nowNanos: bigint, deadline: Deadline): Promise<WriteResult> {
    // This empty read throws if the store is closed.
    this.#read('the score update', deadline, () => {})
    const { result } = await this.#commits.submit('the score update', deadline, () => {
      const { players, ranking, serverMetadata } = this.#environment.tables
      const storedPlayer = this.#readPlayer(id)
      const removal = this.#removals.get(id)
      const write = separateReusedSession(sent, removal)
      const updatedPlayer = decideWrite(storedPlayer, write, nowNanos, removal)
      if (updatedPlayer === storedPlayer) return { result: writeResult(updatedPlayer, write) }
      return {
        result: writeResult(updatedPlayer, write),
        write: () => {
          if (storedPlayer) ranking.removeSync(rankingKey(id, storedPlayer.state))
          ranking.putSync(rankingKey(id, updatedPlayer.state), EMPTY_VALUE)
          players.putSync(id, serializePlayer(updatedPlayer))
          if (write.serverMetadata?.text !== undefined) serverMetadata.putSync(id, write.serverMetadata.text)
          else if (write.serverMetadata) serverMetadata.removeSync(id)
          this.#removals.prune(nowNanos)
        },
      }
    })
    return result
  }

  async remove(
    id: string,
    endedSessions: readonly SessionRef[],
    nowNanos: bigint,
    deadline: Deadline,
  ): Promise<bigint | undefined> {
    this.#read('the player removal', deadline, () => {})
    const { removedAt } = await this.#commits.submit('the player removal', deadline, () => {
      const { players, ranking, serverMetadata } = this.#environment.tables
      const player = this.#readPlayer(id)
      const removal = decideRemoval(player, this.#removals.get(id), endedSessions, nowNanos)
      return {
        removedAt: player && removal.at,
        write: () => {
          if (player) ranking.removeSync(rankingKey(id, player.state))
          players.removeSync(id)
          serverMetadata.removeSync(id)
          this.#removals.put(id, removal)
          this.#removals.prune(nowNanos)
        },
      }
    })
    return removedAt
  }

  async read(ids: readonly string[], deadline: Deadline): Promise<Map<string, PlayerRecord>> {
    return this.#read('the player lookup', deadline, () => this.#readStates(ids))
  }

  async best(limit: number, deadline: Deadline): Promise<RankedPlayer[]> {
    return this.#read('the leaderboard query', deadline, () => {
      const keys = this.#environment.tables.ranking.getKeys({ limit })
      return leaderboard(this.#readStates([...keys].map(decodePlayerId)), limit)
    })
  }

  #readPlayer(id: string): StoredPlayer | undefined {
    const { tables } = this.#environment
    const player = parseStoredPlayer(tables.players.get(id))
    const serverMetadata = tables.serverMetadata.get(id)
    return player && serverMetadata !== undefined
      ? { ...player, state: { ...player.state, serverMetadata } }
      : player
  }

  #readStates(ids: readonly string[]): Map<string, PlayerRecord> {
    const states = new Map<string, PlayerRecord>()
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

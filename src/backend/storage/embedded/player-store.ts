import type { Deadline } from '../../../base/runtime-port.ts'
import { leaderboard, MAX_SCORE, type PlayerState, type RankedPlayer } from '../../players/player.ts'
import {
  decideWrite,
  parseStoredPlayer,
  type PlayerStore,
  type PlayerWrite,
  type WriteResult,
  writeResult,
  serializePlayer,
} from '../../players/player-store.ts'
import type { Environment } from './environment.ts'
import type { GroupCommit } from './group-commit.ts'

type Read = <T>(operationName: string, deadline: Deadline, read: () => T) => T

const EMPTY_VALUE = Buffer.alloc(0)

/** Stores players in the data folder. A player and its ranking entry are updated in one transaction. */
export class EmbeddedPlayerStore implements PlayerStore {
  readonly #environment: Environment
  readonly #commits: GroupCommit
  readonly #read: Read

  constructor(environment: Environment, commits: GroupCommit, read: Read) {
    this.#environment = environment
    this.#commits = commits
    this.#read = read
  }

  async write(id: string, write: PlayerWrite, nowNanos: bigint, deadline: Deadline): Promise<WriteResult> {
    // This empty read throws if the store is closed.
    this.#read('the score update', deadline, () => {})
    const { player } = await this.#commits.submit('the score update', deadline, () => {
      const { players, ranking } = this.#environment.tables
      const storedPlayer = parseStoredPlayer(players.get(id))
      const updatedPlayer = decideWrite(storedPlayer, write, nowNanos)
      if (updatedPlayer === storedPlayer) return { player: updatedPlayer }
      return {
        player: updatedPlayer,
        write: () => {
          if (storedPlayer) ranking.removeSync(rankingKey(id, storedPlayer.state))
          ranking.putSync(rankingKey(id, updatedPlayer.state), EMPTY_VALUE)
          players.putSync(id, serializePlayer(updatedPlayer))
        },
      }
    })
    return writeResult(player, write)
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

  #readStates(ids: readonly string[]): Map<string, PlayerState> {
    const states = new Map<string, PlayerState>()
    for (const id of ids) {
      const player = parseStoredPlayer(this.#environment.tables.players.get(id))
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

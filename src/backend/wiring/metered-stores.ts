// Charges the store calls whose size varies to the byte budget of their deadline.
// Sessions, tickets and the other rows are small, so the limits on the number of requests cover them.
import type { ByteBudget, Transfer } from '../../base/byte-budget.ts'
import type { Deadline } from '../../base/runtime-port.ts'
import { MAX_EVENT_LOG_BYTES, MAX_TAIL_BYTES } from '../matches/log/match-log.ts'
import { largestStateBytes, type MatchConfigs } from '../matches/match-config.ts'
import type { MatchStore } from '../matches/ports.ts'
import { RowEstimates } from '../matches/row-estimates.ts'
import type { PlayerStore } from '../players/player-store.ts'
import { MAX_METADATA_BYTES } from '../players/player.ts'

const LOG_CHUNK_BYTES = MAX_TAIL_BYTES + MAX_EVENT_LOG_BYTES

export function meterMatchStore(store: MatchStore, queues: MatchConfigs): MatchStore {
  const estimates = new RowEstimates(largestStateBytes(queues))
  return {
    ...store,
    read(table, key, level, deadline) {
      const call = () => store.read(table, key, level, deadline)
      const owner = deadline.budget?.owner
      if (table !== 'matches' || owner === undefined) return call()

      const callAndRecord = async () => {
        const row = await call()
        estimates.record(owner, bytesOf(row?.data))
        return row
      }
      return meter(deadline, {
        call: callAndRecord,
        expectedBytes: () => estimates.get(owner),
        actualBytes: (row) => bytesOf(row?.data),
      })
    },
    compareAndSet(table, key, expected, row, deadline) {
      const call = () => store.compareAndSet(table, key, expected, row, deadline)
      if (table !== 'matches') return call()
      const bytes = bytesOf(row.data)
      return meter(deadline, { call, expectedBytes: () => bytes, actualBytes: () => bytes })
    },
    listEntries(table, partition, after, limit, deadline) {
      const call = () => store.listEntries(table, partition, after, limit, deadline)
      if (table !== 'match_log') return call()
      return meter(deadline, {
        call,
        expectedBytes: () => limit * LOG_CHUNK_BYTES,
        actualBytes: (chunks) => chunks.reduce((sum, { value }) => sum + bytesOf(value), 0),
      })
    },
  }
}

/**
 * Counts only the metadata, because the rest of a player's row is small. The leaderboard's reads are shared, and free.
 */
export function meterPlayerStore(store: PlayerStore): PlayerStore {
  return {
    ...store,
    read: (ids, deadline) =>
      meter(deadline, {
        call: () => store.read(ids, deadline),
        expectedBytes: () => ids.length * MAX_METADATA_BYTES,
        actualBytes: (states) => states.values().reduce((sum, { metadata }) => sum + bytesOf(metadata), 0),
      }),
    readProtectedMetadata: (id, deadline) =>
      meter(deadline, {
        call: () => store.readProtectedMetadata(id, deadline),
        expectedBytes: () => MAX_METADATA_BYTES,
        actualBytes: bytesOf,
      }),
    write: async (id, write, nowNanos, deadline) =>
      meter(
        deadline,
        {
          call: () => store.write(id, write, nowNanos, deadline),
          expectedBytes: () => MAX_METADATA_BYTES,
          actualBytes: ({ metadata }) => bytesOf(metadata),
        },
        deadline.budget?.admit('change'),
      ),
  }
}

function meter<T>(
  deadline: Deadline,
  transfer: Transfer<T>,
  budget: ByteBudget | undefined = deadline.budget,
): Promise<T> {
  return budget ? budget.transfer(transfer, deadline) : transfer.call()
}

function bytesOf(json = ''): number {
  return Buffer.byteLength(json)
}

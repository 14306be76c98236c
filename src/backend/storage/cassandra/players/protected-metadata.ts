import { toMicros } from '../../../players/player-cells.ts'
import { latest } from '../../../players/player-store.ts'
import type { Call } from '../connection/call.ts'
import type { PlayerTables } from './player-tables.ts'

/** An erasure's timestamp is this far in the future, so that it overrides delayed writes despite clock skew. */
const MAX_CLOCK_SKEW_US = 3_600_000_000n

/**
 * Writes the protected metadata with a higher version than the stored version, so that the write wins even if the previous
 * writer's clock was ahead.
 */
export async function writeProtectedMetadata(
  id: string,
  json: string | undefined,
  nowNanos: bigint,
  tables: PlayerTables,
  call: Call,
): Promise<void> {
  const { version } = await call.read(() => tables.readProtectedMetadata(id))
  await call.write(() => tables.putProtectedMetadata(id, json, latest(toMicros(nowNanos), version + 1n)))
}

export async function eraseProtectedMetadata(
  id: string,
  nowNanos: bigint,
  tables: PlayerTables,
  call: Call,
): Promise<void> {
  const { version } = await call.read(() => tables.readProtectedMetadata(id))
  // Use at least `version + 2`, because a write that is in flight may already have chosen `version + 1`.
  const erasedVersion = latest(toMicros(nowNanos) + MAX_CLOCK_SKEW_US, version + 2n)
  await call.write(() => tables.putProtectedMetadata(id, undefined, erasedVersion))
}

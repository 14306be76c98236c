import { toMicros } from '../../players/player-cells.ts'
import { latest } from '../../players/player-store.ts'
import type { Call } from './call.ts'
import type { PlayerTables } from './player-tables.ts'

/** An erasure also overrides delayed writes from servers whose clocks are up to this far ahead. */
const ERASURE_LEAD_US = 3_600_000_000n

/** Writes above the stored version, so that it wins even if the previous writer's clock was ahead. */
export async function writeServerMetadata(
  id: string,
  json: string | undefined,
  nowNanos: bigint,
  tables: PlayerTables,
  call: Call,
): Promise<void> {
  const { version } = await call.read(() => tables.readServerMetadata(id))
  await call.write(() => tables.putServerMetadata(id, json, latest(toMicros(nowNanos), version + 1n)))
}

export async function eraseServerMetadata(
  id: string,
  nowNanos: bigint,
  tables: PlayerTables,
  call: Call,
): Promise<void> {
  const { version } = await call.read(() => tables.readServerMetadata(id))
  // A write that is in flight may already have chosen `version + 1`.
  const erasedVersion = latest(toMicros(nowNanos) + ERASURE_LEAD_US, version + 2n)
  await call.write(() => tables.putServerMetadata(id, undefined, erasedVersion))
}

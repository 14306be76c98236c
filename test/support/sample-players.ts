import { randomUUID } from 'node:crypto'
import type { ActiveSession, SessionSettings } from '#src/backend/sessions/session.ts'
import { type StoreRecord, toScoreRecord } from '#src/backend/storage/transfer.ts'
import { msToNanos } from '#src/mesh/crdt/hlc.ts'

const SETTINGS: SessionSettings = { policy: 'resume', ttlMs: 0 }

/** Yields a session and a score for each player. A tenth of the sessions are active. */
export async function* samplePlayers(count: number): AsyncGenerator<StoreRecord> {
  const nowMs = Date.now()
  yield { kind: 'settings', settings: SETTINGS }

  for (let player = 0; player < count; player++) {
    const userId = `guest-${randomUUID()}`
    const startedAtMs = nowMs - player
    const isActive = player % 10 === 0
    const active: ActiveSession = {
      sessionId: randomUUID(),
      userId,
      region: 'main',
      startedAtMs,
      status: 'active',
      epoch: 0,
      version: 1,
    }
    const ended = { ...active, status: 'exited', exitedAtMs: nowMs, version: 2 } as const
    yield { kind: 'sessions', session: isActive ? active : ended, holdsSlot: isActive, relocations: [] }

    const timestamp = msToNanos(startedAtMs)
    const metadata = `{"name":"Player ${player}"}`
    yield toScoreRecord(userId, { score: BigInt(player), timestamp, metadata, metadataStamp: timestamp })
  }
}

import { setImmediate as endOfTurn } from 'node:timers/promises'
import { describe, expect, it } from '@jest/globals'
import type { Connection } from '#src/backend/storage/cassandra/connection/connect.ts'
import { DriverTables } from '#src/backend/storage/cassandra/sessions/driver-tables.ts'
import { consistencyLevels } from '#src/backend/storage/cassandra/connection/levels.ts'

const LEVELS = consistencyLevels({
  contactPoints: [],
  keyspace: 'ks',
  sessionSettings: { policy: 'resume', ttlMs: 0 },
  consistency: 'QUORUM',
  serialConsistency: 'SERIAL',
})

/** A fake driver that accepts every statement and records whose slot was queried. */
function openTables() {
  const requests: unknown[] = []
  const client = {
    execute: async (_query: string, [userId]: unknown[]) => {
      requests.push(userId)
      return { rows: [] }
    },
  }
  const connection = { client, close: async () => {} } as unknown as Connection
  return { requests, tables: new DriverTables(connection, 'ks', LEVELS) }
}

describe('driver statements', () => {
  it('are sent in one write at the end of the event loop turn', async () => {
    const { requests, tables } = openTables()
    const first = tables.readSlot('u1', 'plain')
    await Promise.resolve()
    const second = tables.readSlot('u2', 'plain')
    expect(requests).toEqual([])
    await endOfTurn()
    expect(requests).toEqual(['u1', 'u2'])
    await Promise.all([first, second])
  })

  it('do not wait for a later turn', async () => {
    const { requests, tables } = openTables()
    await tables.readSlot('u1', 'plain')
    const second = tables.readSlot('u2', 'plain')
    expect(requests).toEqual(['u1'])
    await second
    expect(requests).toEqual(['u1', 'u2'])
  })
})

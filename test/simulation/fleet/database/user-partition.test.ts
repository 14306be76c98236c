import { describe, expect, it } from '@jest/globals'
import type { ActiveSession } from '#src/backend/sessions/session.ts'
import { type Decision, EMPTY_SLOT } from '#src/backend/storage/cassandra/sessions/table-port.ts'
import { ALL_REPLICAS } from '#support/simulation/fleet/database/sites.ts'
import { nowhere, UserPartition } from '#support/simulation/fleet/database/user-partition.ts'

const everywhere = (atMs: number) => ALL_REPLICAS.map(() => atMs)
const QUORUM = [0, 1, 3, 4, 6]
const PLAIN = [2, 5]

function start(sessionId: string, expectedSlot = EMPTY_SLOT): Decision {
  const sessionFields = { userId: 'user', region: 'eu', startedAtMs: 1, epoch: 0, version: 1 }
  const session: ActiveSession = { sessionId, status: 'active', ...sessionFields }
  return { to: { session, startedBy: 'operation' }, slot: { kind: 'take', expectedSlot } }
}

const toStatement = (decision: Decision) => ({ kind: 'decision', decision }) as const

describe("a user's partition", () => {
  it('[SIM-10] serializes conditional writes regardless of what individual replicas have', () => {
    const user = new UserPartition('user')
    expect(user.decide(toStatement(start('a')), QUORUM, 1, nowhere)).toEqual({ kind: 'applied' })
    expect(user.slot(PLAIN, 1)).toEqual(EMPTY_SLOT)
    const slot = { activeSessionId: 'a', lastSessionId: 'a' }
    expect(user.decide(toStatement(start('b')), QUORUM, 2, everywhere)).toEqual({ kind: 'rejected', slot })
  })

  it('[SIM-10] shows an unreplicated commit to serial reads, and afterward to quorum reads', () => {
    const user = new UserPartition('user')
    user.decide(toStatement(start('a')), QUORUM, 1, nowhere)
    expect(user.slot(QUORUM, 1)).toEqual(EMPTY_SLOT)
    user.settle(QUORUM, 2)
    expect(user.slot(QUORUM, 2).activeSessionId).toBe('a')
    expect(user.slot(PLAIN, 2)).toEqual(EMPTY_SLOT)
  })

  it('[SIM-10] completes an accepted proposal at the next serial statement', () => {
    const user = new UserPartition('user')
    user.hang(toStatement(start('a')), QUORUM, 1, true)
    expect(user.slot(ALL_REPLICAS, 1)).toEqual(EMPTY_SLOT)
    expect(user.decide(toStatement(start('b')), QUORUM, 2, everywhere).kind).toBe('rejected')
    expect(user.slot(QUORUM, 2).activeSessionId).toBe('a')
  })

  it('[SIM-10] discards a proposal that a majority did not accept', () => {
    const user = new UserPartition('user')
    user.hang(toStatement(start('a')), QUORUM, 1, false)
    expect(user.decide(toStatement(start('b')), QUORUM, 2, everywhere).kind).toBe('applied')
    expect(user.row('a', ALL_REPLICAS, 3)).toBeUndefined()
  })

  it('[SIM-10] hides a row if its update is visible but its insert is not', () => {
    const user = new UserPartition('user')
    const { to } = start('a')
    user.decide(toStatement(start('a')), QUORUM, 1, (atMs) => [atMs, atMs, Infinity, atMs, atMs, Infinity])
    const session = { ...to.session, status: 'exited', exitedAtMs: 5, version: 2 } as const
    const end: Decision = { to: { ...to, session }, ifVersion: 1, slot: { kind: 'free' } }
    expect(user.decide(toStatement(end), QUORUM, 2, everywhere).kind).toBe('applied')
    expect(user.view(['a'], [5], 3)).toEqual({ rows: [] })
    expect(user.view(['a'], QUORUM, 3).rows).toHaveLength(1)
  })
})

import type cassandra from 'cassandra-driver'
import { describe, expect, it } from '@jest/globals'
import { DeadlineExceededError } from '#src/base/errors.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { fnv1a } from '#src/base/rng.ts'
import { hashId } from '#src/backend/players/player-row.ts'
import { OutcomeUnknownError, StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { consistencyLevels } from '#src/backend/storage/cassandra/connection/levels.ts'
import { DriverPlayerTables } from '#src/backend/storage/cassandra/players/driver-tables.ts'
import { CassandraPlayerStore } from '#src/backend/storage/cassandra/players/player-store.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

type Execute = (query: string, params: readonly unknown[]) => Promise<{ readonly rows: readonly object[] }>

const NOW = 1_700_000_000_000_000_000n
const FOREVER = new Promise<never>(() => {})
const SHARDS = 16

function openPlayers(execute: Execute) {
  const time = manualRuntime()
  const levels = consistencyLevels({
    contactPoints: [],
    keyspace: 'ks',
    sessionSettings: { policy: 'resume', ttlMs: 0 },
    consistency: 'QUORUM',
    serialConsistency: 'SERIAL',
  })
  const client = { execute } as unknown as cassandra.Client
  const { runtime } = time
  const players = new CassandraPlayerStore({
    tables: new DriverPlayerTables(client, 'ks', levels),
    runtime,
    log: silentLogger,
  })
  return { ...time, players }
}

describe('players in Cassandra', () => {
  it('[SES-19] calls fail by their deadline while Cassandra is unresponsive', async () => {
    const { players, runtime, advance } = openPlayers((query) =>
      query.startsWith('INSERT') ? FOREVER : Promise.resolve({ rows: [] }),
    )
    const write = () => players.write('ann', { score: 1n, metadata: 'keep' }, NOW, runtime.deadline(1_000))
    const outcomes = Promise.allSettled([write(), write()])
    const silent = openPlayers(() => FOREVER)
    const { runtime: time } = silent
    const reads = Promise.allSettled([
      silent.players.read(['ann'], time.deadline(1_000)),
      silent.players.best(10, time.deadline(1_000)),
    ])
    await advance(1_000)
    await silent.advance(1_000)
    const errors = [...(await outcomes), ...(await reads)].map((result) =>
      result.status === 'rejected' ? result.reason.constructor : undefined,
    )
    // The second write waits for the first one, and is never sent.
    const expected = [
      OutcomeUnknownError,
      DeadlineExceededError,
      StoreUnavailableError,
      StoreUnavailableError,
    ]
    expect(errors).toEqual(expected)
  })

  it('[PLAYER-5] the leaderboard repairs the entries of scores that lost to a score with the same stamp', async () => {
    const entries = [3n, 2n, 1n].map((score) => ({ player_id: 'eve', score, stamp: NOW / 1_000n }))
    const deleted: unknown[] = []
    const { players, runtime } = openPlayers(async (query, params) => {
      if (query.includes('DELETE'))
        deleted.push(entries.findLast(({ score }) => params.includes(score))?.score)
      else if (query.includes('players_by_score'))
        return { rows: params[0] === fnv1a('eve') % SHARDS ? entries : [] }
      return { rows: query.includes(' IN ') ? [{ ...entries[0], player_hash: hashId('eve') }] : [] }
    })
    await players.best(3, runtime.deadline(1_000))
    expect(deleted).toEqual([2n, 1n])
  })

  it('[PLAYER-5] the leaderboard is complete even if many ranking entries come from interrupted writes', async () => {
    const stored = new Map(Array.from({ length: 5 }, (_, index) => [`player ${index}`, BigInt(index)]))
    const entries = [...stored].map(([id, score]) => ({ player_id: id, score, stamp: NOW / 1_000n }))
    for (let index = 0; index < 100; index++)
      entries.push({ player_id: `gone ${index}`, score: 1_000n, stamp: NOW / 1_000n })
    entries.sort((a, b) => Number(b.score - a.score))
    const { players, runtime } = openPlayers(async (query, [first, , limit]) => {
      if (query.includes('leaderboard_state')) return { rows: [] }
      if (query.includes('players_by_score')) {
        const shardEntries = entries.filter(({ player_id: id }) => fnv1a(id) % SHARDS === first)
        return { rows: shardEntries.slice(0, Number(limit)) }
      }
      const rows = entries
        .filter(({ player_id: id }) => stored.has(id) && (first as string[]).includes(hashId(id)))
        .map((entry) => ({ ...entry, player_hash: hashId(entry.player_id) }))
      return { rows }
    })
    const deadline = runtime.deadline(1_000)
    const best = await players.best(3, deadline)
    expect(best.map(({ id }) => id)).toEqual(['player 4', 'player 3', 'player 2'])
  })
})

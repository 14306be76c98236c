// Reads and writes matches directly, so that the proxy does not count these statements.
import { randomUUID } from 'node:crypto'
import { ASYNC_MATCH_TTL_MS } from '../../src/backend/matches/async/async-match.ts'
import type { RulesMatch } from '../../src/backend/matches/match.ts'
import { ASYNC_POLICY } from '../../src/backend/matches/policy.ts'
import type { MatchStore } from '../../src/backend/matches/ports.ts'
import { addReminder, topicName } from '../../src/backend/matches/reminders/reminders.ts'
import { withCassandraTransfer } from '../../src/backend/storage/cassandra/transfer/transfer-store.ts'
import type { StoreRecord } from '../../src/backend/storage/transfer.ts'
import { inTime, runtime } from '../../test/support/cassandra/keyspaces.ts'
import type { Deployment } from './deployment.ts'
import { Pair } from './players.ts'

const KEYS_PER_READ = 100
const MATCHES_PER_WRITE = 500

export async function readMatches({ keyspace }: Deployment, ids: readonly string[]): Promise<RulesMatch[]> {
  const matches: RulesMatch[] = []
  for (let start = 0; start < ids.length; start += KEYS_PER_READ) {
    const keys = ids.slice(start, start + KEYS_PER_READ)
    const rows = await keyspace.cql('SELECT version, data FROM KS.matches WHERE match_id IN ?', [keys])
    matches.push(...rows.map((row) => ({ ...JSON.parse(row['data']), version: Number(row['version']) })))
  }
  return matches
}

/** Starts a real match, and returns its row. */
export async function createTemplate(deployment: Deployment): Promise<RulesMatch> {
  const [match] = await readMatches(deployment, await new Pair(deployment).startAsyncMatches(1))
  if (!match) throw new Error('the store does not have the match that was just started')
  return match
}

/** Imports one copy of the match for each deadline, with its own players and reminder. Returns the IDs. */
export async function seedMatches(
  { keyspace }: Deployment,
  template: RulesMatch,
  deadlinesMs: readonly number[],
): Promise<string[]> {
  const matchIds: string[] = []

  async function* batches(): AsyncGenerator<StoreRecord[]> {
    for (let start = 0; start < deadlinesMs.length; start += MATCHES_PER_WRITE) {
      const copies = deadlinesMs.slice(start, start + MATCHES_PER_WRITE).map((atMs) => copy(template, atMs))
      matchIds.push(...copies.map(({ matchId }) => matchId))
      yield (await Promise.all(copies.map(toRecords))).flat()
    }
  }

  await withCassandraTransfer(keyspace.options, 'import', runtime, (store) => store.write(batches()))
  return matchIds
}

type SleepingMatch = RulesMatch & { readonly remindAtMs: number }

function copy(template: RulesMatch, deadlineMs: number): SleepingMatch {
  const json = template.members.reduce(
    (text, { userId }) => text.replaceAll(userId, randomUUID()),
    JSON.stringify(template),
  )
  const timerAtMs = deadlineMs - template.clock.pausedMs
  return { ...JSON.parse(json), matchId: randomUUID(), timerAtMs, remindAtMs: deadlineMs }
}

async function toRecords({ version, ...match }: SleepingMatch): Promise<StoreRecord[]> {
  const { matchId, queue, remindAtMs } = match
  const expiresAtMs = remindAtMs + ASYNC_MATCH_TTL_MS
  const records: StoreRecord[] = [
    { kind: 'matches', key: matchId, version, data: JSON.stringify(match), expiresAtMs },
  ]

  const putEntry: MatchStore['putEntry'] = async (kind, partition, { key, value }) =>
    void records.push({ kind, partition, key, value, expiresAtMs })
  const reminder = {
    topic: topicName(queue, ASYNC_POLICY, 'deadlines'),
    matchId,
    version,
    dueAtMs: remindAtMs,
  }
  await inTime(1_000, (deadline) => addReminder({ putEntry }, reminder, deadline))
  return records
}

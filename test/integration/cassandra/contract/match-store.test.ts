import { randomUUID } from 'node:crypto'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import cassandra from 'cassandra-driver'
import { OutcomeUnknownError, StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { connect, type Connection } from '#src/backend/storage/cassandra/connection/connect.ts'
import { consistencyLevels } from '#src/backend/storage/cassandra/connection/levels.ts'
import { CassandraMatchStore } from '#src/backend/storage/cassandra/matches/match-store.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { runtime, emptyKeyspace, type TestKeyspace } from '#support/cassandra/keyspaces.ts'
import { matchScanContract } from '#support/contract/match-scan-contract.ts'
import { matchStoreClient, matchStoreContract, row } from '#support/contract/match-store-contract.ts'

const { consistencies } = cassandra.types

let keyspace: TestKeyspace
let connection: Connection

beforeAll(async () => {
  keyspace = await emptyKeyspace()
  connection = await connect(keyspace.options, runtime, silentLogger)
})
afterAll(async () => {
  await connection.close()
  await keyspace.drop()
})

type Intercept = (send: () => Promise<unknown>, query: string, options: cassandra.QueryOptions) => unknown

/** Opens the store of a server that runs with LOCAL_QUORUM. Its statements pass through `intercept`. */
function openStore(intercept: Intercept = (send) => send(), isLocalCommitSafe = () => false) {
  const execute = async (query: string, params: unknown[], options: cassandra.QueryOptions) =>
    intercept(() => connection.client.execute(query, params, options), query, options)
  const levels = consistencyLevels({ ...keyspace.options, consistency: 'LOCAL_QUORUM' }, isLocalCommitSafe)
  return new CassandraMatchStore({ client: { execute } as never, keyspace: keyspace.name, levels, runtime })
}

const openClient = (...args: Parameters<typeof openStore>) =>
  matchStoreClient(openStore(...args), { runtime })

matchStoreContract('Cassandra', async () => ({
  runtime,
  stores: [openStore(), openStore()],
  dispose: async () => {},
}))

/** Small pages let a few rows fill several pages of each token range. */
const withSmallPages: Intercept = (send, _query, options) => {
  if (options.fetchSize !== undefined) options.fetchSize = 2
  return send()
}

matchScanContract('Cassandra', async () => ({
  store: openStore(withSmallPages),
  runtime,
  rowCount: 50,
  [Symbol.asyncDispose]: async () => {},
}))

describe('the Cassandra match store', () => {
  it('[MATCH-8] writes tickets, matches and reminders with a seven-day TTL', async () => {
    const [client, key] = [openClient(), randomUUID()]
    await client.put(key, 'reminder', 'value')
    await client.write('tickets', key, undefined, row(1))
    await client.write('matches', key, undefined, row(1))
    for (const query of [
      'SELECT TTL(version), TTL(data) FROM KS.tickets WHERE user_id = ?',
      'SELECT TTL(version), TTL(data) FROM KS.matches WHERE match_id = ?',
      'SELECT TTL(value) FROM KS.match_reminders WHERE bucket = ?',
    ]) {
      const [stored] = await keyspace.cql(query, [key])
      for (const seconds of stored?.values() ?? [0]) expect(seconds / 86_400).toBeCloseTo(7)
    }
  })

  it.each([60, 460])('gives a row and an entry a TTL of %i days if their write says so', async (days) => {
    const [client, key, ttlMs] = [openClient(), randomUUID(), days * 86_400_000]
    await client.write('tickets', key, undefined, row(1))
    await client.write('tickets', key, 1, { ...row(2), ttlMs })
    await client.put(key, '0000', '[]', 'match_log', ttlMs)

    for (const query of [
      'SELECT TTL(version), TTL(data) FROM KS.tickets WHERE user_id = ?',
      'SELECT TTL(value) FROM KS.match_log WHERE bucket = ?',
    ]) {
      const [stored] = await keyspace.cql(query, [key])
      for (const seconds of stored?.values() ?? [0]) expect(seconds / 86_400).toBeCloseTo(days)
    }
  })

  it('[RULES-830] writes a chunk of a log with a 21-day TTL', async () => {
    const key = randomUUID()
    await openClient().put(key, '0000', '[]', 'match_log')
    const [stored] = await keyspace.cql('SELECT TTL(value) AS ttl FROM KS.match_log WHERE bucket = ?', [key])
    expect(stored?.['ttl'] / 86_400).toBeCloseTo(21)
  })

  it('[MATCH-30] reports an unknown outcome if the response is lost, and does not resend the write', async () => {
    const [sent, key] = [[] as cassandra.QueryOptions[], randomUUID()]
    const client = openClient(async (send, _query, options) => {
      sent.push(options)
      await send()
      throw new Error('the connection was reset')
    })
    await expect(client.write('tickets', key, undefined, row(1))).rejects.toThrow(OutcomeUnknownError)
    const retry = expect.any(cassandra.policies.retry.FallthroughRetryPolicy)
    expect(sent).toEqual([expect.objectContaining({ isIdempotent: false, retry })])
    expect(await openClient().read('tickets', key)).toEqual(row(1))
  })

  it('[MATCH-30] retries a write that did not reach any node, and reports a failure if every attempt fails to connect', async () => {
    const failing = (failures: number) =>
      openClient((send) =>
        failures-- > 0 ? Promise.reject(new cassandra.errors.NoHostAvailableError({})) : send(),
      )
    const key = randomUUID()
    await expect(failing(9).write('matches', key, undefined, row(1))).rejects.toThrow(StoreUnavailableError)
    expect(await failing(1).write('matches', key, undefined, row(1))).toBe(true)
  })

  it('[MATCH-30] uses local consistency only for local reads, and for commits when it is safe to do so', async () => {
    const levels: unknown[] = []
    let isLocalCommitSafe = false
    const record: Intercept = (send, _query, { consistency, serialConsistency }) =>
      levels.push(serialConsistency ? [serialConsistency, consistency] : consistency) && send()
    const [client, key] = [openClient(record, () => isLocalCommitSafe), randomUUID()]
    await client.write('tickets', key, undefined, row(1))
    isLocalCommitSafe = true
    await client.deleteTicket(key, 1)
    await client.read('tickets', key, 'local')
    await client.read('tickets', key, 'serial')
    await client.put(key, 'reminder')
    await client.list(key)
    const { serial, quorum, localQuorum } = consistencies
    expect(levels).toEqual([[serial, quorum], [serial, localQuorum], localQuorum, serial, quorum, quorum])
  })
})

import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { v4 } from 'uuid'
import { silentLogger } from '#src/base/logger-port.ts'
import { ClusterCredentials } from '#src/backend/auth/cluster-credentials.ts'
import { ClusterSecret } from '#src/backend/regions/cluster-secret.ts'
import { generateSecret } from '#src/backend/startup/open-access.ts'
import type { SessionStore } from '#src/backend/sessions/ports.ts'
import { DEFAULT_SESSION_SETTINGS } from '#src/backend/sessions/session.ts'
import { openCassandraSessionStore } from '#src/backend/storage/cassandra/open-session-store.ts'
import type { CassandraOptions } from '#src/backend/storage/cassandra/options.ts'
import type { OpenedStore } from '#src/backend/storage/opened-store.ts'
import { matchStoreClient, row } from '#support/contract/match-store-contract.ts'
import type { CassandraCluster } from '#support/cassandra/cluster.ts'
import { ownCassandra } from '#support/cassandra/own.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { documentedCommands } from '#support/guide-commands.ts'
import { readProjectFile } from '#support/project-files.ts'
import { rehearseRestore } from '#support/restore-drill.ts'
import { noStoreEvents } from '#support/no-events.ts'
import { inTime, runtime } from '#support/cassandra/keyspaces.ts'
import { withNpxCommands } from '../../../../scripts/release/instructions.ts'
import { operator } from '#support/cassandra/operator.ts'

const GUIDE = 'docs/reference/cassandra-backups.md'
const DEADLINE_MS = 30_000

let cluster: CassandraCluster

beforeAll(async () => {
  cluster = await ownCassandra({ nodetool: true, neverKilled: true })
})

afterAll(() => cluster?.stop())

function optionsFor(keyspace: string): CassandraOptions {
  const levels = { consistency: 'QUORUM', serialConsistency: 'SERIAL' } as const
  return {
    contactPoints: cluster.hosts,
    keyspace,
    ...levels,
    timeoutMs: 20_000,
    sessionSettings: DEFAULT_SESSION_SETTINGS,
  }
}

/** The commands must stop at a failure by themselves, as they do in a reader's shell. */
function runDocumented(text: string, edit = (commands: string) => commands) {
  if (!cluster.shell) throw new Error('this Cassandra has no shell')
  return cluster.shell(`set +e\n${edit(documentedCommands(GUIDE, text))}`)
}

function importArchive(keyspace: string) {
  return runDocumented('nodetool import', (commands) =>
    commands.replaceAll('BACKUP', '*').replace('game_restored', keyspace),
  )
}

async function withStore<T>(keyspace: string, use: (store: OpenedStore) => Promise<T>): Promise<T> {
  const store = await openCassandraSessionStore(optionsFor(keyspace), runtime, noStoreEvents, silentLogger)
  try {
    return await use(store)
  } finally {
    await store.close()
  }
}

function start(store: SessionStore, userId: string) {
  const command = { sessionId: v4(), userId, region: 'eu', idFrom: 'here', mayRepeat: false } as const
  return inTime(DEADLINE_MS, (deadline) => store.start({ ...command, nowMs: runtime.wallNowMs() }, deadline))
}

/** Reads the credentials as a server would at startup. */
async function readCredentials({ clusterValues }: OpenedStore): Promise<ClusterCredentials> {
  return new ClusterCredentials(
    await ClusterSecret.open(clusterValues, generateSecret(), runtime, silentLogger),
  )
}

function fillAndBackUp() {
  return withStore('game_backend', async (store) => {
    const serverCredential = (await readCredentials(store)).issue('operator', 'ann')
    const { session } = await start(store, 'user123')
    const { session: ended } = await start(store, 'user789')
    await inTime(DEADLINE_MS, (deadline) => store.exit(ended.sessionId, runtime.wallNowMs(), deadline))
    const now = BigInt(runtime.wallNowMs()) * 1_000_000n
    const score = { score: 7n, metadata: { text: '{"level":3}' } }
    await inTime(DEADLINE_MS, (deadline) => store.players.write('user123', score, now, deadline))
    await inTime(DEADLINE_MS, (deadline) =>
      store.players.writeProtectedMetadata('user123', '{"coins":5}', now, deadline),
    )
    const matches = matchStoreClient(store.matches, { runtime })
    await matches.write('tickets', 'user123', undefined, row(1))
    await matches.write('matches', 'match', undefined, row(2))
    await runDocumented('nodetool snapshot')
    await start(store, 'user456')
    expect((await readCredentials(store)).verify(serverCredential)).toBeDefined()
    return { kept: session, token: serverCredential }
  })
}

async function restore(servers: InProcessCluster) {
  const restored = { CASSANDRA_KEYSPACE: 'game_restored' }
  const runCommand = async (...args: string[]) => {
    expect(withNpxCommands(readProjectFile(GUIDE))).toContain(
      `\nCASSANDRA_KEYSPACE=game_restored npx gamemesh ${args.join(' ')}\n`,
    )
    expect(await servers.run(args, restored)).toMatchObject({ status: 0 })
  }

  await runCommand('settings', '--apply')
  await importArchive('game_restored')
  expect(await runDocumented('nodetool repair')).toContain('No repair is needed')
  await runCommand('finish-restore')
  return restored
}

it('[OPS-4, OPS-720, OPS-721, OPS-722, OPS-723, OPS-2826] the documented commands back up a protected cluster, and restore it into a new keyspace with a new secret', async () => {
  await using servers = new InProcessCluster({ STORAGE: 'cassandra', CASSANDRA_HOSTS: cluster.hosts.join() })
  const { kept, token } = await rehearseRestore(servers, {
    backUp: fillAndBackUp,
    restore: () => restore(servers),
  })

  await withStore('game_restored', async (store) => {
    expect((await readCredentials(store)).verify(token)).toBeUndefined()
    expect(await start(store, 'user123')).toEqual({ outcome: 'resumed', session: kept })
    expect((await start(store, 'user456')).outcome).toBe('created')
    expect((await start(store, 'user789')).outcome).toBe('created')
    const query = { userId: 'user789', nowMs: runtime.wallNowMs(), limit: 10 }
    const { sessions } = await inTime(DEADLINE_MS, (deadline) => store.listByUser(query, deadline))
    expect(sessions.map(({ status }) => status)).toEqual(['active', 'exited'])
    const best = await inTime(DEADLINE_MS, (deadline) => store.players.best(10, deadline))
    expect(best).toMatchObject([{ id: 'user123', state: { score: 7n, metadata: '{"level":3}' } }])
    const protectedMetadata = await inTime(DEADLINE_MS, (deadline) =>
      store.players.readProtectedMetadata('user123', deadline),
    )
    expect(protectedMetadata).toBe('{"coins":5}')
    const matches = matchStoreClient(store.matches, { runtime })
    expect(await matches.read('tickets', 'user123')).toEqual(row(1))
    expect(await matches.read('matches', 'match')).toEqual(row(2))
  })
  // Run the documented query, which works only if the index was restored too.
  const admin = await operator(cluster.hosts)
  const { rows } = await admin.execute(
    "SELECT session_id FROM game_restored.sessions WHERE user_id = 'user123'",
  )
  await admin.shutdown()
  expect(rows.map((found): unknown => found['session_id'])).toEqual([kept.sessionId])

  // The first keyspace now has later sessions, which a second import would not undo.
  await expect(importArchive('game_restored')).rejects.toThrow('File exists')

  const again = { CASSANDRA_KEYSPACE: 'game_again' }
  await servers.run(['settings', '--apply'], again)
  await importArchive('game_again')
  expect(await servers.run(['finish-restore'], again)).toMatchObject({ status: 0 })
  await withStore('game_again', async (store) => {
    expect(await start(store, 'user123')).toEqual({ outcome: 'resumed', session: kept })
    expect((await start(store, 'user456')).outcome).toBe('created')
  })
})

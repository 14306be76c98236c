import { tmpdir } from 'node:os'
import { inspect } from 'node:util'
import type cassandra from 'cassandra-driver'
import { afterAll, afterEach, beforeAll, describe, expect, it } from '@jest/globals'
import { systemRuntime } from '#src/platform/system-runtime.ts'
import type { SessionStore } from '#src/backend/sessions/ports.ts'
import { DEFAULT_SESSION_SETTINGS } from '#src/backend/sessions/session.ts'
import { openCassandraSessionStore } from '#src/backend/storage/cassandra/open-session-store.ts'
import type { CassandraOptions } from '#src/backend/storage/cassandra/options.ts'
import { runGamemesh } from '#support/e2e/gamemesh-process.ts'
import { InProcessCluster, ProcessCluster } from '#support/cluster.ts'
import type { CassandraCluster } from '#support/cassandra/cluster.ts'
import { ownCassandra } from '#support/cassandra/own.ts'
import { inTime, TIMEOUT_MS } from '#support/cassandra/keyspaces.ts'
import { FIRST_USER, operator } from '#support/cassandra/operator.ts'
import { recordingLogger } from '#support/recording-logger.ts'
import { noStoreEvents } from '#support/no-events.ts'

/** Enables authentication and authorization. Caching is disabled, so permission changes apply immediately. */
const PROTECTED = {
  authenticator: 'PasswordAuthenticator',
  authorizer: 'CassandraAuthorizer',
  role_manager: 'CassandraRoleManager',
  roles_validity: '0ms',
  permissions_validity: '0ms',
  credentials_validity: '0ms',
}

/** Cassandra's default, for the tests of `doctor`. They share this node because another one takes long to start. */
const PERIODIC_COMMIT_LOG = {
  commitlog_sync: 'periodic',
  commitlog_sync_period: '10000ms',
  commitlog_sync_group_window: '0ms',
}

const SECRET = 'correct-horse-battery-staple'
const WRONG_SECRET = 'wrong-horse-battery-staple'
/** Longer than the test timeout, so that the test fails if a rejection waits for this timeout. */
const CONNECT_TIMEOUT_MS = 3_600_000

const runtime = systemRuntime()

let cluster: CassandraCluster
let admin: cassandra.Client
/** Everything that a test's stores and servers have logged, thrown or printed. */
const outputs: (readonly string[])[] = []

beforeAll(async () => {
  cluster = await ownCassandra({ settings: { ...PROTECTED, ...PERIODIC_COMMIT_LOG }, neverKilled: true })
  admin = await operator(cluster.hosts, FIRST_USER)
  await makeUser('game')
  await admin.execute('GRANT CREATE ON ALL KEYSPACES TO game')
})

afterAll(async () => {
  await admin?.shutdown()
  await cluster?.stop()
})

afterEach(() => {
  const text = outputs.splice(0).flat().join('\n')
  expect(text).not.toBe('')
  expect(text).not.toContain(SECRET)
  expect(text).not.toContain(WRONG_SECRET)
})

async function makeUser(name: string): Promise<void> {
  await admin.execute(`CREATE ROLE ${name} WITH PASSWORD = '${SECRET}' AND LOGIN = true`)
}

type Credentials = Pick<CassandraOptions, 'username' | 'password'>

async function open(credentials: Credentials, keyspace = 'game'): Promise<SessionStore> {
  const { log, lines } = recordingLogger()
  outputs.push(lines)
  const options: CassandraOptions = {
    ...credentials,
    contactPoints: cluster.hosts,
    keyspace,
    consistency: 'QUORUM',
    serialConsistency: 'SERIAL',
    timeoutMs: TIMEOUT_MS,
    connectTimeoutMs: CONNECT_TIMEOUT_MS,
    sessionSettings: DEFAULT_SESSION_SETTINGS,
  }
  try {
    return await openCassandraSessionStore(options, runtime, noStoreEvents, log)
  } catch (error) {
    outputs.push([inspect(error, { depth: Infinity, showHidden: true })])
    throw error
  }
}

/** Returns the error message that the operator would see. */
async function rejectionOf(opening: Promise<SessionStore>): Promise<string> {
  const error = await opening.then(
    async (store) => {
      await store.close()
      return new Error('it was opened')
    },
    (reason: unknown) => reason,
  )
  if (!(error instanceof Error)) throw new Error('an Error is thrown', { cause: error })
  return error.message
}

async function startAndExit(store: SessionStore): Promise<void> {
  const [sessionId, userId] = [runtime.newId(), `user-${runtime.newId()}`]
  const command = {
    sessionId,
    userId,
    region: 'eu',
    nowMs: Date.now(),
    idFrom: 'here' as const,
    mayRepeat: false,
  }
  const started = await inTime(TIMEOUT_MS, (deadline) => store.start(command, deadline))
  expect(started).toMatchObject({ outcome: 'created', session: { sessionId } })
  const ended = await inTime(TIMEOUT_MS, (deadline) => store.exit(sessionId, Date.now(), deadline))
  expect(ended).toMatchObject({ outcome: 'ended', session: { sessionId } })
}

describe('a Cassandra cluster that requires credentials', () => {
  it('[CAS-6] accepts a server with valid credentials', async () => {
    const store = await open({ username: 'game', password: SECRET })
    try {
      await startAndExit(store)
    } finally {
      await store.close()
    }
  })

  it('[CAS-6] makes a server without credentials fail immediately, with an error that names the variables to set', async () => {
    const message = await rejectionOf(open({}))
    expect(message).toMatch(/^Cassandra at \S+:\d+ /)
    expect(message).toContain('CASSANDRA_USERNAME and CASSANDRA_PASSWORD')
    expect(message).not.toContain('\n')
  })

  it.each([
    ['a wrong password', { username: 'game', password: WRONG_SECRET }],
    ['an unknown user', { username: 'nobody', password: SECRET }],
    ['an empty password', { username: 'game', password: '' }],
  ])(
    '[CAS-6] makes a server with %s fail immediately, with an error that names the user and the variables',
    async (_, credentials) => {
      const message = await rejectionOf(open(credentials))
      expect(message).toContain(`the credentials of user "${credentials.username}"`)
      expect(message).toContain('check CASSANDRA_USERNAME and CASSANDRA_PASSWORD')
      expect(message).not.toContain('\n')
    },
  )
})

describe('a Cassandra user without permissions', () => {
  it('[CAS-6] gets an immediate error that explains the fix, and can start a server once the fix is applied', async () => {
    await makeUser('guest')
    const keyspace = 'guest'
    const guest: Credentials = { username: 'guest', password: SECRET }
    const first = await rejectionOf(open(guest, keyspace))
    expect(first).toMatch(
      new RegExp(
        `^the Cassandra user "guest" lacks permissions on keyspace ${keyspace} \\(.*CREATE.*\\); create the keyspace`,
      ),
    )
    expect(first).not.toContain('\n')

    await admin.execute(
      `CREATE KEYSPACE ${keyspace} WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}`,
    )
    const second = await rejectionOf(open(guest, keyspace))
    expect(second).toMatch(/\); grant CREATE, ALTER, SELECT and MODIFY on the keyspace$/)
    for (const right of ['CREATE', 'ALTER', 'SELECT', 'MODIFY']) {
      await admin.execute(`GRANT ${right} ON KEYSPACE ${keyspace} TO guest`)
    }
    const store = await open(guest, keyspace)
    try {
      await startAndExit(store)
    } finally {
      await store.close()
    }
  })

  it('[CAS-2122] adopts a sessions table only with every permission, and otherwise changes nothing', async () => {
    await makeUser('heir')
    await admin.execute(
      "CREATE KEYSPACE legacy WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}",
    )
    await admin.execute(
      'CREATE TABLE legacy.sessions (session_id text PRIMARY KEY, user_id text, region text, started_at timestamp, status text)',
    )
    const readColumns = async () =>
      (await admin.execute("SELECT column_name FROM system_schema.columns WHERE keyspace_name = 'legacy'"))
        .rows
    const before = await readColumns()
    const heir: Credentials = { username: 'heir', password: SECRET }
    const rights = ['CREATE', 'ALTER', 'SELECT', 'MODIFY']
    for (const right of rights) await admin.execute(`GRANT ${right} ON KEYSPACE legacy TO heir`)

    for (const right of rights) {
      await admin.execute(`REVOKE ${right} ON KEYSPACE legacy FROM heir`)
      expect(await rejectionOf(open(heir, 'legacy'))).toMatch(
        new RegExp(`no ${right} permission.*; grant CREATE`),
      )
      expect(await readColumns()).toEqual(before)
      await admin.execute(`GRANT ${right} ON KEYSPACE legacy TO heir`)
    }
    await (await open(heir, 'legacy')).close()
  })
})

describe('CLI commands against a Cassandra cluster that requires credentials', () => {
  const settings = (password?: string) => ({
    STORAGE: 'cassandra',
    CASSANDRA_HOSTS: cluster.hosts.join(','),
    CASSANDRA_KEYSPACE: 'game',
    CASSANDRA_TIMEOUT_SECONDS: '60',
    ...(password !== undefined && { CASSANDRA_USERNAME: 'game', CASSANDRA_PASSWORD: password }),
  })

  it('[CAS-6] use CASSANDRA_USERNAME and CASSANDRA_PASSWORD, and never print the password', async () => {
    await using servers = new ProcessCluster({ ...settings(SECRET), LOG_LEVEL: 'debug' })
    const server = await servers.addServer()
    expect(await server.stop()).toBe(0)
    outputs.push([server.log()])
    expect(server.log()).toContain('cassandra driver')
  })

  it('[SITE-21] doctor warns about a periodic commit log, or about lacking permission to read the setting', async () => {
    await using servers = new InProcessCluster({ ...settings(SECRET), CASSANDRA_KEYSPACE: 'doctor' })
    await servers.addServer()
    const doctor = async () => {
      const { stdout, stderr, status } = await servers.run(['doctor'], { LOG_LEVEL: 'debug' })
      outputs.push([stdout, stderr])
      return { stdout, status }
    }

    const denied = await doctor()
    expect(denied.stdout).toMatch(/^warn .* cannot be read: .*permission/m)
    const [grant = ''] = /GRANT .*/.exec(denied.stdout) ?? []
    await admin.execute(grant)
    const periodic = await doctor()
    expect(periodic.stdout).toMatch(/^warn +commitlog_sync is periodic.*\n.*commitlog_sync: group/m)
    expect([denied.status, periodic.status]).toEqual([0, 0])
  })

  it('[CAS-6] print one line and exit with status 1 if the credentials are missing or wrong', async () => {
    for (const password of [undefined, WRONG_SECRET]) {
      const environment = { ...settings(password), HOST: '127.0.0.1', PORT: '0', LOG_LEVEL: 'debug' }
      const { status, stdout, stderr } = await runGamemesh(['serve'], { folder: tmpdir(), environment })
        .finished
      outputs.push([stdout, stderr])
      expect(stderr.trim().split('\n')).toEqual([
        expect.stringMatching(/^gamemesh: Cassandra at .* CASSANDRA_USERNAME and CASSANDRA_PASSWORD$/),
      ])
      expect(status).toBe(1)
    }
  })
})

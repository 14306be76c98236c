import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import cassandra from 'cassandra-driver'
import { v7 } from 'uuid'
import { connect } from '#src/backend/storage/cassandra/connection/connect.ts'
import { consistencyLevels } from '#src/backend/storage/cassandra/connection/levels.ts'
import { CassandraStartError } from '#src/backend/storage/cassandra/options.ts'
import { FORMAT, SCHEMA_STEPS, type SchemaStep } from '#src/backend/storage/cassandra/schema/schema-steps.ts'
import { Schema } from '#src/backend/storage/cassandra/schema/schema.ts'
import type { OpenedStore } from '#src/backend/storage/opened-store.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { writeExportFile } from '#src/cli/transfer/export-file.ts'
import { version } from '#src/platform/version.ts'
import { inTime, runtime, testKeyspace, type TestKeyspace } from '#support/cassandra/keyspaces.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { samplePlayers } from '#support/sample-players.ts'

let cleanup: AsyncDisposableStack
let keyspace: TestKeyspace
let cluster: InProcessCluster

beforeEach(async () => {
  cleanup = new AsyncDisposableStack()
  keyspace = cleanup.use(await testKeyspace())
  cluster = cleanup.use(new InProcessCluster(keyspace.env))
})
afterEach(() => cleanup.disposeAsync())

const openStore = async () => cleanup.adopt(await keyspace.open(), (store) => store.close())
const readVersion = () => keyspace.cql('SELECT value FROM KS.settings WHERE name = ?', [`format_${FORMAT}`])
const recordVersion = (format: number, writer: string) =>
  keyspace.cql('UPDATE KS.settings SET value = ? WHERE name = ?', [writer, `format_${format}`])

describe('a keyspace', () => {
  const EXTENDED_TABLES = ['user_sessions', 'sessions', 'players', 'leaderboard_state', 'matches']
  const NEXT_STEP: SchemaStep = {
    step: SCHEMA_STEPS.length + 1,
    name: 'guilds',
    statements: (name) => [
      `CREATE TABLE IF NOT EXISTS ${name}.added (id int PRIMARY KEY)`,
      // The name sorts first, which changes the position of every other column.
      ...EXTENDED_TABLES.map((table) => `ALTER TABLE ${name}.${table} ADD IF NOT EXISTS a_column text`),
    ],
  }

  async function startNextVersion(): Promise<void> {
    const { options } = keyspace
    const { client } = cleanup.adopt(await connect(options, runtime, silentLogger), (held) => held.close())
    const steps = [...SCHEMA_STEPS, NEXT_STEP]
    await new Schema(client, options, consistencyLevels(options), runtime, silentLogger, steps).prepare()
  }

  /** Sends the same prepared statements in every round. */
  function playRound(store: OpenedStore, round: number): Promise<void> {
    return inTime(120_000, async (deadline) => {
      const [userId, sessionId, nowMs] = [`user-${round}`, v7(), Date.now()]
      await store.start(
        { userId, sessionId, region: 'eu', nowMs, idFrom: 'here', mayRepeat: false },
        deadline,
      )
      await store.exit(sessionId, nowMs + 1, deadline)
      const { sessions } = await store.listByUser({ userId, nowMs, limit: 10 }, deadline)
      expect(sessions).toMatchObject([{ sessionId, region: 'eu', status: 'exited' }])

      await store.players.write(
        userId,
        { score: BigInt(round), metadata: 'keep' },
        BigInt(nowMs) * 1_000_000n,
        deadline,
      )
      expect(await store.players.best(10, deadline)).toHaveLength(round)

      const row = { version: round, data: `round ${round}` }
      expect(
        await store.matches.compareAndSet('matches', 'match', round - 1 || undefined, row, deadline),
      ).toBe(true)
      expect(await store.matches.read('matches', 'match', 'serial', deadline)).toEqual(row)
    })
  }

  it('[UPG-62] [UPG-63] can gain tables and columns while the previous version runs, restarts and exports', async () => {
    const running = await openStore()
    await playRound(running, 1)

    await startNextVersion()
    // The step runs again if a server crashes before it records the step.
    await keyspace.cql(`DELETE FROM KS.schema_steps WHERE step = ${NEXT_STEP.step}`)
    await startNextVersion()
    await keyspace.cql("UPDATE KS.matches SET a_column = 'kept' WHERE match_id = 'match'")
    await recordVersion(FORMAT, '70.1.0')

    await playRound(running, 2)
    await playRound(await openStore(), 3)
    expect(await keyspace.cql('SELECT a_column FROM KS.matches')).toMatchObject([{ a_column: 'kept' }])

    expect((await cluster.run(['export', 'file'])).stdout).toContain(
      `run "npx gamemesh@70.1.0 export FILE"\n  schema step ${NEXT_STEP.step} (guilds)\n`,
    )
  })

  it("[UPG-102] gets neither a schema step nor a version from the next version's doctor", async () => {
    await openStore()
    Array.prototype.push.call(SCHEMA_STEPS, NEXT_STEP)
    cleanup.defer(() => void Array.prototype.pop.call(SCHEMA_STEPS))

    const MATCH_QUEUES = join(cluster.folder, 'next.json')
    writeFileSync(MATCH_QUEUES, JSON.stringify({ duel: { teams: 2, team_size: 1 } }))
    const { stdout } = await cluster.run(['doctor'], { MATCH_QUEUES })
    expect(stdout).toContain(`schema step ${NEXT_STEP.step} (guilds) is pending`)
    expect(stdout).toMatch(/^ok +queue duel: found 0 open matches$/m)
    await expect(keyspace.cql('SELECT id FROM KS.added')).rejects.toThrow('added')
    expect(await readVersion()).toEqual([])
  })

  it('[UPG-64] [UPG-65] records its version, which the errors for a backup or a keyspace in another format name', async () => {
    await cluster.operatorToken()
    await cluster.run(['export', 'file'])
    expect((await cluster.run(['import', 'file'])).stderr).toContain('already has data')
    expect(await readVersion()).toEqual([])

    await (await cluster.addServer()).close()
    expect(await readVersion()).toMatchObject([{ value: version() }])
    expect(await cluster.run(['finish-restore'])).toMatchObject({ status: 0 })

    // A restore adds the backup's rows to the new keyspace's rows.
    await recordVersion(FORMAT - 1, '0.0.7')
    expect(await cluster.run(['finish-restore'])).toMatchObject({
      status: 1,
      stderr: expect.stringMatching(
        /a backup that Gamemesh 0\.0\.7 wrote.*"npx gamemesh@0\.0\.7 export FILE"/,
      ),
    })

    await keyspace.cql(`ALTER TABLE KS.schema_steps WITH comment = 'Gamemesh format ${FORMAT - 1}'`)
    await expect(keyspace.open()).rejects.toThrow(
      /written by Gamemesh 0\.0\.7.*"npx gamemesh@0\.0\.7 export FILE".*CASSANDRA_KEYSPACE.*"gamemesh import FILE"/,
    )
  })
})

describe('an import into a new keyspace', () => {
  /** Stops the import right after a statement. It sends nothing while it cleans up, so this equals a kill. */
  async function importUntil(statement: RegExp): Promise<void> {
    const { prototype } = cassandra.Client
    const execute: Function = Reflect.get(prototype, 'execute')
    async function executeAndStop(this: cassandra.Client, query: string, ...rest: unknown[]) {
      const result: unknown = await execute.call(this, query, ...rest)
      if (statement.test(query)) throw new CassandraStartError('stopped by the test')
      return result
    }

    Reflect.set(prototype, 'execute', executeAndStop)
    const { stderr } = await cluster
      .run(['import', 'file'])
      .finally(() => Reflect.set(prototype, 'execute', execute))
    expect(stderr).toContain('stopped by the test')
  }

  it('[UPG-66] keeps servers out from its first table on, and can be repeated after any step', async () => {
    await writeExportFile(join(cluster.folder, 'file'), samplePlayers(3))

    await importUntil(/^CREATE KEYSPACE/)
    const tables = 'SELECT table_name FROM system_schema.tables WHERE keyspace_name = ?'
    expect(await keyspace.cql(tables, [keyspace.name])).toEqual([])

    for (const statement of [
      /^CREATE TABLE/,
      /^CREATE TABLE .*\.cluster_values/,
      /^UPDATE .*\.cluster_values/,
      /^UPDATE .*\.settings/,
      /^INSERT INTO .*\.schema_steps/,
    ]) {
      await importUntil(statement)
      await expect(cluster.addServer()).rejects.toThrow('an import into this store is not complete')
    }

    expect((await cluster.run(['import', 'file'])).stdout).toContain('sessions: 3\n')
    await cluster.addServer()
  })
})

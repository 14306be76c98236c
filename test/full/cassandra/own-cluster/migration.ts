import { expect, it } from '@jest/globals'
import cassandra from 'cassandra-driver'
import { connect } from '#src/backend/storage/cassandra/connection/connect.ts'
import { consistencyLevels } from '#src/backend/storage/cassandra/connection/levels.ts'
import { Schema } from '#src/backend/storage/cassandra/schema/schema.ts'
import { SCHEMA_STEPS, type SchemaStep } from '#src/backend/storage/cassandra/schema/schema-steps.ts'
import { eventually } from '#support/eventually.ts'
import { recordingLogger } from '#support/recording-logger.ts'
import { runtime } from '#support/cassandra/keyspaces.ts'
import { admin, defaultOptions, rig } from '#support/sites/scenarios/shared-rig.ts'

const NEXT_STEP: SchemaStep = {
  step: SCHEMA_STEPS.length + 1,
  name: 'a new table',
  statements: (keyspace) => [`CREATE TABLE IF NOT EXISTS ${keyspace}.added (id int PRIMARY KEY)`],
}

export function migrationTests(): void {
  it('[CAS-1] waits while a site is unreachable, and completes when the site recovers', async () => {
    const { log, lines } = recordingLogger()
    const options = { ...defaultOptions(), localDataCenter: 'eu', timeoutMs: 1_000 }
    const connection = await connect(options, runtime, log)
    const steps = [...SCHEMA_STEPS, NEXT_STEP]
    rig.cutOff('asia')
    const migration = new Schema(
      connection.client,
      options,
      consistencyLevels(options),
      runtime,
      log,
      steps,
    ).prepare()
    migration.catch(() => {})
    try {
      await eventually('the store explains the wait', () =>
        lines.some((line) => line.includes('an upgrade requires every node to be up')),
      )
    } finally {
      await rig.heal()
      await Promise.allSettled([migration])
      await connection.close()
    }
    await migration
    const query = `SELECT step FROM game_backend.schema_steps WHERE step = ${NEXT_STEP.step}`
    const { rows } = await admin.execute(query, [], { consistency: cassandra.types.consistencies.all })
    expect(rows).toHaveLength(1)
  })
}

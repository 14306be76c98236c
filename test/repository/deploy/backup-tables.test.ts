import { expect, it } from '@jest/globals'
import { SCHEMA_STEPS } from '#src/backend/storage/cassandra/schema/schema-steps.ts'
import { readProjectFile } from '#support/project-files.ts'

const OPERATIONS = readProjectFile('docs/reference/cassandra-backups.md')

const captures = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map(([, found = '']) => found)

it('[OPS-720] each Cassandra table is either in the documented backup or listed as omitted', () => {
  const schema = SCHEMA_STEPS.flatMap((step) => step.statements('game')).join('\n')
  // The table that records the steps is created before them.
  const tables = ['schema_steps', ...captures(schema, /CREATE TABLE [A-Z ]*game\.(\w+)/g)]

  const folderPatterns = captures(OPERATIONS, /data\/\$keyspace\/(\S+)\/snapshots/g).map(
    (glob) => new RegExp(`^${glob.replaceAll('*', '.*')}$`),
  )
  // A table's folder has the table's ID as a suffix.
  const missing = tables.filter((table) => !folderPatterns.some((pattern) => pattern.test(`${table}-0123`)))

  const [omittedRows = ''] = captures(OPERATIONS, /^\| Omitted table .*\n((?:\|.*\n)+)/gm)
  expect(missing.toSorted()).toEqual(captures(omittedRows, /^\| `(\w+)`/gm).toSorted())
})

import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, it } from '@jest/globals'
import { DATA_FILE } from '#src/backend/storage/embedded/data-file.ts'
import { startSession } from '#support/e2e/live-server.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { readEmbeddedRows } from '#support/stored-rows.ts'

/** More tables than this version can open. */
const ADDED_TABLES = Array.from({ length: 40 }, (_, index) => `added-${index}`)

function addTablesInAnotherProcess(dataDir: string) {
  const script = `
    const { open } = await import('lmdb')
    const root = open({ path: process.argv[1], maxDbs: 64, overlappingSync: false })
    for (const name of ${JSON.stringify(ADDED_TABLES)}) root.openDB(name, { encoding: 'string' }).putSync('key', 'kept')
    await root.close()`
  const args = ['--input-type=module', '-e', script, join(dataDir, DATA_FILE)]
  return promisify(execFile)(process.execPath, args, { cwd: import.meta.dirname })
}

it("[UPG-62] [UPG-63] a later version's tables do not disturb servers, survive a backup, and are named by an export", async () => {
  await using cluster = new InProcessCluster()
  const running = await cluster.addServer()
  const session = await startSession(running.url, 'alice')

  await addTablesInAnotherProcess(cluster.dataDir)
  const other = await startSession(running.url, 'bob')
  await cluster.run(['backup', 'backup'])
  await running.close()

  const restarted = await cluster.addServer()
  expect(await startSession(restarted.url, 'alice')).toBe(session)
  expect(await startSession(restarted.url, 'bob')).toBe(other)
  await restarted.close()

  const rows = await readEmbeddedRows(join(cluster.folder, 'backup'))
  for (const name of ADDED_TABLES) expect(rows.get(name)).toEqual([expect.stringContaining('kept')])

  const { stdout } = await cluster.run(['export', 'file'])
  expect(stdout.match(/(?<=^ {2}table ).*/gm)).toEqual(ADDED_TABLES.toSorted())
})

import { statSync } from 'node:fs'
import { access, constants } from 'node:fs/promises'
import { describeSettings } from '../../backend/sessions/session.ts'
import {
  recordExpiryMs,
  type TransferStore,
  UNFINISHED_IMPORT,
  UNUSED_IMPORT,
} from '../../backend/storage/transfer.ts'
import { findStore } from '../find-cluster.ts'
import { type Command, runCommand } from '../flags.ts'
import { CommandError, EXIT_OK } from '../terminal.ts'
import { addToCounts, type Counts, describeCounts, totalCount } from './counts.ts'
import { readExportFile, type Summary, verifyExportFile } from './export-file.ts'
import { type Advance, withProgress } from './record-progress.ts'
import { describeStore, readLiveRecords, rejectRunningServers, withStoppedStore } from './stopped-store.ts'

const IMPORT = {
  name: 'import',
  description: 'Loads a file from "gamemesh export" into a new data folder or keyspace.',
  args: 'FILE',
  flags: {},
  notes:
    'Servers cannot start until the import is complete. If it is interrupted, run it again. See docs/operate/moving-data.md.',
} satisfies Command

const USE_NEW_STORE = 'set DATA_DIR or CASSANDRA_KEYSPACE to a new name'
/** Allows for Cassandra's clocks, and for TTLs in whole seconds. */
const EXPIRY_MARGIN_MS = 10_000

interface VerifiedFile extends Summary {
  readonly path: string
}

export function importData(argv: readonly string[]): Promise<number> {
  return runCommand(IMPORT, argv, async ({ args: [path = ''] }) => {
    const config = findStore()
    const file = await verifyFile(path)

    const report = await withStoppedStore(config, 'import', async (store) => [
      `imported ${path} into ${describeStore(config)}`,
      ...describeCounts(await importFile(store, file)),
      ...describeSkipped(file.unknownCounts),
      await describeNextStep(store),
    ])
    process.stdout.write(`${report.join('\n')}\n`)
    return EXIT_OK
  })
}

async function verifyFile(path: string): Promise<VerifiedFile> {
  // A pipe does not work, because the file is read more than once.
  if (!statSync(path, { throwIfNoEntry: false })?.isFile())
    throw new CommandError(`${path} is not a file; specify the file that "gamemesh export" created`)

  await access(path, constants.R_OK).catch(() => {
    throw new CommandError(
      `cannot read ${path}; only its owner can read an export, so make this user its owner`,
    )
  })

  const summary = await withProgress('verifying the file', undefined, (advance) =>
    verifyExportFile(path, advance),
  )
  return { path, ...summary }
}

async function importFile(store: TransferStore, file: VerifiedFile): Promise<Counts> {
  const total = totalCount(file.counts)
  await claimStore(store, file)
  await store.recordVersion()
  await store.finishCreation()

  await withProgress('importing', total, (advance) => store.write(readUnexpired(file, advance)))
  const stored = await withProgress('verifying the store', total, (advance) => countStored(store, advance))
  await compareCounts(stored, file)

  // A server may have been starting when the store was claimed.
  await rejectRunningServers(store)
  await store.clusterValues.replace(UNUSED_IMPORT, undefined, file.sha256)
  await store.clusterValues.replace(UNFINISHED_IMPORT, file.sha256, undefined)
  return stored
}

/** Reserves the store for this file, which keeps servers and imports of other files out. */
async function claimStore(store: TransferStore, { sha256 }: VerifiedFile): Promise<void> {
  const { clusterValues } = store
  if ((await clusterValues.read(UNFINISHED_IMPORT)) === undefined) await rejectOtherData(store)

  if ((await clusterValues.replace(UNFINISHED_IMPORT, undefined, sha256)) === sha256) return
  throw new CommandError(
    `this store has an unfinished import of another file, and was not changed; import that file again, or ${USE_NEW_STORE}`,
  )
}

/** Ignores settings, because `gamemesh doctor` and `gamemesh settings` store them in an empty store. */
async function rejectOtherData(store: TransferStore): Promise<void> {
  for await (const { kind } of readLiveRecords(store)) {
    if (kind === 'settings') continue
    throw new CommandError(`this store already has data, and was not changed; ${USE_NEW_STORE}`)
  }
}

async function* readUnexpired({ path }: VerifiedFile, advance: Advance) {
  for await (const records of readExportFile(path)) {
    yield records.filter((record) => recordExpiryMs(record) > Date.now())
    advance(records.length)
  }
}

async function countStored(store: TransferStore, advance: Advance): Promise<Counts> {
  const counts: Counts = {}
  for await (const record of readLiveRecords(store)) {
    addToCounts(counts, record)
    advance(1)
  }
  return counts
}

/** The store must have every record of the file, except those that have expired by now. */
async function compareCounts(stored: Counts, file: VerifiedFile): Promise<void> {
  const expiredThroughMs = Date.now() + EXPIRY_MARGIN_MS
  const unexpired: Counts = {}
  for await (const records of readExportFile(file.path))
    for (const record of records)
      if (recordExpiryMs(record) > expiredThroughMs) addToCounts(unexpired, record)

  for (const [kind, inFile] of Object.entries(file.counts)) {
    const count = stored[kind] ?? 0
    if (count >= (unexpired[kind] ?? 0) && count <= inFile) continue
    throw new CommandError(
      `the import is not complete: the file has ${inFile} ${kind}, but the store has ${count}; run it again, or ${USE_NEW_STORE}`,
    )
  }
}

function describeSkipped(unknownCounts: Counts): string[] {
  if (totalCount(unknownCounts) === 0) return []
  return [
    'skipped these records, which this version of Gamemesh cannot read; keep the file if a later version wrote it',
    ...describeCounts(unknownCounts),
  ]
}

async function describeNextStep(store: TransferStore): Promise<string> {
  for await (const record of store.read())
    if (record.kind === 'settings') return `start the servers with ${describeSettings(record.settings)}`
  return 'start the servers'
}

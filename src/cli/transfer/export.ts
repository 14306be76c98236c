import { existsSync } from 'node:fs'
import { access, constants, rename, rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import { type Additions, rejectUnfinishedImport, type TransferStore } from '../../backend/storage/transfer.ts'
import { commandWithVersion, describeWriter, isLaterVersion } from '../../backend/storage/writer-version.ts'
import { version } from '../../platform/version.ts'
import { withServerConfig } from '../find-cluster.ts'
import { type Command, runCommand } from '../flags.ts'
import { countUnreadable } from '../records.ts'
import { CommandError, printable } from '../terminal.ts'
import { type Counts, describeCounts } from './counts.ts'
import { verifyExportFile, writeExportFile } from './export-file.ts'
import { type Advance, withProgress } from './record-progress.ts'
import { describeStore, readLiveRecords, rejectRunningServers, withStoppedStore } from './stopped-store.ts'

const EXPORT = {
  name: 'export',
  description: 'Writes the data of a stopped cluster to a new file, which either store can import.',
  args: 'FILE',
  flags: {},
  notes:
    'The file contains the cluster secret, so only its owner can read it. See docs/operate/moving-data.md.',
} satisfies Command

export function exportData(argv: readonly string[]): Promise<number> {
  return runCommand(EXPORT, argv, ({ args: [path = ''] }) =>
    withServerConfig(async (config) => {
      await checkDestination(path)

      const report = await withStoppedStore(config, 'export', async (store) => {
        const omissions = describeOmissions(await store.findAdditions())
        const historyRows = (await store.countHistoryRows?.()) ?? 0
        const skipped: string[] = []
        const counts = await exportStore(store, path, (name) => skipped.push(name))
        return [
          `exported ${describeStore(config)} to ${path}`,
          ...describeCounts(counts),
          ...describeSkipped(skipped),
          ...describeHistory(historyRows),
          ...omissions,
        ]
      })
      return report.join('\n')
    }),
  )
}

function describeSkipped(names: readonly string[]): string[] {
  if (names.length === 0) return []
  return [`the file omits ${countUnreadable(names.length)}`, ...names.map((name) => `  ${name}`)]
}

function describeHistory(count: number): string[] {
  if (count === 0) return []
  return [
    `the file omits ${count.toLocaleString('en-US')} ${count === 1 ? 'row' : 'rows'} that another program wrote to ` +
      'the sessions table; to keep that history, copy the table with COPY in cqlsh before you drop the keyspace',
  ]
}

/** A later version may also have added fields, which this version cannot list. */
function describeOmissions({ writer, schemaChanges }: Additions): string[] {
  const laterVersion = writer !== undefined && isLaterVersion(writer, version()) ? writer : undefined
  if (laterVersion === undefined && schemaChanges.length === 0) return []
  return [
    `the file omits any tables and columns that ${describeWriter(laterVersion)} added to this store; ` +
      `to include them, run ${commandWithVersion(laterVersion, 'export FILE')}`,
    ...schemaChanges.map((name) => `  ${printable(name)}`),
  ]
}

async function checkDestination(path: string): Promise<void> {
  if (existsSync(path)) throw new CommandError(`${path} already exists; specify a new file`)

  await access(dirname(path), constants.W_OK).catch(() => {
    throw new CommandError(`cannot create ${path}; specify a file in a folder that this user can write to`)
  })
}

/** The file gets its name only once it is complete. */
async function exportStore(
  store: TransferStore,
  path: string,
  onUnreadable: (name: string) => void,
): Promise<Counts> {
  await rejectUnfinishedImport(store.clusterValues)

  const unfinished = `${path}.unfinished`
  await rm(unfinished, { force: true })

  try {
    await withProgress('exporting', undefined, (advance) =>
      writeExportFile(unfinished, readAll(store, advance, onUnreadable)),
    )
    const { counts, unknownCounts } = await withProgress('verifying the file', undefined, (advance) =>
      verifyExportFile(unfinished, advance),
    )

    await rename(unfinished, path)
    return { ...counts, ...unknownCounts }
  } finally {
    await rm(unfinished, { force: true })
  }
}

async function* readAll(store: TransferStore, advance: Advance, onUnreadable: (name: string) => void) {
  for await (const record of readLiveRecords(store, onUnreadable)) {
    yield record
    advance(1)
  }

  // A supervisor may have restarted a server in the meantime.
  await rejectRunningServers(store)
}

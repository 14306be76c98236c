import { silentLogger } from '../base/logger-port.ts'
import { text } from '../platform/config/parsers.ts'
import { loadServerConfig } from './find-cluster.ts'
import { type Command, runCommand } from './flags.ts'
import { CommandError, EXIT_OK, EXIT_USAGE } from './terminal.ts'

const BACKUP = {
  name: 'backup',
  description: 'Copies an embedded store to a new folder. The servers can keep running.',
  args: 'FOLDER',
  flags: {
    dataDir: {
      placeholder: 'DIR',
      parse: text,
      defaultDescription: 'DATA_DIR, the folder that the local cluster is using, or ./data',
      description: 'folder of the store to copy',
    },
  },
  notes: 'To restore a backup, or to back up Cassandra, see docs/operate/backups.md.',
} satisfies Command

export function backup(argv: readonly string[]): Promise<number> {
  return runCommand(BACKUP, argv, async ({ flags, args: [folder = ''] }) => {
    const dataDir = flags.dataDir ?? findDataDir()
    const { backUpDataFolder } = await import('../backend/storage/embedded/backup.ts')
    const bytes = await backUpDataFolder(dataDir, folder, silentLogger)
    process.stdout.write(`copied ${dataDir} to ${folder}: ${(bytes / 1e6).toFixed(2)} MB\n`)
    return EXIT_OK
  })
}

function findDataDir(): string {
  const { storage } = loadServerConfig()
  if (storage.kind === 'embedded') return storage.dataDir
  throw new CommandError(
    'this environment uses Cassandra, and this command copies only embedded stores; see docs/operate/backups.md for Cassandra backups, or pass --data-dir',
    EXIT_USAGE,
  )
}

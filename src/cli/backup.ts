import { silentLogger } from '../base/logger-port.ts'
import { readEnvironment, getOrDefault } from '../platform/config/env.ts'
import { text } from '../platform/config/parsers.ts'
import { DEFAULT_DATA_DIR } from '../backend/config/variables.ts'
import { type Command, runCommand } from './flags.ts'
import { EXIT_OK, EXIT_USAGE, reportProblems } from './terminal.ts'

const BACKUP = {
  name: 'backup',
  description: 'Copies the sessions of an embedded store to a new folder, while servers run.',
  args: 'FOLDER',
  flags: {
    dataDir: {
      placeholder: 'DIR',
      parse: text,
      defaultDescription: 'DATA_DIR, or ./data',
      description: 'where the sessions are kept',
    },
  },
  notes:
    'To restore a copy, start the servers with it as their DATA_DIR. Cassandra has tools of its own: docs/operations.md',
} satisfies Command

export function backup(argv: readonly string[]): Promise<number> {
  return runCommand(BACKUP, argv, async ({ flags, args: [folder = ''] }) => {
    const { environment, invalidLines } = readEnvironment()
    if (invalidLines.length > 0) {
      reportProblems([], invalidLines)
      return EXIT_USAGE
    }
    const dataDir = flags.dataDir ?? getOrDefault(environment, 'DATA_DIR', DEFAULT_DATA_DIR)
    const { backUpDataFolder } = await import('../backend/storage/embedded/backup.ts')
    const bytes = await backUpDataFolder(dataDir, folder, silentLogger)
    process.stdout.write(`copied ${dataDir} to ${folder}: ${(bytes / 1e6).toFixed(2)} MB\n`)
    return EXIT_OK
  })
}

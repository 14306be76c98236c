import { silentLogger } from '../base/logger-port.ts'
import { readEnvironment, valueOr } from '../platform/config/env.ts'
import { text } from '../platform/config/parsers.ts'
import { DEFAULT_DATA_DIR } from '../backend/config/variables.ts'
import { type Command, runCommand } from './flags.ts'
import { EXIT_OK, EXIT_WRONG_INPUT, reportProblems } from './terminal.ts'

const BACKUP = {
  name: 'backup',
  about: 'Copies the sessions of an embedded store to a new folder, while servers run.',
  words: 'FOLDER',
  flags: {
    dataDir: {
      form: 'DIR',
      parse: text,
      shownDefault: 'DATA_DIR, or ./data',
      about: 'where the sessions are kept',
    },
  },
  notes:
    'To restore a copy, start the servers with it as their DATA_DIR. Cassandra has tools of its own: docs/operations.md',
} satisfies Command

export function backup(args: readonly string[]): Promise<number> {
  return runCommand(BACKUP, args, async ({ flags, words: [folder = ''] }) => {
    const { environment, badLines } = readEnvironment()
    if (badLines.length > 0) {
      reportProblems([], badLines)
      return EXIT_WRONG_INPUT
    }
    const dataDir = flags.dataDir ?? valueOr(environment, 'DATA_DIR', DEFAULT_DATA_DIR)
    const { backUpDataFolder } = await import('../backend/storage/embedded/backup.ts')
    const bytes = await backUpDataFolder(dataDir, folder, silentLogger)
    process.stdout.write(`copied ${dataDir} to ${folder}: ${(bytes / 1e6).toFixed(2)} MB\n`)
    return EXIT_OK
  })
}

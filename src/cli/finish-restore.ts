import { cassandraOptions, type ServerConfig } from '../backend/config/server-config.ts'
import { hasSecret, replaceSecret } from '../backend/regions/cluster-secret.ts'
import { generateSecret } from '../backend/startup/open-access.ts'
import { startGeneration } from '../backend/storage/generation.ts'
import { silentLogger } from '../base/logger-port.ts'
import { systemRuntime } from '../platform/system-runtime.ts'
import { useClusterValues, withServerConfig } from './find-cluster.ts'
import { type Command, runCommand } from './flags.ts'
import { CommandError } from './terminal.ts'

const FINISH_RESTORE = {
  name: 'finish-restore',
  description: 'Prepares a store that was restored from a backup. Run it before you start the servers.',
  flags: {},
  notes:
    'It revokes every token from "gamemesh token", and makes open clients end with the reason "restored". See docs/operate/backups.md.',
} satisfies Command

export function finishRestore(argv: readonly string[]): Promise<number> {
  return runCommand(FINISH_RESTORE, argv, () =>
    withServerConfig(async (config) => {
      await checkBackupFormat(config)

      return useClusterValues(config, async (values) => {
        if (!(await hasSecret(values)))
          throw new CommandError(
            'this store contains no restored cluster; restore the whole backup first, and check DATA_DIR or CASSANDRA_KEYSPACE',
          )

        // Tokens that were revoked after the backup would otherwise be valid again, and so would a leaked secret.
        await replaceSecret(values, generateSecret())
        await startGeneration(values, Date.now())

        return 'The restore is finished. Start or restart every server, and issue new tokens with "gamemesh token NAME".'
      })
    }),
  )
}

/** A restored data folder needs no such check, because it cannot be opened in another format. */
async function checkBackupFormat(config: ServerConfig): Promise<void> {
  if (config.storage.kind !== 'cassandra') return
  const { checkRestoredKeyspace } = await import('../backend/storage/cassandra/open-session-store.ts')
  await checkRestoredKeyspace(cassandraOptions(config.storage, config), systemRuntime(), silentLogger)
}

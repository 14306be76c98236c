import { systemRuntime } from '../platform/system-runtime.ts'
import { silentLogger } from '../base/logger-port.ts'
import { type Environment, getOrDefault, isSet } from '../platform/config/env.ts'
import { SECRET_VARIABLES, variableGroups } from '../backend/config/variables.ts'
import { cassandraOptions, type ServerConfig } from '../backend/config/server-config.ts'
import { describeSettings, sameSettings, type SessionSettings } from '../backend/sessions/session.ts'
import { isProtected, setProtected } from '../backend/regions/cluster-secret.ts'
import { useClusterValues, withServerConfig } from './find-cluster.ts'
import { type Command, runCommand } from './flags.ts'
import { programArgs, shellLine, shellQuote } from './terminal.ts'

const SETTINGS = {
  name: 'settings',
  description:
    'Shows or changes the settings that are stored with the data, such as the session policy and TTL.',
  flags: {
    apply: { description: 'store the values of ACTIVE_SESSION_POLICY and SESSION_TTL_SECONDS' },
    open: { description: 'turn off authentication, so that servers can start without PLAYER_KEY' },
  },
} satisfies Command

export function settings(argv: readonly string[]): Promise<number> {
  return runCommand(SETTINGS, argv, ({ flags: { apply, open } }) =>
    withServerConfig(async (config) => {
      const stored = await storedSettings(config, apply ? config.sessionSettings : {})
      const needsToken = await useClusterValues(config, async (values) => {
        if (open) await setProtected(values, false)
        return isProtected(values)
      })
      const lines = [
        ...reportLines(stored, config.sessionSettings, apply),
        needsToken
          ? 'the cluster is protected: callers need a token'
          : 'the cluster is open: anyone who can reach a server can start and end sessions',
      ]
      return lines.join('\n')
    }),
  )
}

interface StoredSettings {
  readonly before: SessionSettings | undefined
  readonly now: SessionSettings
}

async function storedSettings(
  config: ServerConfig,
  change: Partial<SessionSettings>,
): Promise<StoredSettings> {
  const { storage } = config
  if (storage.kind === 'embedded') {
    const { updateFolderSettings } = await import('../backend/storage/embedded/data-folder.ts')
    return updateFolderSettings(storage.dataDir, change, silentLogger)
  }
  const { updateCassandraSettings } = await import('../backend/storage/cassandra/open-session-store.ts')
  return updateCassandraSettings(cassandraOptions(storage, config), change, systemRuntime(), silentLogger)
}

function reportLines({ before, now }: StoredSettings, requested: SessionSettings, apply: boolean): string[] {
  const lines = [`stored settings: ${describeSettings(now)}`]
  if (apply && before && !sameSettings(before, now)) {
    lines.push(
      `previous settings: ${describeSettings(before)}; servers that use them reject new sessions until you restart them with the new settings`,
    )
  }
  if (!sameSettings(now, requested)) {
    lines.push(
      `this environment has ${describeSettings(requested)}; to store these settings, run this again with --apply and restart all servers with them`,
    )
  }
  return lines
}

/**
 * Builds a shell command that changes the stored settings or turns off authentication. The command omits variables that
 * contain secrets.
 */
export function settingsCommand(
  environment: Environment,
  config: ServerConfig,
  change: 'apply' | 'open',
  platform = process.platform,
): string {
  const { storage } = config
  const assignments = Object.keys(variableGroups[storage.kind])
    .filter((name) => !SECRET_VARIABLES.has(name) && isSet(environment, name))
    .map((name) => `${name}=${shellQuote(environment[name]?.trim() ?? '', platform)}`)
  const variables = [
    `STORAGE=${storage.kind}`,
    ...assignments,
    ...(change === 'apply' ? [describeSettings(config.sessionSettings)] : []),
  ].join(' ')
  // docker-compose.yml sets GAMEMESH_COMMAND to a command that works from the host. Running `gamemesh` inside the
  // container is impossible if the container exits at startup.
  const program = getOrDefault(environment, 'GAMEMESH_COMMAND', shellLine(programArgs(platform), platform))
  const command = `${program} settings --${change}`
  // cmd.exe and PowerShell have no common syntax for setting a variable.
  return platform === 'win32'
    ? `"${command}" with the environment variables ${variables}`
    : `${variables} ${command}`
}

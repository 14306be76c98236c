import { systemRuntime } from '../platform/system-runtime.ts'
import { silentLogger } from '../base/logger-port.ts'
import { type Environment, getOrDefault, isSet } from '../platform/config/env.ts'
import { SECRET_VARIABLES, variableGroups } from '../backend/config/variables.ts'
import { cassandraOptions, type ServerConfig } from '../backend/config/server-config.ts'
import { describeRules, sameRules, type SessionRules } from '../backend/sessions/session.ts'
import { isProtected, setProtected } from '../backend/regions/cluster-secret.ts'
import { useClusterValues, withServerConfig } from './find-cluster.ts'
import { type Command, runCommand } from './flags.ts'
import { SHELL_COMMAND, shellQuote } from './terminal.ts'

const RULES = {
  name: 'rules',
  description:
    'Shows or changes the rules that are stored with the data, such as the session policy and TTL.',
  flags: {
    apply: { description: 'store the values of ACTIVE_SESSION_POLICY and SESSION_TTL_SECONDS' },
    open: { description: 'turn off authentication, so that servers can start without PLAYER_KEY' },
  },
} satisfies Command

export function rules(argv: readonly string[]): Promise<number> {
  return runCommand(RULES, argv, ({ flags: { apply, open } }) =>
    withServerConfig(async (config) => {
      const stored = await storedRules(config, apply ? config.rules : {})
      const needsToken = await useClusterValues(config, async (values) => {
        if (open) await setProtected(values, false)
        return isProtected(values)
      })
      const lines = [
        ...reportLines(stored, config.rules, apply),
        needsToken
          ? 'the cluster is protected: callers need a token'
          : 'the cluster is open: anyone who can reach a server can start and end sessions',
      ]
      return lines.join('\n')
    }),
  )
}

interface StoredRules {
  readonly before: SessionRules | undefined
  readonly now: SessionRules
}

async function storedRules(config: ServerConfig, change: Partial<SessionRules>): Promise<StoredRules> {
  const { storage } = config
  if (storage.kind === 'embedded') {
    const { updateFolderRules } = await import('../backend/storage/embedded/data-folder.ts')
    return updateFolderRules(storage.dataDir, change, silentLogger)
  }
  const { updateCassandraRules } = await import('../backend/storage/cassandra/open-session-store.ts')
  return updateCassandraRules(cassandraOptions(storage, config), change, systemRuntime(), silentLogger)
}

function reportLines({ before, now }: StoredRules, requested: SessionRules, apply: boolean): string[] {
  const lines = [`stored rules: ${describeRules(now)}`]
  if (apply && before && !sameRules(before, now)) {
    lines.push(
      `previous rules: ${describeRules(before)}; servers that use them reject new sessions until you restart them with the new rules`,
    )
  }
  if (!sameRules(now, requested)) {
    lines.push(
      `this environment has ${describeRules(requested)}; to store these rules, run this again with --apply and restart all servers with them`,
    )
  }
  return lines
}

/**
 * Builds a shell command that changes the stored rules or turns off authentication. The command omits variables that
 * contain secrets.
 */
export function rulesCommand(
  environment: Environment,
  config: ServerConfig,
  change: 'apply' | 'open',
): string {
  const { storage } = config
  const assignments = Object.keys(variableGroups[storage.kind])
    .filter((name) => !SECRET_VARIABLES.has(name) && isSet(environment, name))
    .map((name) => `${name}=${shellQuote(environment[name]?.trim() ?? '')}`)
  return [
    `STORAGE=${storage.kind}`,
    ...assignments,
    ...(change === 'apply' ? [describeRules(config.rules)] : []),
    // docker-compose.yml sets GAMEMESH_COMMAND to a command that works from the host. Running `gamemesh` inside the
    // container is impossible if the container exits at startup.
    getOrDefault(environment, 'GAMEMESH_COMMAND', shellQuote(SHELL_COMMAND)),
    `rules --${change}`,
  ].join(' ')
}

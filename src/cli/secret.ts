import { silentLogger } from '../base/logger-port.ts'
import { generateSecret } from '../backend/startup/open-access.ts'
import { ClusterSecret, renewSecret } from '../backend/regions/cluster-secret.ts'
import { systemRuntime } from '../platform/system-runtime.ts'
import { useClusterValues, withServerConfig } from './find-cluster.ts'
import { type Command, runCommand } from './flags.ts'

const SECRET = {
  name: 'secret',
  description:
    'Manages the cluster secret, which signs the tokens of servers and operators. Servers read it from the store.',
  flags: {
    renew: {
      description:
        'replace the secret and revoke all tokens within a minute; running servers switch to the new secret automatically',
    },
  },
} satisfies Command

export function secret(argv: readonly string[]): Promise<number> {
  return runCommand(SECRET, argv, ({ flags }) =>
    withServerConfig((config) =>
      useClusterValues(config, async (values) => {
        if (!flags.renew) {
          await ClusterSecret.open(values, generateSecret(), systemRuntime(), silentLogger)
          return 'This cluster has a secret. To replace it, add --renew.'
        }
        await renewSecret(values, generateSecret(), Date.now())
        return 'The secret was renewed. Issue new tokens with "gamemesh token NAME".'
      }),
    ),
  )
}

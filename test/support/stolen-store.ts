import { ClusterCredentials } from '#src/backend/auth/cluster-credentials.ts'
import { withFolderValues } from '#src/backend/storage/embedded/data-folder.ts'
import { silentLogger } from '#src/base/logger-port.ts'

/** Reads the cluster secret from a data folder or its backup, as an attacker would. */
export async function stealCredentials(folder: string): Promise<ClusterCredentials> {
  const stored = await withFolderValues(folder, silentLogger, (values) => values.read('secret'))
  if (stored === undefined) throw new Error(`${folder} has no cluster secret`)

  const secret = Buffer.from(stored, 'base64url')
  return new ClusterCredentials({ current: secret, accepted: [secret] })
}

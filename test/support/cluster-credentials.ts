import { ClusterCredentials } from '#src/backend/auth/cluster-credentials.ts'

/** Returns the credentials of a cluster with a fixed secret. */
export function clusterCredentials(secret = 'a secret of 32 bytes for tests..'): ClusterCredentials {
  const bytes = Buffer.from(secret)
  return new ClusterCredentials({ current: bytes, accepted: [bytes] })
}

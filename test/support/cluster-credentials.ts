import { ClusterProofs } from '../../src/backend/auth/cluster-credentials.ts'

/** Proofs of a cluster with a fixed secret. */
export function clusterProofs(secret = 'a secret of 32 bytes for tests..'): ClusterProofs {
  const bytes = Buffer.from(secret)
  return new ClusterProofs({ proving: bytes, accepted: [bytes] })
}

import { createHash } from 'node:crypto'
import { BoundedMap } from '../../base/bounded-map.ts'
import type { Logger } from '../../base/logger-port.ts'
import type { MeshMember } from '../regions/discovery/mesh-port.ts'
import type { ServerLease } from '../regions/discovery/server-registry.ts'
import type { Queue, Queues } from './queue.ts'

/** Every descriptor has a digest for each queue, so a digest is short. */
const DIGEST_LENGTH = 8
const MAX_PEERS = 1_000

/**
 * Identifies a queue's definition. Servers share a queue's matcher and sweeps only if their digests are equal.
 *
 * `settings` is the queue's entry in the file, without defaults, so that every version of Gamemesh computes the same
 * digest. The digest of the rules replaces their path, which can differ between machines.
 */
export function queueDigest(settings: Readonly<Record<string, unknown>>, rulesDigest?: string): string {
  const entries = Object.entries({ ...settings, rules: rulesDigest })
    .filter(([, value]) => value !== undefined)
    .sort(([a], [b]) => (a < b ? -1 : 1))
  return createHash('sha256').update(JSON.stringify(entries)).digest('base64url').slice(0, DIGEST_LENGTH)
}

/** Returns a function that warns once about each peer whose queues differ from this server's. */
export function createQueueComparer(queues: Queues, log: Logger): (peer: MeshMember) => void {
  const loggedByPeer = new BoundedMap<string, string>(MAX_PEERS)

  return ({ name: server, descriptor }) => {
    if (!descriptor) return

    const different = [...queues.values()]
      .filter(({ name, digest }) => descriptor.queueDigests?.[name] !== digest)
      .map(({ name }) => name)
      .join(', ')
    if (different !== '' && different !== loggedByPeer.get(server))
      log.warn('another server lacks a queue or defines it differently, so their players cannot meet in it', {
        queues: different,
        server,
        region: descriptor.region,
        remedy:
          'finish the rollout, or give both servers the same queue settings, rules, and onMatchEvent and onTask hooks',
      })
    loggedByPeer.set(server, different)
  }
}

/**
 * Returns true if a server may have another definition of the queue. It reads the leases and not the mesh, in which a
 * server that has just started is still alone.
 */
export function isQueueSplit(queue: Queue | undefined, leases: readonly ServerLease[] | undefined): boolean {
  if (!queue) return false
  if (!leases) return true

  const { name, digest } = queue
  return leases.some(
    ({ descriptor: { queueDigests = {} } }) =>
      Object.hasOwn(queueDigests, name) && queueDigests[name] !== digest,
  )
}

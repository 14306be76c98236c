import { v5 } from 'uuid'

/**
 * The marker that a removed player leaves behind. It keeps delayed writes and stale replicas from restoring the
 * player. It contains only hashes of IDs, and it expires.
 */
export interface Removal {
  /** Everything with this timestamp or an earlier one is removed. Later writes get higher timestamps. */
  readonly at: bigint
  /** The hash of each recent session's ID, and the highest sequence number that is removed. */
  readonly sessions: readonly (readonly [hash: string, number: number])[]
}

/** Longer than the 10 days within which Cassandra must be repaired, so that every replica gets the marker. */
export const REMOVAL_TTL_SECONDS = 14 * 24 * 3_600

/** The sequence number of a session that may never write again. */
export const SESSION_ENDED = Number.MAX_SAFE_INTEGER
const MAX_SESSIONS = 16

/** Thrown instead of saving a session's write that would restore a removed score. */
export class RemovedWriteError extends Error {
  /** The number that the session's next write must exceed, if that is higher than this write's number. */
  readonly supersededBy: number | undefined

  constructor(supersededBy?: number) {
    super('the write was discarded because the player was removed')
    this.supersededBy = supersededBy
  }
}

const HASH_NAMESPACE = '3f0d6c52-7b1e-4a9d-8c47-5e2a91b6d803'
const utf8 = new TextEncoder()

/** Hashes are stored, so this function must never change. */
export function hashId(id: string): string {
  return v5(utf8.encode(id), HASH_NAMESPACE)
}

/** Returns a marker that removes `writes` and everything up to `at`, in addition to what `previous` removes. */
export function extendRemoval(
  previous: Removal | undefined,
  at: bigint,
  writes: readonly { readonly sessionId: string; readonly number: number }[],
): Removal {
  const added = writes.map(({ sessionId, number }) => [hashId(sessionId), number] as const)
  const sessions = new Map<string, number>()
  for (const [hash, number] of [...added, ...(previous?.sessions ?? [])])
    sessions.set(hash, Math.max(number, sessions.get(hash) ?? 0))
  return {
    at: previous && previous.at > at ? previous.at : at,
    sessions: [...sessions].slice(0, MAX_SESSIONS),
  }
}

/** Returns the session's highest removed sequence number, or -1 if it has none. */
export function lastRemovedNumber(removal: Removal | undefined, sessionId: string): number {
  if (!removal) return -1
  const sessionHash = hashId(sessionId)
  return removal.sessions.find(([hash]) => hash === sessionHash)?.[1] ?? -1
}

/** The format is `<at> <hash>:<number> <hash>:<number> ...`. */
export function serializeRemoval({ at, sessions }: Removal): string {
  return [at, ...sessions.map((session) => session.join(':'))].join(' ')
}

export function parseRemoval(text: string | undefined): Removal | undefined {
  const [at = '', ...pairs] = (text ?? '').split(' ')
  if (!/^\d+$/.test(at)) return undefined
  const sessions = pairs.map((pair) => {
    const [hash = '', number] = pair.split(':')
    return [hash, Number(number)] as const
  })
  return { at: BigInt(at), sessions }
}

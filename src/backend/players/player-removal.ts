import { createHash } from 'node:crypto'
import { z } from 'zod'
import { tryParseJson } from '../../base/exact-json.ts'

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

export function hashId(id: string): string {
  return createHash('sha256').update(id).digest('base64url')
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

const storedRemoval = z.object({
  at: z.string().regex(/^\d+$/).transform(BigInt),
  sessions: z.array(z.tuple([z.string(), z.number()])),
})

export function serializeRemoval({ at, sessions }: Removal): string {
  return JSON.stringify({ at: String(at), sessions })
}

export function parseRemoval(text: string | null | undefined): Removal | undefined {
  return text ? storedRemoval.safeParse(tryParseJson(text)).data : undefined
}

import { type Caller, forbidden } from '../../platform/http/callers.ts'
import type { RequestRejectedError } from '../../platform/http/problems.ts'

export const SCORE_WRITERS = ['players', 'servers'] as const
export type ScoreWriters = (typeof SCORE_WRITERS)[number]

/** Returns an error if the caller is not allowed to make this score update. */
export function scoreWriteError(
  caller: Caller,
  writers: ScoreWriters,
  body: object,
): RequestRejectedError | undefined {
  if (caller.kind !== 'player') return undefined
  if (writers === 'servers')
    return forbidden(
      'Players cannot write scores because SCORE_WRITERS=servers. Save the score from your game server.',
    )
  if ('protected_metadata' in body)
    return forbidden('Only game servers and operators can write protected_metadata. Use metadata instead.')
  return undefined
}

export function canReadProtectedMetadata(caller: Caller, playerId: string): boolean {
  return caller.kind !== 'player' || caller.userId === playerId
}

import type { MatchEvents } from '@gamemesh/client'
import { useEffect, useState } from 'react'
import type { ChessMatch, Rules } from '../types.ts'

/** Returns the latest event of a kind. None is missed, because a new listener first receives the current value. */
export function useMatchEvent<Kind extends keyof MatchEvents>(
  match: ChessMatch,
  kind: Kind,
): MatchEvents<Rules>[Kind] | undefined {
  const [event, setEvent] = useState<MatchEvents<Rules>[Kind]>()
  useEffect(() => match.on(kind, setEvent), [match, kind])

  return event
}

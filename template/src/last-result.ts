import type { GameSession, Match } from '@gamemesh/client'
import type * as rules from '../rules.ts'

const storageKey = (userId: string) => `last result ${userId}`

/** Returns the player's last match if it ended while no page showed it, for example after they closed the tab. */
export async function findUnseenResult(session: GameSession<typeof rules>) {
  const [last] = await session.matches()
  if (!last || last.isOpen || last.id === localStorage.getItem(storageKey(session.userId))) return undefined

  // A game against the computer can start just after the player has closed the tab.
  if (last.teams.flat().length === 1) return undefined

  return session.open(last.id)
}

export function markSeenAtEnd(match: Match, me: string) {
  // A lobby that never starts has no result.
  match.on('started', () => match.on('ended', () => localStorage.setItem(storageKey(me), match.id)))
}

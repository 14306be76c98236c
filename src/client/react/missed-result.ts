// Ann closes her tab during a match, and returns after its end. She should see the result, and still see it after a
// reload, but not on every later visit. The browser therefore remembers the last result that it has shown, and so does
// the tab that showed it. Without storage, the result appears on every visit until the next search.
import type { GameSession, GameTypes, Match } from '../index.ts'
import { loadItem, saveItem } from '../storage.ts'

const storageKey = (userId: string) => `gamemesh result ${userId}`

/**
 * Returns the player's last match if this browser has not shown its result yet, or has shown it in this tab. Call
 * `fetchMatch()` first.
 */
export function findResultToShow<Game extends GameTypes>(
  session: GameSession<Game>,
): Match<Game> | undefined {
  const { lastMatch, userId } = session
  const key = storageKey(userId)
  const isNew = lastMatch?.id !== withLocalStorage((storage) => storage.getItem(key))
  return isNew || lastMatch?.id === loadItem(key) ? lastMatch : undefined
}

export function markSeenAtEnd(match: Match, userId: string): void {
  function markSeen() {
    saveItem(storageKey(userId), match.id)
    withLocalStorage((storage) => storage.setItem(storageKey(userId), match.id))
  }

  // A listener on an ended match would clear `session.match` before the app's own code has read it.
  if (match.ended) markSeen()
  else match.on('ended', markSeen)
}

/** `localStorage` is missing outside a browser, and it throws when it is full or blocked. */
function withLocalStorage<Result>(use: (storage: Storage) => Result): Result | undefined {
  try {
    return globalThis.document && use(localStorage)
  } catch {
    return undefined
  }
}

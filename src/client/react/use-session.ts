import { useEffect, useRef } from 'react'
import { errorWithCause } from '../errors.ts'
import { connect, type GameSession, type GameTypes, type Match, type TokenSource } from '../index.ts'
import { findResultToShow, markSeenAtEnd } from './missed-result.ts'
import { followSearch, NO_SEARCH, type Search } from './search.ts'
import { useSubscription } from './use-subscription.ts'

/** A session ends for these reasons while a device sleeps or after a restore. A new session resumes the match. */
const RESTART_REASONS = ['expired', 'not_found', 'restored']

/** A player from your login service, or a guest from `useGuest()`. */
export interface Login {
  readonly userId: string
  readonly token: TokenSource
}

/** What `useSession()` returns. */
export interface SessionResult<Game extends GameTypes = GameTypes> {
  /** The client recovers from `reconnecting` by itself. After `failed`, call `retry`. */
  readonly status: 'signedOut' | 'connecting' | 'live' | 'reconnecting' | 'failed'
  /** Undefined until the session has started and `match` is known, and after a failure. */
  readonly session: GameSession<Game> | undefined
  /**
   * The player's latest live match or lobby. It is `undefined` while it is not known yet, and `null` if the player has
   * none. A match stays set after it ends or the player leaves it, so that you can show the result. That result
   * survives a reload. If a match ends while the player is away, their next visit starts with that match.
   */
  readonly match: Match<Game> | null | undefined
  /** Starts and cancels the search for a match, and says whether the player is waiting. */
  readonly search: Search<Game>
  /** Why the status is `failed`. If the session has ended, the error's `cause` is the reason. */
  readonly error: Error | undefined
  /** Connects again. */
  readonly retry: () => void
}

/**
 * Keeps a session open while the player is logged in, and replaces it if it expires.
 * Call it once, near the root of your app. The arguments can be new objects on every render.
 * The hook reconnects only when a URL or the user ID changes.
 *
 * @param login Pass `undefined` while the login is in progress, and `null` if the player is signed out.
 */
export function useSession<Game extends GameTypes = GameTypes>(
  urls: string | readonly string[],
  login: Login | null | undefined,
): SessionResult<Game> {
  const latestLogin = useRef(login)
  useEffect(() => {
    latestLogin.current = login
  })

  const [connection, retry] = useSubscription<SessionResult<Game>>(
    async (update, signal) => {
      if (!login) return

      const token = () => {
        // A request can outlast a logout, and must not use the next player's token.
        const { token: source } = latestLogin.current?.userId === login.userId ? latestLogin.current : login
        return typeof source === 'string' ? source : source()
      }
      const client = await connect(urls, { token, signal })
      const session = await client.start<Game>(login.userId, { signal })
      if (signal.aborted) return session.disconnect()

      // Unlike exit(), this leaves the session to the player's other tabs.
      signal.addEventListener('abort', () => session.disconnect())
      session.on('connection', update)
      session.on('ended', ({ reason }) => {
        if (RESTART_REASONS.includes(reason)) retry()
        else update({ error: errorWithCause('session_ended', 'Your session has ended.', reason) })
      })

      followSearch(session, (search) => update({ search }))

      // The socket delivers a match if there is one, but it never says that there is none.
      try {
        if (!session.match) await session.fetchMatch()
        signal.throwIfAborted()
      } catch (error) {
        session.disconnect()
        throw error
      }

      function show(match: Match<Game> | undefined) {
        update({ session, match: match ?? null })
        if (match) markSeenAtEnd(match, session.userId)
      }
      show(session.match ?? findResultToShow(session))
      session.on('match', show)
    },
    [String(urls), login?.userId],
  )

  const { status = 'connecting', session, match, search = NO_SEARCH, error } = connection
  const withoutSession = { session: undefined, match: undefined, search: NO_SEARCH, error, retry }
  if (login === null) return { ...withoutSession, status: 'signedOut' }
  if (error) return { ...withoutSession, status: 'failed' }
  if (!session) return { ...withoutSession, status: 'connecting' }
  return { status, session, match, search, error, retry }
}

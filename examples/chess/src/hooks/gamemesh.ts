// React hooks for Gamemesh. This file has nothing specific to chess, so you can copy it into any game.
import { connect } from '@gamemesh/client'
import type { GameSession, GameTypes, Match, MatchEvents, TokenSource } from '@gamemesh/client'
import { useCallback, useEffect, useMemo, useRef, useState, useSyncExternalStore } from 'react'

/** A session ends for these reasons while a device sleeps or after a restore. A new session resumes the match. */
const RESTART_REASONS = ['expired', 'not_found', 'restored']

/** A player from your login service, or what `loginAsGuest` returns. */
export interface Login {
  userId: string
  token: TokenSource
}

interface Connection<Game extends GameTypes> {
  status: 'signedOut' | 'connecting' | 'live' | 'reconnecting' | 'failed'
  session?: GameSession<Game>
  /** The player's latest live match or lobby. It stays set after the end, so that you can show the result. */
  match?: Match<Game>
  /** Why the status is `failed`. */
  error?: Error
}

/**
 * Keeps a session open while the player is logged in. Call it once, near the root of your app. The arguments can be new
 * objects on every render, because only another user ID or address reconnects.
 */
export function useSession<Game extends GameTypes>(
  urls: string | readonly string[],
  login: Login | null | undefined,
): Connection<Game> & { retry: () => void } {
  const userId = login?.userId
  const addresses = [urls].flat().join(' ')
  const [connection, setConnection] = useState<Connection<Game> & { userId: string }>()
  const [attempt, setAttempt] = useState(0)
  const retry = useCallback(() => setAttempt((count) => count + 1), [])

  const latestToken = useRef<TokenSource>('')
  useEffect(() => {
    if (login) latestToken.current = login.token
  })

  useEffect(() => {
    if (userId === undefined) return undefined

    const controller = new AbortController()
    const { signal } = controller
    const token = () =>
      typeof latestToken.current === 'string' ? latestToken.current : latestToken.current()
    const update = (change: Partial<Connection<Game>>) => {
      if (!signal.aborted)
        setConnection((current) => ({ userId, status: 'connecting', ...current, ...change }))
    }

    const start = async () => {
      const client = await connect(addresses.split(' '), { token, signal })
      const session = await client.start<Game>(userId, { signal })
      if (signal.aborted) return session.disconnect()

      // Unlike exit(), this leaves the session to the player's other tabs.
      signal.addEventListener('abort', () => session.disconnect())
      session.on('connection', update)
      session.on('match', (match) => update({ match }))
      session.on('ended', ({ reason }) => {
        if (RESTART_REASONS.includes(reason)) retry()
        else update({ status: 'failed', error: new Error('Your session has ended.', { cause: reason }) })
      })
      update({ session })
    }
    start().catch((error) => update({ status: 'failed', error }))

    return () => {
      controller.abort()
      setConnection(undefined)
    }
  }, [addresses, userId, attempt, retry])

  if (userId === undefined) return { status: 'signedOut', retry }
  // Effects run after the render, which must not show the previous player's match.
  return connection?.userId === userId ? { ...connection, retry } : { status: 'connecting', retry }
}

/** Returns the fields of a match or a lobby, and renders the component again when they change. */
export function useMatch<Game extends GameTypes>(match: Match<Game>) {
  const store = useMemo(() => createMatchStore(match), [match])
  return useSyncExternalStore(store.subscribe, store.getSnapshot)
}

/** The values that only a match's events provide. */
interface EventFields<Game extends GameTypes> {
  ended?: MatchEvents<Game>['ended']
  server?: MatchEvents<Game>['server']
  rematch?: MatchEvents['rematch']
  startError?: MatchEvents['roster']['startError']
}

function createMatchStore<Game extends GameTypes>(match: Match<Game>) {
  function read() {
    const { status, state, pendingMoves, turn, summary, deadlineAt } = match
    const { players, teams, settings, host, away, left } = match
    return {
      status,
      state,
      pendingMoves,
      turn,
      summary,
      deadlineAt,
      players,
      teams,
      settings,
      host,
      away,
      left,
    }
  }

  // React compares snapshots by identity, so only an event may replace this object.
  let snapshot: ReturnType<typeof read> & EventFields<Game> = read()

  function subscribe(onChange: () => void) {
    function update(fields?: EventFields<Game>) {
      snapshot = { ...snapshot, ...read(), ...fields }
      onChange()
    }

    // No event is missed, because a new listener first receives the current value.
    const removers = [
      match.on('change', () => update()),
      match.on('started', () => update()),
      match.on('placing', () => update({ server: undefined })),
      match.on('server', (server) => update({ server })),
      match.on('roster', ({ startError }) => update({ startError })),
      match.on('ended', (ended) => update({ ended })),
      match.on('rematch', (rematch) => update({ rematch })),
    ]
    return () => removers.forEach((remove) => remove())
  }

  return { subscribe, getSnapshot: () => snapshot }
}

export type MatchClock = Pick<Match, 'nowMs'>

/** Match time stands still during an outage, and does not depend on this device's clock. */
export function useMatchTime(clock: MatchClock): number | undefined {
  const [nowMs, setNowMs] = useState(() => clock.nowMs())

  useEffect(() => {
    const timer = setInterval(() => setNowMs(clock.nowMs()), 100)
    return () => clearInterval(timer)
  }, [clock])

  return nowMs
}

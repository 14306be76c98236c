import { useEffect, useMemo, useReducer } from 'react'
import type { Match } from '../index.ts'

const TICK_MS = 100

/**
 * Returns the match time, and renders the component again ten times per second. It also accepts a spectated match.
 *
 * @param isConnected While this is false, the time stands still. A disconnected client cannot know whether an outage
 * has stopped the match's clock, so a running countdown could reach zero and then jump back.
 * @example
 * ```ts
 * const nowMs = useMatchTime(match, status !== 'reconnecting')
 * ```
 */
export function useMatchTime(match: Pick<Match, 'nowMs'>, isConnected: boolean): number | undefined {
  const [ticks, tick] = useReducer((count: number) => count + 1, 0)

  useEffect(() => {
    if (!isConnected) return undefined

    const timer = setInterval(tick, TICK_MS)
    return () => clearInterval(timer)
  }, [isConnected])

  return useMemo(() => match.nowMs(), [match, ticks])
}

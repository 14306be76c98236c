import type { Match } from '@gamemesh/client'
import { useEffect, useState } from 'react'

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

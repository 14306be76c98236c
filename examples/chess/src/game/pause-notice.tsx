import type { Match } from '@gamemesh/client'
import { useEffect, useState } from 'react'

export function PauseNotice({ match }: { match: Pick<Match, 'isPaused'> }) {
  const [isPaused, setIsPaused] = useState(false)

  useEffect(() => {
    const timer = setInterval(() => setIsPaused(match.isPaused()), 250)
    return () => clearInterval(timer)
  }, [match])

  if (!isPaused) return null
  return <p role="alert">The clocks are paused while the server recovers. Moves may take longer.</p>
}

import { useEffect, useState } from 'react'
import type { ChessSession } from '../types.ts'
import type { Connection } from '../ui/page.tsx'

export function useConnection(session: ChessSession) {
  const [connection, setConnection] = useState<Connection | 'ended'>('connecting')

  useEffect(() => session.on('connection', ({ status }) => setConnection(status)), [session])

  useEffect(() => {
    return session.on('ended', ({ reason }) => {
      // A session ends while a device sleeps or after a restore. A reload starts a new one, and resumes the game.
      if (['expired', 'not_found', 'restored'].includes(reason)) location.reload()
      else setConnection('ended')
    })
  }, [session])

  return connection
}

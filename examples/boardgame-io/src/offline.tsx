// Runs the same rules in the page, where a bot takes the second seat. The game is saved after every move.
import { LocalGame } from '@gamemesh/client/local'
import { useEffect, useState } from 'react'
import * as rules from '../rules.ts'
import { Table } from './table.tsx'

const options = { players: [{ userId: 'you', profile: { name: 'Guest' } }], storageKey: 'gem auction' }

/** Replaces the save with a new game, so that the next visit does not resume this one. */
function close() {
  try {
    new LocalGame(rules, { ...options, resume: false }).stop()
  } finally {
    location.assign('/')
  }
}

export default function Offline() {
  const [game, setGame] = useState<LocalGame<typeof rules>>()
  const [error, setError] = useState<Error>()

  useEffect(() => {
    try {
      const local = new LocalGame(rules, { ...options, onError: setError })
      setGame(local)
      return () => local.stop()
    } catch (thrown) {
      setError(thrown as Error)
    }
  }, [])

  if (error)
    return (
      <>
        <p role="alert">{error.message}</p>
        <button onClick={close}>Discard this game</button>
      </>
    )
  return game && <Table match={game.seat('you')} onClose={close} />
}

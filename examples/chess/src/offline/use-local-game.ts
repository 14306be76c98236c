import { LocalGame } from '@gamemesh/client/local'
import { useEffect, useState } from 'react'
import * as rules from '../../rules.ts'
import type { Level } from '../../shared/computer.ts'
import { useSavedName } from '../hooks/use-saved-name.ts'
import { seat } from '../links.ts'
import type { ChessMatch } from '../types.ts'
import { searchInWorker } from './search-in-worker.ts'

const USER_ID = 'you'
const STORAGE_KEY = `chess ${seat}`

export interface Settings {
  level: Level
  timeControl: string
}

export type GameRequest =
  | { type: 'none' }
  | { type: 'resume' }
  | { type: 'new'; settings: Settings; isSaved: boolean }

type GameState =
  | { status: 'opening' }
  | { status: 'none' }
  | { status: 'open'; match: ChessMatch }
  | { status: 'failed'; error: unknown }

/** Runs a game on this device until the request is replaced or the component unmounts. */
export function useLocalGame(request: GameRequest) {
  const [name] = useSavedName()
  const [game, setGame] = useState<GameState>({ status: 'opening' })

  useEffect(() => {
    if (request.type === 'none') return setGame({ status: 'none' })
    const resume = request.type === 'resume'

    try {
      if (resume && !LocalGame.hasSave(STORAGE_KEY)) return setGame({ status: 'none' })

      const local = new LocalGame(rules, {
        players: [{ userId: USER_ID, profile: { name } }],
        resume,
        settings: resume ? undefined : request.settings,
        storageKey: resume || request.isSaved ? STORAGE_KEY : undefined,
        onTask: ({ task, signal }) => searchInWorker(task, signal),
        onError: (error) => setGame({ status: 'failed', error }),
      })
      setGame({ status: 'open', match: local.seat(USER_ID) })
      return () => local.stop()
    } catch (error) {
      return setGame({ status: 'failed', error })
    }
  }, [request, name])

  return { game, showRematch: (match: ChessMatch) => setGame({ status: 'open', match }) }
}

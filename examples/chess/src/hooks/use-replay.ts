import { useEffect, useState } from 'react'
import type { Position } from '../../shared/game.ts'
import { describeError } from '../errors.ts'
import type { ChessMatch } from '../types.ts'

export type Replay = ReturnType<typeof useReplay>

/** Reads the log when the game has ended. Its entries are the positions after 0, 1, 2 and more half moves. */
export function useReplay(match: ChessMatch) {
  const [positions, setPositions] = useState<Position[]>([])
  const [chosen, setChosen] = useState<number>()
  const [error, setError] = useState<string>()

  useEffect(() => {
    return match.on('ended', () =>
      readPositions(match).then(setPositions, (thrown) => setError(describeError(thrown))),
    )
  }, [match])

  const last = positions.length - 1
  const index = chosen ?? last

  return {
    index,
    last,
    /** Undefined at the end, where the view has the final clocks. */
    position: index < last ? positions[index] : undefined,
    goTo: (next: number) => setChosen(Math.min(Math.max(next, 0), last)),
    error,
  }
}

async function readPositions(match: ChessMatch): Promise<Position[]> {
  const positions = []
  for await (const { data } of match.readLog()) positions.push(data)
  return positions
}

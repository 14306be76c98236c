import { tmpdir } from 'node:os'
import { expect } from '@jest/globals'
import { itNeeding } from '#support/needs.ts'
import { runJob } from '../../../bench/overload/job.ts'

/**
 * Stands in for the work of thousands of players on any machine. A pong is then late, and a move, which needs about
 * four turns of the event loop, takes longer than the usual time limit of an attempt.
 */
const BLOCK_MS = 1_500

itNeeding('Linux')(
  '[LOAD-1710] players wait for a saturated server without adding work, and lose no turn and no move',
  async () => {
    const result = await runJob({
      setup: 'embedded',
      players: 40,
      turnMs: 20_000,
      cause: { kind: 'slow-loop', blockMs: BLOCK_MS },
      warmUpMs: 3_000,
      overloadMs: 22_000,
      directory: tmpdir(),
    })

    // Shows that the server was slow, and that play went on.
    expect(result.waitSeconds.median).toBeGreaterThan(BLOCK_MS / 1_000)
    expect(result.movesPerSecond).toBeGreaterThan(0)

    expect(result).toMatchObject({ lostTurns: 0, lostMoves: 0, repeatedMoves: 0, errors: [] })
    expect(result.trafficPerPlayer.connections).toBeLessThanOrEqual(0.25)
    expect(result.trafficPerPlayer.httpMoves).toBeLessThanOrEqual(0.5)
    expect(result.recoverySeconds).toBeLessThan(Infinity)
  },
)

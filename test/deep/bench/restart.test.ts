import { tmpdir } from 'node:os'
import { expect } from '@jest/globals'
import { itNeeding } from '#support/needs.ts'
import { runJob } from '../../../bench/restart/job.ts'
import { SCENARIOS } from '../../../bench/restart/scenarios.ts'

/** Stands in for a queue of thousands of players on any machine. */
const ACCEPT_DELAY_MS = 3_000

itNeeding('Linux')(
  '[CLIENT-1400] players keep their place in the queue of a restarted server, and lose no turn and no move',
  async () => {
    const { backSeconds, connectionsPerPlayer, play } = await runJob({
      scenario: { ...SCENARIOS.kill, players: 40, acceptDelayMs: ACCEPT_DELAY_MS },
      deserters: 0,
      leadInMs: 3_000,
      directory: tmpdir(),
    })

    expect(backSeconds.filter(Number.isFinite)).toHaveLength(40)
    expect(play).toMatchObject({
      matchesWithLostTurn: 0,
      lostOrRepeatedMoves: 0,
      stuckMatches: 0,
      errors: [],
    })
    // A player needs a probe and a socket. On a busy machine, some also repeat a slow move over HTTP.
    expect(connectionsPerPlayer).toBeLessThanOrEqual(3)
  },
)

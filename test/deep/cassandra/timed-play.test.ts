import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it } from '@jest/globals'
import { startArena } from '../../support/load/timed-play/arena.ts'
import type { Duel } from '../../support/load/timed-play/duel.ts'
import { summarize } from '../../support/load/timed-play/experience.ts'
import { TURN_MS } from '../../support/load/timed-play/rules.ts'
import { eventually } from '../../support/eventually.ts'

const STALL_MS = TURN_MS + 1_000
const DOWNTIME_MS = 10_000
/** Either fault would cost more than this if the clock ran. The benchmark checks for 3 s, which needs an idle machine. */
const MAX_OVERCHARGE_MS = TURN_MS / 2

async function waitForNextTurn(duels: readonly Duel[]): Promise<void> {
  const nowMs = performance.now()
  await eventually('every match has begun another turn', () =>
    duels.every((duel) => duel.firstTurnAfter(nowMs)),
  )
}

describe('players of timed matches', () => {
  it('[MATCH-300] lose no turn or move to a stalled store or a restart of every server, and timers fire afterward', async () => {
    using directory = mkdtempDisposableSync(join(tmpdir(), 'gamemesh-timed-play-'))
    await using arena = await startArena(directory.path)
    const active = await arena.addDuels(10)
    const idle = await arena.addDuels(1, { hasIdlePlayer: true })
    await waitForNextTurn(active)

    await arena.stallStore(STALL_MS)
    await waitForNextTurn(active)
    await arena.restartServers(DOWNTIME_MS)
    await waitForNextTurn([...active, ...idle])

    const experience = summarize(await arena.finish())
    expect(experience).toMatchObject({
      matchesWithLostTurn: 0,
      lostMoves: 0,
      repeatedMoves: 0,
      missingResults: 0,
    })
    expect(experience.maxOverchargeMs).toBeLessThan(MAX_OVERCHARGE_MS)
  })
})

import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it } from '@jest/globals'
import { measureStatements, startDeployment } from '../../support/load/deployment.ts'
import { isKeepingUp } from '../../support/load/recovery.ts'
import { eventually } from '../../support/eventually.ts'

const PLAYERS = 100
const STALL_MS = 12_000

describe('a cluster whose store has a fixed capacity', () => {
  it('[LOAD-20] recovers from a stall at 40% load, without a flood of sockets and without losing a write', async () => {
    using directory = mkdtempDisposableSync(join(tmpdir(), 'gamemesh-stall-'))
    await using deployment = await startDeployment(directory.path, { size: PLAYERS, inMatches: 0.1 })
    const { proxy, population } = deployment
    // Every player has an unsaved score for most of the stall.
    population.scorePacer.speed = 4
    const capacity = (await measureStatements(proxy, 4)) / 0.4
    const socketsBefore = population.socketsOpened

    proxy.capacity = 0
    await sleep(STALL_MS)
    proxy.capacity = capacity

    await eventually('90% of scores are saved within 1 s again', () =>
      isKeepingUp(population.scores, performance.now()),
    )
    expect((population.socketsOpened - socketsBefore) / PLAYERS).toBeLessThanOrEqual(4)
    population.stop()
    expect(await population.countLosses()).toBe(0)
  })
})

// Changes the clock of a real Cassandra node, which stamps conditional writes and expires rows by it.
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from '@jest/globals'
import { callApi } from '#support/call-api.ts'
import { ownCassandra } from '#support/cassandra/own.ts'
import { HOUR_MS, startTimedGame } from '#support/corrected-clock.ts'
import { eventually } from '#support/eventually.ts'
import { itNeeding } from '#support/needs.ts'
import { shiftClocks } from '#support/shifted-clock.ts'

const it = itNeeding('faketime')

/** Starts a node, a main server and a region, whose clocks are all off by `errorMs`. */
async function startMachine(stack: AsyncDisposableStack, errorMs: number) {
  const folder = mkdtempSync(join(tmpdir(), 'gamemesh-clock-'))
  stack.defer(() => rmSync(folder, { recursive: true }))
  const offsetFile = join(folder, 'offset')
  const setNodeClock = (ms: number) => writeFileSync(offsetFile, `${ms < 0 ? '' : '+'}${ms / 1_000}`)
  setNodeClock(errorMs)

  const node = await ownCassandra({
    env: {
      LD_PRELOAD: String(execFileSync('faketime', ['-m', '-f', '+0', 'printenv', 'LD_PRELOAD'])).trim(),
      FAKETIME_TIMESTAMP_FILE: offsetFile,
      FAKETIME_CACHE_DURATION: '1',
      FAKETIME_DONT_FAKE_MONOTONIC: '1',
      // Otherwise, Java's timed waits return at once.
      FAKETIME_FORCE_MONOTONIC_FIX: '0',
    },
  })
  stack.defer(() => node.stop())

  const game = await startTimedGame(stack, { STORAGE: 'cassandra', CASSANDRA_HOSTS: node.hosts.join() })
  const main = await game.cluster.addServer({ CLOCK_OFFSET_MS: String(errorMs) })
  const eu = await game.cluster.addRegion(main, 'eu', { CLOCK_OFFSET_MS: String(errorMs) })
  return { ...game, main, eu, setNodeClock }
}

for (const [direction, errorMs] of Object.entries({ ahead: 2 * HOUR_MS, behind: -2 * HOUR_MS })) {
  it(`[HEALTH-20] a machine with Cassandra that boots two hours ${direction} works once its clock is right`, async () => {
    await using stack = new AsyncDisposableStack()
    const { main, eu, setNodeClock, startMatch, waitForResult, waitForRightTime, doctorErrors } =
      await startMachine(stack, errorMs)
    const live = await startMatch('live', main, eu)
    const daily = await startMatch('daily', main, eu)
    await daily.match.move(25_000)
    for (const game of daily.games) game.disconnect()

    setNodeClock(0)
    await Promise.all([main, eu].map((server) => shiftClocks(server, { wallMs: -errorMs, monotonicMs: 0 })))
    await Promise.all([main, eu].map(waitForRightTime))

    await waitForResult(daily.match)
    for (const { match } of [live, await startMatch('live', main, eu)]) {
      await match.move(1_000)
      await waitForResult(match)
    }
    for (const game of live.games) await game.exit()
    expect((await doctorErrors()).filter((error) => error.includes('clocks have jumped'))).toHaveLength(2)
  })

  it(`[HEALTH-5] servers keep serving while only Cassandra's clock is two hours ${direction}, and afterward`, async () => {
    await using stack = new AsyncDisposableStack()
    const { main, eu, setNodeClock, startMatch, waitForResult, doctorErrors } = await startMachine(stack, 0)
    const earlier = await startMatch('live', main, eu)
    const wrongClocks = async () => (await doctorErrors()).filter((error) => error.includes('clock'))

    for (const [offsetMs, wrongClockCount] of [
      [errorMs, 3],
      [0, 0],
    ] as const) {
      setNodeClock(offsetMs)
      await eventually(
        'doctor compares the clocks',
        async () => (await wrongClocks()).length === wrongClockCount,
      )
      await earlier.match.move(600_000)
      const { match } = await startMatch('live', main, eu)
      await match.move(1_000)
      await waitForResult(match)
    }

    for (const game of earlier.games) await game.exit()
    for (const server of [main, eu]) {
      expect(await callApi(server, 'GET /ready')).toMatchObject({ status: 200 })
      expect(server.log()).not.toContain('is unhealthy')
    }
  })
}

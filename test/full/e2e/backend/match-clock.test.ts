import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { constants, setPriority, tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, describe, expect, it } from '@jest/globals'
import { GRACE_MS } from '#src/backend/regions/outages/outages.ts'
import { itNeeding } from '#support/needs.ts'
import {
  duringFlood,
  expectRestartRefund,
  floodWithMessages,
  measurePause,
  startTimedMatch,
} from './timed-match.ts'

const LOCK_HOLDER = join(import.meta.dirname, '../../../support/lock-holder.ts')
const FLOOD_MS = 20_000
const WARM_UP_MS = 5_000
const FAULT_MS = 6_000
const SLOW_RECONNECT_MS = 12_000
/** The test's wall clock and the server's can differ by this much. */
const CLOCK_ERROR_MS = 100

const GAME_DIR = mkdtempSync(join(tmpdir(), 'gamemesh-game-'))
writeFileSync(join(GAME_DIR, 'index.html'), '')
writeFileSync(join(GAME_DIR, 'game.js'), Buffer.alloc(1024 * 1024))
afterAll(() => rmSync(GAME_DIR, { recursive: true }))

describe('the match clock during a flood without a token', () => {
  for (const path of ['/game.js', '/docs/swagger-ui-bundle.js', '/missing', '/metrics'])
    itNeeding('Linux')(`[MATCH-207] keeps running if the flood requests ${path}`, async () => {
      await using match = await startTimedMatch({ GAME_DIR })
      // A server that other processes starve of CPU time counts as frozen. Only root can prevent that.
      if (process.getuid?.() === 0)
        setPriority(Number(match.main.child.pid), constants.priority.PRIORITY_HIGH)
      await duringFlood(match.main, path, () => sleep(FLOOD_MS))

      const { minPausedMs } = await measurePause(match, `a flood of ${path}`)
      expect(minPausedMs).toBeLessThan(CLOCK_ERROR_MS)
    })

  itNeeding('Linux')('[MATCH-1600] keeps running if tiny messages flood another server too', async () => {
    await using match = await startTimedMatch({}, ['eu'])
    const [main, eu] = match.servers
    if (!main || !eu) throw new Error('two servers start')
    if (process.getuid?.() === 0)
      for (const { child } of [main, eu]) setPriority(Number(child.pid), constants.priority.PRIORITY_HIGH)

    await duringFlood(main, '/missing', async () => {
      for (const endMs = Date.now() + FLOOD_MS; Date.now() < endMs;) await floodWithMessages(eu)
    })

    const { minPausedMs } = await measurePause(match, 'a flood of two servers')
    expect(minPausedMs).toBeLessThan(CLOCK_ERROR_MS)
  })

  itNeeding('Linux')('[MATCH-207] stands still while the server is frozen', async () => {
    await using match = await startTimedMatch({ GAME_DIR })
    await duringFlood(match.main, '/game.js', async () => {
      await sleep(WARM_UP_MS)
      match.main.freeze()
      await sleep(FAULT_MS)
      match.main.resume()
      await sleep(WARM_UP_MS)
    })

    const { maxPausedMs } = await measurePause(match, `a freeze of ${FAULT_MS} ms during a flood`)
    expect(maxPausedMs).toBeGreaterThanOrEqual(FAULT_MS + GRACE_MS)
  })

  itNeeding('Linux')('[MATCH-207] stands still while the store is stalled', async () => {
    await using match = await startTimedMatch({ GAME_DIR })
    await duringFlood(match.main, '/game.js', async () => {
      await sleep(WARM_UP_MS)
      const holder = spawn(process.execPath, [LOCK_HOLDER, match.cluster.dataDir])
      await once(holder.stdout, 'data')
      await sleep(FAULT_MS)
      holder.stdin.end('release')
      await sleep(WARM_UP_MS)
    })

    const { maxPausedMs } = await measurePause(match, `a stall of ${FAULT_MS} ms during a flood`)
    expect(maxPausedMs).toBeGreaterThanOrEqual(FAULT_MS + GRACE_MS)
  })
})

describe.each(['stop', 'kill'] as const)('the match clock after a %s and a restart', (signal) => {
  it('[MATCH-202] omits only the downtime of the only server and the grace period', async () => {
    await using match = await startTimedMatch({})
    await expectRestartRefund(match, signal, 0)
  })

  it('[MATCH-202] omits only the downtime of the whole cluster and the grace period', async () => {
    await using match = await startTimedMatch({}, ['eu'])
    await expectRestartRefund(match, signal, 5_000)
  })

  it('[MATCH-428] waits beyond the grace period for a player who was connected', async () => {
    await using match = await startTimedMatch({})
    const session = await match.connect()
    await match.main[signal]()
    const stoppedAtMs = Date.now()
    session.disconnect()
    await match.cluster.addServer(match.main.env)
    const downtimeMs = Date.now() - stoppedAtMs
    await sleep(SLOW_RECONNECT_MS)

    const { maxPausedMs } = await match.move()
    expect(maxPausedMs).toBeGreaterThanOrEqual(downtimeMs + SLOW_RECONNECT_MS - CLOCK_ERROR_MS)
  })
})

import { describe, expect, it } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { every } from '#src/base/runtime-port.ts'
import { ExpiryPause } from '#src/backend/sessions/expiry-pause.ts'
import { DEFAULT_POLICY } from '#src/backend/sessions/ports.ts'
import { ExpirySweep, SWEEP_GRACE_MS } from '#src/backend/sessions/expiry-sweep.ts'
import type { SessionSettings } from '#src/backend/sessions/session.ts'
import { memorySessionStore, MemoryTables } from '#support/memory-session-store.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

const TTL_MS = 60_000
const SETTINGS: SessionSettings = { policy: 'resume', ttlMs: TTL_MS }
/** Long enough for several sweeps, including sweeps of other regions. */
const LONG_AFTER_MS = 10 * TTL_MS

function createSweep() {
  const time = manualRuntime()
  const { runtime, advance } = time
  const tables = new MemoryTables()
  const recorded: string[] = []
  const store = memorySessionStore(runtime, {
    tables,
    sessionSettings: SETTINGS,
    events: { sessionExpired: () => recorded.push('expired') },
  })
  const sweep = new ExpirySweep({ store, ttlMs: TTL_MS, isAssigned: () => true, runtime, log: silentLogger })
  const start = async (region: string) => {
    const deadline = runtime.deadline(1_000)
    const sessionId = runtime.newId()
    const nowMs = runtime.wallNowMs()
    const userId = `user-${sessionId}`
    await store.start({ sessionId, userId, region, nowMs, idFrom: 'here', mayRepeat: false }, deadline)
    deadline.dispose()
    return sessionId
  }
  /** Reads the raw stored session, because a normal read would expire it. */
  const stored = (sessionId: string) => tables.row(`user-${sessionId}`, sessionId)?.session
  return { ...time, advance, store, sweep, start, stored, recorded }
}

describe('the expiry sweep', () => {
  it('[SES-28] ends expired sessions in its own region in the background, using the expiry time as the exit time', async () => {
    const { sweep, start, stored, advance, recorded } = createSweep()
    sweep.start()
    const id = await start('eu')
    const startedAtMs = stored(id)?.startedAtMs ?? 0
    await advance(TTL_MS + SWEEP_GRACE_MS - 1)
    expect(stored(id)).toMatchObject({ status: 'active' })
    await advance(TTL_MS)
    expect(stored(id)).toMatchObject({ status: 'expired', exitedAtMs: startedAtMs + TTL_MS })
    expect(recorded).toEqual(['expired'])
    await sweep.stop()
  })

  it('[SES-28] also ends expired sessions in regions whose servers are dead', async () => {
    const { sweep, start, stored, advance } = createSweep()
    sweep.start()
    const id = await start('us')
    await advance(LONG_AFTER_MS)
    expect(stored(id)).toMatchObject({ status: 'expired' })
    await sweep.stop()
  })

  it('[SES-28] reaches the oldest session even if every second batch fails', async () => {
    const { sweep, start, store, stored, advance } = createSweep()
    const oldest = await start('eu')
    await advance(1)
    for (let index = 0; index < 10; index++) await start('eu')
    const expireDue = store.expireDue.bind(store)
    let batches = 0
    store.expireDue = async (query, deadline) => {
      if (++batches % 2 === 0) throw new StoreUnavailableError('the store is slow')
      // The newer sessions stay in the list, as the sessions of connected players do.
      const { next } = await expireDue({ ...query, nowMs: 0, limit: 4 }, deadline)
      return next ? { expired: 0, next } : expireDue(query, deadline)
    }
    sweep.start()
    await advance(LONG_AFTER_MS)
    expect(stored(oldest)).toMatchObject({ status: 'expired' })
    await sweep.stop()
  })

  it('[SES-2700] lets a request run between two batches that expire nothing', async () => {
    const { sweep, start, store, advance, runtime } = createSweep()
    const events: string[] = []
    store.expireDue = async () => {
      events.push('batch')
      void runtime.sleep(0).then(() => events.push('request'))
      return { expired: 0, ...(events.length < 4 && { next: { startedAtMs: 0, sessionId: '' } }) }
    }
    await start('eu')
    sweep.start()
    await advance(TTL_MS)

    expect(events.slice(0, 4)).toEqual(['batch', 'request', 'batch', 'request'])
    await sweep.stop()
  })

  it('[SES-28] does not end sessions that receive keep-alives', async () => {
    const { sweep, start, store, stored, advance, runtime } = createSweep()
    sweep.start()
    const id = await start('eu')
    for (let keepAlives = 0; keepAlives < 20; keepAlives++) {
      await advance(TTL_MS / 2)
      const deadline = runtime.deadline(1_000)
      await store.keepAlive(id, runtime.wallNowMs(), deadline)
      deadline.dispose()
    }
    expect(stored(id)).toMatchObject({ status: 'active' })
    await sweep.stop()
  })

  it.each([3_600_000, -3_600_000])(
    '[SES-29] does not end a session that receives keep-alives when the clock jumps by %d ms',
    async (jumpMs) => {
      const { sweep, start, store, stored, advance, setClock, runtime } = createSweep()
      const pause = new ExpiryPause(TTL_MS, runtime)
      store.setPolicy({ ...DEFAULT_POLICY, expiryNowMs: (nowMs) => (pause.isActive ? 0 : nowMs) })
      void every(runtime, new AbortController().signal, () => pause.recordRenewal(true), 2_000)
      sweep.start()
      const id = await start('eu')
      const keepAlive = async () => {
        const deadline = runtime.deadline(1_000)
        await store.keepAlive(id, runtime.wallNowMs(), deadline)
        deadline.dispose()
      }
      for (const setBack of [jumpMs, -jumpMs]) {
        for (let keepAlives = 0; keepAlives < 6; keepAlives++) {
          await advance(TTL_MS / 2)
          await keepAlive()
        }
        setClock(setBack)
      }
      await advance(TTL_MS / 2)
      expect(stored(id)).toMatchObject({ status: 'active' })
      await sweep.stop()
    },
  )

  it('[SES-28] ends expired sessions in one region even while other regions cannot be read', async () => {
    const { sweep, start, store, stored, advance } = createSweep()
    const expireDue = store.expireDue.bind(store)
    store.expireDue = (query, deadline) =>
      query.region === 'us'
        ? expireDue(query, deadline)
        : Promise.reject(new StoreUnavailableError('its replicas are down'))
    sweep.start()
    await start('asia')
    await start('eu')
    const id = await start('us')
    await advance(LONG_AFTER_MS)
    expect(stored(id)).toMatchObject({ status: 'expired' })
    await sweep.stop()
  })

  it('[SES-28] continues after a store timeout, and stops when the server stops', async () => {
    const { sweep, start, store, stored, advance } = createSweep()
    const expireDue = store.expireDue.bind(store)
    store.expireDue = () => Promise.reject(new StoreUnavailableError('away'))
    sweep.start()
    const id = await start('eu')
    await advance(LONG_AFTER_MS)
    expect(stored(id)).toMatchObject({ status: 'active' })
    store.expireDue = expireDue
    await advance(TTL_MS)
    expect(stored(id)).toMatchObject({ status: 'expired' })
    await sweep.stop()
    const later = await start('eu')
    await advance(LONG_AFTER_MS)
    expect(stored(later)).toMatchObject({ status: 'active' })
  })
})

import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import type { Authenticator } from '../../../src/platform/http/check-caller.ts'
import { createApplication } from '../../../src/platform/http/application.ts'
import { LATEST_BEGIN_SHARE, StoreLimit } from '../../../src/platform/http/load-limits.ts'
import type { Route } from '../../../src/platform/http/router.ts'
import { FORWARDED_HEADER } from '../../../src/platform/http/headers.ts'
import { manualRuntime } from '../../support/manual-runtime.ts'
import { type LogLine, recordingLog, send } from '../../backend/api/fixture.ts'

const TIMEOUT_MS = 5_000
const STARTS_PER_MS = 1.3
const OK = { status: 200 }

/** A refusal takes some 35 µs of processor time, a start on Cassandra 1.5 ms, Cassandra's own included. */
const STARTS_PER_REJECTION = 1 / 40

interface Crowd {
  readonly limit?: StoreLimit
  /** Refused clients ask again at once, whatever they are told. */
  readonly insists?: boolean
}

/**
 * Ten thousand clients that always want an answer, on a store that answers in order at a fixed rate, less what refusals cost.
 * They give up after the timeout and ask again, and the store still works on what they sent. Returns the answers per second,
 * after the first ten of 40 seconds.
 */
function answersPerSecond({ limit, insists = false }: Crowd): { inTime: number; late: number } {
  const events = new Map<number, Array<() => void>>()
  const at = (ms: number, event: () => void) => {
    const due = events.get(Math.ceil(ms))
    if (due) due.push(event)
    else events.set(Math.ceil(ms), [event])
  }
  const queue: Array<() => void> = []
  const answered = { inTime: 0, late: 0 }
  let nowMs = 0
  let capacity = 0
  const play = () => {
    const connection = {}
    const ask = () => {
      let isAwaited = true
      at(nowMs + TIMEOUT_MS, () => {
        if (isAwaited) ask()
        isAwaited = false
      })
      const heldMs = limit?.isFull(nowMs) ? limit.penaltyMs(nowMs, connection) : 0
      if (heldMs > 0) at(nowMs + heldMs, enter)
      else enter()

      function enter(): void {
        if (limit && (heldMs > TIMEOUT_MS * LATEST_BEGIN_SHARE || !limit.tryEnter(nowMs))) {
          isAwaited = false
          capacity -= STARTS_PER_REJECTION
          const waitMs = limit.reject(nowMs, connection) * 1000
          return at(nowMs + (insists ? 1 : waitMs), ask)
        }
        queue.push(() => {
          limit?.leave(isAwaited)
          if (nowMs >= 10_000) answered[isAwaited ? 'inTime' : 'late'] += 1
          if (isAwaited) at(nowMs + 1, ask)
          isAwaited = false
        })
      }
    }
    ask()
  }
  for (let client = 0; client < 10_000; client++) play()
  for (let done = 0; nowMs < 40_000; nowMs++) {
    capacity = Math.min(capacity + STARTS_PER_MS, 10 * STARTS_PER_MS)
    for (const event of events.get(nowMs) ?? []) event()
    events.delete(nowMs)
    for (; capacity >= 1 && done < queue.length; capacity--) queue[done++]?.()
  }
  return { inTime: answered.inTime / 30, late: answered.late / 30 }
}

describe('the limit of requests that use the store', () => {
  it('[HTTP-44] keeps an overloaded server near its best throughput, and no answer comes late', () => {
    expect(answersPerSecond({}).inTime).toBeLessThan(300)
    const { inTime, late } = answersPerSecond({ limit: new StoreLimit(TIMEOUT_MS) })
    expect(inTime).toBeGreaterThan(0.95 * 1000 * STARTS_PER_MS)
    expect(late).toBe(0)
  })

  it('[HTTP-48] does so too when refused clients ask again at once', () => {
    const { inTime, late } = answersPerSecond({ limit: new StoreLimit(TIMEOUT_MS), insists: true })
    expect(inTime).toBeGreaterThan(0.9 * 1000 * STARTS_PER_MS)
    expect(late).toBe(0)
  })

  it('[HTTP-44] tells refused clients to come back when there will be room, one after another', () => {
    const limit = new StoreLimit(TIMEOUT_MS)
    const waits = Array.from({ length: 12_000 }, () => limit.reject(0))
    expect([0, 999, 1_000, 4_500, 11_999].map((index) => waits[index])).toEqual([1, 1, 2, 5, 10])
    expect(limit.reject(20_000)).toBe(1)
    // At any time: a sum of fractions may be a little too large.
    for (let nowMs = 30_000; nowMs < 30_030; nowMs += 0.37)
      for (let refused = 0; refused < 2_000; refused++) expect(limit.reject(nowMs)).toBeLessThanOrEqual(10)
  })

  describe('on a server with a thousand requests under way', () => {
    const { runtime, advance } = manualRuntime()
    const lines: LogLine[] = []
    const answers: Array<() => void> = []
    const store: Omit<Route, 'method' | 'path'> = {
      callers: 'everyone',
      usesStore: true,
      handle: () => new Promise((resolve) => answers.push(() => resolve(OK))),
    }
    const routes: Route[] = [
      { ...store, method: 'GET', path: '/store' },
      { ...store, method: 'POST', path: '/store', takes: 'object' },
      { ...store, method: 'GET', path: '/start', callers: ['player', 'main'] },
      { method: 'GET', path: '/health', callers: 'everyone', handle: () => OK },
    ]
    const log = recordingLog(lines)
    const access: Authenticator = {
      isProtected: true,
      identify() {
        throw new Error('a token was checked, although the store is full')
      },
      canForward: ({ headers }) => headers['authorization'] === 'main',
    }
    const application = createApplication({ routes, runtime, log, access, requestTimeoutMs: TIMEOUT_MS })
    const ask = (connection?: object) => send(application, 'GET', '/store', connection && { connection })
    const answerAll = () => {
      for (const answer of answers.splice(0)) answer()
    }

    beforeEach(async () => {
      lines.length = 0
      for (let count = 0; count < 1_000; count++) void ask()
      await advance(0)
    })

    afterEach(async () => {
      answerAll()
      await advance(10_000)
    })

    it('[HTTP-44] further ones are refused at once, with one line in the log, and other routes serve', async () => {
      for (let count = 0; count < 3; count++) {
        const refused = await ask()
        expect(refused).toMatchObject({ status: 503, json: { code: 'overloaded' } })
        expect(refused.headers['retry-after']).toBe('1')
      }
      expect(lines.filter(({ level }) => level !== 'debug')).toMatchObject([{ level: 'warn' }])
      expect((await send(application, 'GET', '/health')).status).toBe(200)
      answerAll()
      await advance(1)
      const again = ask()
      await advance(1)
      answerAll()
      expect((await again).status).toBe(200)
    })

    it('[HTTP-44] they are refused before their bodies are read', async () => {
      const readBody = () => Promise.reject(new Error('the body was read'))
      expect(await send(application, 'POST', '/store', { readBody })).toMatchObject({ status: 503 })
    })

    it('[HTTP-48] a client that has waited as it was told is answered at once', async () => {
      const connection = {}
      await ask(connection)
      await advance(1_000)
      expect(await ask(connection)).toMatchObject({ status: 503 })
    })

    it('[HTTP-48] a client that asks again too early waits on its connection', async () => {
      const connection = {}
      expect(await ask(connection)).toMatchObject({ status: 503 })
      const insisting = [ask(connection), ask(connection)]
      let answered = 0
      for (const answer of insisting) void answer.then(() => (answered += 1))
      await advance(999)
      expect(answered).toBe(0)
      await advance(1)
      expect((await insisting[0])?.status).toBe(503)
      const late = ask(connection)
      answerAll()
      await advance(1_000)
      answerAll()
      expect((await late).status).toBe(200)
    })

    it('[HTTP-48, ACC-10] main does not wait, but a player that claims to be a server does', async () => {
      const answered: string[] = []
      for (const authorization of ['player', 'main']) {
        const request = { connection: {}, headers: { authorization, [FORWARDED_HEADER]: 'main' } }
        expect(await send(application, 'GET', '/start', request)).toMatchObject({ status: 503 })
        void send(application, 'GET', '/start', request).then(() => answered.push(authorization))
      }
      await advance(999)
      expect(answered).toEqual(['main'])
    })

    it('[HTTP-48] a client whose turn is far waits four seconds, and is refused although there is room by then', async () => {
      const connection = {}
      await Promise.all(Array.from({ length: 6_000 }, () => ask()))
      await ask(connection)
      const statuses: number[] = []
      void ask(connection).then(({ status }) => statuses.push(status))
      answerAll()
      await advance(3_999)
      expect(statuses).toEqual([])
      await advance(1)
      expect(statuses).toEqual([503])
    })
  })
})

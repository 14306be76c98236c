import { expect, it } from '@jest/globals'
import { type IncomingMove, MoveGate } from '#src/backend/admission/move-gate.ts'
import type { Runtime } from '#src/base/runtime-port.ts'
import type { Caller } from '#src/platform/http/callers.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

const BACKLOG_MS = 2_000

/** Only ann is known to be in a match. */
function createGate(runtime: Runtime): MoveGate {
  return new MoveGate({ matches: { isKnownMember: (_matchId, userId) => userId === 'ann' }, runtime })
}

function moveOf(userId: string, overrides: Partial<IncomingMove<never>> = {}) {
  return {
    caller: { kind: 'player', userId } as Caller,
    parse: () => ({ match_id: 'match', user_id: userId }),
    waitInBacklog: async () => {},
    waitUntilIdle: async () => {},
    ...overrides,
  }
}

/** Each move records when it entered its match's queue, and when it finished or was rejected. */
function gateWithBacklog() {
  const { runtime, advance } = manualRuntime()
  const gate = createGate(runtime)
  const startMs = runtime.monotonicNowMs()
  const elapsedMs = () => runtime.monotonicNowMs() - startMs
  const admit = () => runtime.sleep(BACKLOG_MS)

  function move(userId: string) {
    return gate
      .run(moveOf(userId, { waitInBacklog: admit, waitUntilIdle: admit }), async (_body, { isPatient }) => {
        const queuedAtMs = elapsedMs()
        if (isPatient) await runtime.sleep(10)
        return { queuedAtMs, doneAtMs: elapsedMs() }
      })
      .catch((error: unknown) => ({ code: Object(error).code, doneAtMs: elapsedMs() }))
  }
  return { move, advance }
}

it("a player's only move enters the queue at once and skips the backlog, even during another's flood", async () => {
  const { move, advance } = gateWithBacklog()
  for (let count = 0; count < 12; count++) void move('mallory')
  const first = move('ann')
  await advance(10)
  const second = move('ann')
  await advance(10)

  expect([await first, await second]).toEqual([
    { queuedAtMs: 0, doneAtMs: 10 },
    { queuedAtMs: 10, doneAtMs: 20 },
  ])
})

it("a player's further moves and rejections wait for the backlog before their time starts", async () => {
  const { move, advance } = gateWithBacklog()
  const moves = Promise.all(Array.from({ length: 6 }, () => move('mallory')))
  await advance(BACKLOG_MS)

  const late = { queuedAtMs: BACKLOG_MS, doneAtMs: BACKLOG_MS }
  expect((await moves).slice(1)).toEqual([
    late,
    late,
    late,
    late,
    { code: 'rate_limited', doneAtMs: BACKLOG_MS },
  ])
})

it('a player has only one patient move, even after a later move has finished first', async () => {
  const gate = createGate(manualRuntime().runtime)
  const first = Promise.withResolvers<void>()
  const waiting = gate.run(moveOf('mallory'), () => first.promise)
  const isNextPatient = () => gate.run(moveOf('mallory'), async (_body, { isPatient }) => isPatient)
  expect([await isNextPatient(), await isNextPatient()]).toEqual([false, false])

  first.resolve()
  await waiting
  expect(await isNextPatient()).toBe(true)
})

it('a move beyond the rate is reported as such even if its rejection is shed', async () => {
  const gate = createGate(manualRuntime().runtime)
  const waitUntilIdle = () => Promise.reject(new Error('overloaded'))
  const move = () => gate.run(moveOf('mallory', { waitUntilIdle }), async () => {})
  for (let count = 0; count < 5; count++) await move()

  await expect(move()).rejects.toMatchObject({ code: 'rate_limited' })
})

it("a player's sixth move in a second is rejected, and the next one is allowed 200 ms after the first", async () => {
  const { runtime, advance } = manualRuntime()
  const gate = createGate(runtime)
  const waits: string[] = []
  const waitInBacklog = async () => void waits.push('in the backlog')
  const waitUntilIdle = async () => void waits.push('until idle')
  const move = () => gate.run(moveOf('ann', { waitInBacklog, waitUntilIdle }), async () => 'applied')
  for (let count = 0; count < 5; count++) await move()

  await advance(199)
  await expect(move()).rejects.toMatchObject({ code: 'rate_limited' })
  await advance(1)
  expect([await move(), waits]).toEqual(['applied', ['until idle']])
})

it("the studio's backend has no limit, and each of its moves has both privileges", async () => {
  const gate = createGate(manualRuntime().runtime)
  const caller = { kind: 'operator', name: 'olga', readOnly: false } as const
  const move = () => gate.run(moveOf('bob', { caller }), async (_body, privileges) => privileges)

  expect(await Promise.all(Array.from({ length: 10 }, move))).toEqual(
    Array.from({ length: 10 }, () => ({ isPatient: true, hasPriority: true })),
  )
})

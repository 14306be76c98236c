import { expect, it } from '@jest/globals'
import { MoveGate, type MovePriority } from '#src/backend/admission/move-gate.ts'
import type { Caller } from '#src/platform/http/callers.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

const BACKLOG_MS = 2_000

/** Each move records when it entered its match's queue, and when it finished or was rejected. */
function gateWithBacklog() {
  const { runtime, advance } = manualRuntime()
  const gate = new MoveGate(runtime)
  const startMs = runtime.monotonicNowMs()
  const elapsedMs = () => runtime.monotonicNowMs() - startMs
  const admit = () => runtime.sleep(BACKLOG_MS)

  function move(userId: string) {
    const caller = { kind: 'player', userId } as Caller
    return gate
      .run(caller, admit, async (isOnlyMove) => {
        const queuedAtMs = elapsedMs()
        if (isOnlyMove) await runtime.sleep(10)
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

it('a move beyond the rate is reported as such even if its rejection is shed', async () => {
  const gate = new MoveGate(manualRuntime().runtime)
  const caller = { kind: 'player', userId: 'mallory' } as Caller
  const admit = async (priority: MovePriority) => {
    if (priority === 'low') throw new Error('overloaded')
  }
  const move = () => gate.run(caller, admit, async () => {})
  for (let count = 0; count < 5; count++) await move()

  await expect(move()).rejects.toMatchObject({ code: 'rate_limited' })
})

it("a player's sixth move in a second is rejected, and the next one is allowed 200 ms after the first", async () => {
  const { runtime, advance } = manualRuntime()
  const gate = new MoveGate(runtime)
  const waits: MovePriority[] = []
  const wait = async (priority: MovePriority) => void waits.push(priority)
  const move = () => gate.run({ kind: 'player', userId: 'ann' } as Caller, wait, async () => 'applied')
  for (let count = 0; count < 5; count++) await move()

  await advance(199)
  await expect(move()).rejects.toMatchObject({ code: 'rate_limited' })
  await advance(1)
  expect([await move(), waits]).toEqual(['applied', ['low']])
})

it("the studio's backend has no limit, and each of its moves counts as the only one", async () => {
  const gate = new MoveGate(manualRuntime().runtime)
  const caller = { kind: 'operator', name: 'olga', readOnly: false } as const
  const move = () =>
    gate.run(
      caller,
      async () => {},
      async (isOnlyMove) => isOnlyMove,
    )

  expect(await Promise.all(Array.from({ length: 10 }, move))).toEqual(Array(10).fill(true))
})

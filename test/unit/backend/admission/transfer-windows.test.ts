import { expect, it } from '@jest/globals'
import { TransferWindows } from '#src/backend/admission/transfer-windows.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

const WINDOW_BYTES = 1_000
const CALL_MS = 150

function setUp(maxWaitMs = Infinity) {
  const { runtime, advance } = manualRuntime()
  const windows = new TransferWindows(runtime, { maxBytes: WINDOW_BYTES, maxWaitMs })
  const started: string[] = []
  const run = (key: string, name: string, timeoutMs = 5_000) =>
    windows.run(
      key,
      () => WINDOW_BYTES / 2,
      runtime.deadline(timeoutMs),
      () => {
        started.push(name)
        return runtime.sleep(CALL_MS)
      },
    )
  return { runtime, windows, advance, started, run }
}

it("[LOAD-1917] keeps one sender's burst waiting in order, while other senders' calls start at once", async () => {
  const { advance, started, run } = setUp()
  for (const name of ['a1', 'a2', 'a3', 'a4', 'a5']) void run('a', name)
  void run('b', 'b1')
  expect(started).toEqual(['a1', 'a2', 'b1'])

  await advance(CALL_MS)
  expect(started.slice(3)).toEqual(['a3', 'a4'])
  await advance(CALL_MS)
  expect(started.slice(5)).toEqual(['a5'])
})

it('never sends a call whose deadline passes while it waits', async () => {
  const { advance, started, run } = setUp()
  for (const name of ['a1', 'a2']) void run('a', name)
  const outcome = run('a', 'late', CALL_MS / 2).catch((error: unknown) => error)
  void run('a', 'a3')

  await advance(2 * CALL_MS)
  expect(await outcome).toMatchObject({ code: 'overloaded' })
  expect(started).toEqual(['a1', 'a2', 'a3'])
})

it('[LOAD-1917] rejects a call that has waited for too long', async () => {
  const { advance, started, run } = setUp(1.5 * CALL_MS)
  const outcomes = ['a1', 'a2', 'a3', 'a4', 'a5'].map((name) =>
    run('a', name).catch((error: unknown) => error),
  )

  await advance(3 * CALL_MS)
  expect(await outcomes.at(-1)).toMatchObject({ code: 'overloaded' })
  expect(started).toEqual(['a1', 'a2', 'a3', 'a4'])
})

it('stays full for a call that arrives after earlier ones have ended', async () => {
  const { advance, started, run } = setUp()
  for (const name of ['a1', 'a2', 'a3', 'a4']) void run('a', name)
  await advance(CALL_MS)

  void run('a', 'a5')
  expect(started).toEqual(['a1', 'a2', 'a3', 'a4'])
})

it('stays full when a call without an expected size ends', async () => {
  const { runtime, windows, advance, run } = setUp()
  const runEmpty = (ms: number) =>
    windows.run(
      'a',
      () => 0,
      runtime.deadline(5_000),
      () => runtime.sleep(ms),
    )
  for (const ms of [10, 20]) void runEmpty(ms)
  await advance(10)
  for (const name of ['a1', 'a2']) void run('a', name)

  await advance(10)
  expect(windows.isFull('a')).toBe(true)
})

it("adds a call's wait to its deadline, so that a match can stop its clock for that long", async () => {
  const { runtime, windows, advance, run } = setUp()
  for (const name of ['a1', 'a2']) void run('a', name)
  const deadline = runtime.deadline(5_000)
  void windows.run(
    'a',
    () => 1,
    deadline,
    async () => {},
  )

  await advance(CALL_MS)
  expect(deadline.queuedMs).toBe(CALL_MS)
})

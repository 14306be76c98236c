import { expect, it } from '@jest/globals'
import { UserQueue } from '#src/backend/admission/user-queue.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

const CALL_MS = 10

function setUp() {
  const { runtime, advance } = manualRuntime()
  const queue = new UserQueue()
  const started: string[] = []
  const run = (userId: string) =>
    queue
      .run(userId, () => {
        started.push(userId)
        return runtime.sleep(CALL_MS)
      })
      .catch((error: unknown) => error)
  return { queue, advance, started, run }
}

it("runs one user's calls one at a time, and another user's at once", async () => {
  const { advance, started, run } = setUp()
  for (const userId of ['ann', 'ann', 'bob']) void run(userId)
  await advance(0)
  expect(started).toEqual(['ann', 'bob'])

  await advance(CALL_MS)
  void run('ann')
  await advance(0)
  expect(started).toEqual(['ann', 'bob', 'ann'])
})

it('runs the next call after one has failed', async () => {
  const { queue } = setUp()
  queue.run('ann', () => Promise.reject(new Error('failed'))).catch(() => {})

  expect(await queue.run('ann', async () => 'done')).toBe('done')
})

it('rejects a call while its user has 1,000 others queued', async () => {
  const { advance, run } = setUp()
  const tryRun = () => Promise.race([run('ann'), advance(0).then(() => 'queued')])
  for (let count = 0; count < 1_000; count++) void run('ann')
  expect(await tryRun()).toMatchObject({ code: 'overloaded' })

  await advance(CALL_MS)
  expect(await tryRun()).toBe('queued')
})

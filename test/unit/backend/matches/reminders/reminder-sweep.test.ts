import { expect, it } from '@jest/globals'
import { MAX_IDLE_MS } from '#src/backend/matches/async/async-match.ts'
import { BackgroundWork } from '#src/backend/matches/background-work.ts'
import { ReminderSweep } from '#src/backend/matches/reminders/reminder-sweep.ts'
import { addToShard } from '#src/backend/matches/reminders/reminders.ts'
import { OverloadedError } from '#src/base/errors.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { memoryMatchStore } from '#support/memory-matches.ts'

const HOUR_MS = 3_600_000

function setUp(checkMs = 0) {
  const { runtime, advance, setClock } = manualRuntime()
  const store = memoryMatchStore()
  const checked: string[] = []

  function startServer() {
    const background = new BackgroundWork(runtime, silentLogger, undefined)
    const server = {
      isAssigned: true,
      stop: (downMs: number) => Promise.all([background.stop(), advance(downMs)]),
    }
    new ReminderSweep({
      topic: { name: 'duel', queue: 'duel', kind: 'deadlines', priority: 'normal' },
      handle: ({ matchId }) => runtime.sleep(checkMs).then(() => void checked.push(matchId)),
      isAssigned: () => server.isAssigned,
      reportDiscard: () => {},
      background,
      store,
      runtime,
    }).start()
    return server
  }

  const remind = (matchId: string, inMs: number) =>
    addToShard(store, 'duel 0', { matchId, dueAtMs: runtime.wallNowMs() + inMs }, runtime.deadline(1_000))

  return { store, advance, setClock, checked, startServer, remind }
}

it('[HEALTH-20] checks a pending reminder after the time is set back by less than the age of the saved cursor', async () => {
  const { advance, setClock, checked, startServer, remind } = setUp()
  const server = startServer()
  await advance(55_000)

  await remind('match', 10_000)
  server.isAssigned = false
  await advance(10_000)
  setClock(-60_000)
  await advance(10_000)
  server.isAssigned = true
  await advance(10_000)

  expect(checked).toEqual(['match'])
})

it('[HEALTH-20] checks even the latest possible deadline after the time is set back, and only once', async () => {
  const { advance, setClock, checked, startServer, remind } = setUp()
  startServer()
  await advance(55_000)
  await remind('match', MAX_IDLE_MS)

  setClock(-2 * HOUR_MS)
  await advance(10_000)
  expect(checked).toEqual(['match'])

  startServer()
  await advance(10_000)
  expect(checked).toEqual(['match'])
})

it('[HEALTH-20] loses no new reminder if its server stops during the early checks', async () => {
  const { advance, setClock, checked, startServer, remind } = setUp(1_000)
  const server = startServer()
  await advance(100_000)
  for (let hour = 1; hour <= 200; hour++) await remind(`hour-${hour}`, hour * HOUR_MS)

  setClock(-200_000)
  await remind('first', 10_000)
  await remind('second', 30_000)
  await advance(25_000)
  expect(checked).toContain('first')
  expect(checked).not.toContain('hour-200')

  await server.stop(200_000)
  startServer()
  await advance(10_000)
  expect(checked).toContain('second')
})

it('[HEALTH-20] finishes the early checks without repeating any, although reads keep failing', async () => {
  const { store, advance, setClock, checked, startServer, remind } = setUp()
  startServer()
  await remind('handled', 10_000)
  await advance(100_000)
  await remind('pending', 25 * 24 * HOUR_MS)
  let reads = 0
  const listEntries = store.listEntries.bind(store)
  store.listEntries = (...query) =>
    ++reads % 100 === 0 ? Promise.reject(new OverloadedError('slow')) : listEntries(...query)

  setClock(-HOUR_MS / 2)
  await advance(300_000)

  expect(checked).toEqual(['handled', 'pending'])
})

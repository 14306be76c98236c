import { expect, it } from '@jest/globals'
import { BackgroundWork } from '#src/backend/matches/background-work.ts'
import { ReminderSweep } from '#src/backend/matches/reminders/reminder-sweep.ts'
import { addReminder } from '#src/backend/matches/reminders/reminders.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { memoryMatchStore } from '#support/memory-matches.ts'

it('[HEALTH-20] checks a pending reminder after the time is set back by less than the age of the saved cursor', async () => {
  const { runtime, advance, setClock } = manualRuntime()
  const store = memoryMatchStore()
  const checked: string[] = []
  let isSwitching = false
  new ReminderSweep({
    topic: { name: 'duel', queue: 'duel', kind: 'webhooks', priority: 'normal' },
    handle: async ({ matchId }) => void checked.push(matchId),
    isAssigned: () => !isSwitching,
    reportDiscard: () => {},
    background: new BackgroundWork(runtime, silentLogger, undefined),
    store,
    runtime,
  }).start()
  await advance(55_000)

  const reminder = { topic: 'duel', matchId: 'match', dueAtMs: runtime.wallNowMs() + 10_000 }
  await addReminder(store, reminder, runtime.deadline(1_000))
  isSwitching = true
  await advance(10_000)
  setClock(-60_000)
  await advance(10_000)
  isSwitching = false
  await advance(10_000)

  expect(checked).toEqual(['match'])
})

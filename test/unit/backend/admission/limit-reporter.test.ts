import { expect, it } from '@jest/globals'
import { createLimitReporter } from '#src/backend/admission/limit-reporter.ts'
import { recordingLogger } from '#support/recording-logger.ts'

function createReporter() {
  const clock = { nowMs: 0, monotonicNowMs: () => clock.nowMs }
  const counted: string[] = []
  const { log, lines } = recordingLogger()
  const report = createLimitReporter((limit) => counted.push(limit), log, clock)
  return { report, clock, counted, logged: () => lines.map((line): unknown => JSON.parse(line)) }
}

it('[LOAD-2391] counts every rejection, and logs each limit once a minute', () => {
  const { report, clock, counted, logged } = createReporter()
  for (; clock.nowMs <= 60_000; clock.nowMs += 1_000) report('store_queue', { at: clock.nowMs })
  report('newcomers', {})

  expect(counted).toHaveLength(62)
  expect(logged()).toMatchObject([
    { limit: 'store_queue', at: 0 },
    { limit: 'store_queue', at: 60_000 },
    { limit: 'newcomers' },
  ])
})

it('[LOAD-2391, ACC-666] warns about the limits that players share, and mentions TRUST_PROXY for an address', () => {
  const { report, logged } = createReporter()
  for (const limit of ['player_moves', 'state_updates', 'address_requests', 'request_queue'])
    report(limit, {})

  expect(logged()).toMatchObject([
    { level: 'info' },
    { level: 'info' },
    { level: 'warn', remedy: expect.stringContaining('TRUST_PROXY') },
    { level: 'warn', remedy: expect.stringContaining('limits.md#limit-names') },
  ])
})

it.each([
  ['transfer_window', true, 'warn', 'TRUST_PROXY'],
  ['transfer_window', false, 'info', 'limits.md'],
  ['player_moves', true, 'info', 'limits.md'],
])(
  '[LOAD-2391] blames the address only for the window that guests share (%s, guest: %s)',
  (limit, isGuest, level, remedy) => {
    const { report, logged } = createReporter()
    report(limit, { is_guest: isGuest })
    expect(logged()).toMatchObject([{ level, remedy: expect.stringContaining(remedy) }])
  },
)

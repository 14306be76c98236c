import { expect, it } from '@jest/globals'
import { Scores } from '#src/client/scores.ts'

const SERVER_MS = 1_700_000_000_000

/** Returns the scores of a device whose clock is decades behind, after its first exchange with a server. */
function synchronized(storedStamp = 0) {
  const clocks = { monotonicMs: 0, wallMs: 5 }
  const scores = new Scores(() => ({ ...clocks }))
  scores.set(1, { team: 'red' })
  expect(scores.message()?.write).toBe(0)
  expect(scores.settle({ write: 0, time: SERVER_MS, superseded_by: storedStamp, resend: true })).toBe(true)
  expect(scores.savedCount).toBe(0)
  const pass = (ms: number) => {
    clocks.monotonicMs += ms
    clocks.wallMs += ms
  }
  return { scores, clocks, pass }
}

it('[PLAYER-8] stamps a score with the server’s time, and keeps the stamp for a resend', () => {
  const { scores, pass } = synchronized()
  const message = { type: 'score', score: 1, write: SERVER_MS, metadata: { team: 'red' } }
  expect(scores.message()).toEqual(message)
  pass(3_000)
  expect(scores.message()).toEqual(message)
  scores.set(2)
  expect(scores.message()?.write).toBe(SERVER_MS + 3_000)
})

it('[PLAYER-8] stamps above the stored stamp and above its previous stamp', () => {
  const { scores } = synchronized(SERVER_MS + 60_000)
  expect(scores.message()?.write).toBe(SERVER_MS + 60_001)
  scores.set(2)
  expect(scores.message()?.write).toBe(SERVER_MS + 60_002)
})

it('[PLAYER-8] asks for the time again after the device has slept or its clock was changed', () => {
  const { scores, clocks } = synchronized()
  clocks.wallMs += 3_600_000
  expect(scores.message()?.write).toBe(0)
})

it('[PLAYER-12] does not resend a score that a deletion covers, and stamps the next score above the deletion', () => {
  const { scores } = synchronized()
  scores.message()
  expect(scores.settle({ write: SERVER_MS, time: SERVER_MS, superseded_by: SERVER_MS + 9_000 })).toBe(false)
  expect([scores.savedCount, scores.message()]).toEqual([1, undefined])
  scores.set(2)
  expect(scores.message()).toEqual({ type: 'score', score: 2, write: SERVER_MS + 9_001 })
})

it('[PLAYER-4] does not restamp the latest score because of a late response to an earlier message', () => {
  const { scores } = synchronized()
  const message = scores.message()
  expect(scores.settle({ write: 0, time: SERVER_MS + 50, superseded_by: SERVER_MS, resend: true })).toBe(
    false,
  )
  expect(scores.message()).toEqual(message)
})

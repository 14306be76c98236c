// The resend of a move or an update after a recovery, and what the client concludes from its failures.
import { mock } from 'node:test'
import { describe, expect, it } from '@jest/globals'
import type { GamemeshError } from '#src/client/errors.ts'
import { PendingWrite, type Recovery } from '#src/client/pending-write.ts'
import { type RequestOptions, Servers } from '#src/client/servers.ts'
import type { Reply } from './virtual-match.ts'
import { budgetWith, hang, pass, refuse, serve, useVirtualTime } from './virtual-time.ts'

const APPLIED: Reply = [200, {}]
const UNAVAILABLE: Reply = [503, { code: 'store_unavailable' }]

useVirtualTime()

/** Sends a write to eu. Its copies get these replies in turn, and any further ones get none. */
function startWrite(replies: (Reply | (() => Promise<Reply>))[], overrides: RequestOptions = {}) {
  const copies = serve(() => {
    const reply = replies.shift() ?? hang
    return typeof reply === 'function' ? reply() : reply
  })
  const servers = new Servers(['http://eu'], undefined)
  const write = new PendingWrite((options) => servers.request('POST', '/moves', { ...options, ...overrides }))
  const listeners = new Set<(recovery: Recovery) => void>()
  const onRecovery = (listener: (recovery: Recovery) => void) => {
    listeners.add(listener)
    return () => listeners.delete(listener)
  }

  const move = {
    outcome: 'pending',
    copies,
    listeners,
    recover(jitterMs = 0) {
      for (const listener of listeners) listener({ server: servers.add('http://eu'), jitterMs })
    },
  }
  write
    .run(onRecovery, () => 120_000)
    .then(
      () => (move.outcome = 'applied'),
      (error: GamemeshError) => (move.outcome = write.mayHaveBeenApplied(error) ? 'unknown' : error.code),
    )
  return move
}

describe('a write that is rejected on its second attempt', () => {
  it.each(['version_conflict', 'match_ended', 'forbidden'])(
    '[MATCH-283] with %s was not applied by the first one',
    async (code) => {
      const move = startWrite([UNAVAILABLE, [409, { code }]])
      await pass(100)
      expect(move.outcome).toBe(code)
    },
  )

  it.each<[string, Reply | typeof refuse]>([
    ["a proxy's 408", [408, {}]],
    ['no response', refuse],
  ])('[MATCH-283] may have been applied if the first one got %s', async (_title, first) => {
    const move = startWrite([first, [401, { code: 'unauthorized' }]])
    await pass(100)
    expect(move.outcome).toBe('unknown')
  })
})

describe('a resend', () => {
  it('[MATCH-281] waits for its jitter, and is not retried', async () => {
    const move = startWrite([hang, UNAVAILABLE])
    move.recover(1_000)
    await pass(4_000)
    expect([move.outcome, move.copies]).toEqual(['pending', ['eu/moves at 0', 'eu/moves at 1000']])
  })

  it('[MATCH-283] that is rejected for good ends the write, which stops listening', async () => {
    const move = startWrite([hang, [422, { code: 'illegal_move' }]])
    move.recover()
    await pass(100)
    expect([move.outcome, move.listeners.size]).toEqual(['illegal_move', 0])
  })

  it('[MATCH-281] is left to a round that was waiting for the same recovery, but not for a later one', async () => {
    const reconnected = Promise.withResolvers<boolean>()
    const waits = [reconnected.promise]
    const move = startWrite([hang, APPLIED], { waitForSocket: async () => waits.shift() ?? false })
    await pass(1_000)

    reconnected.resolve(true)
    move.recover()
    await pass(1_000)
    expect(move.copies).toEqual(['eu/moves at 1000'])

    move.recover()
    await pass(100)
    expect(move.outcome).toBe('applied')
  })

  it('[MATCH-281] honors a Retry-After, although another copy has failed without one since', async () => {
    const failLater = () => new Promise<Reply>((resolve) => setTimeout(resolve, 1_000, UNAVAILABLE))
    const move = startWrite([failLater, [429, { code: 'rate_limited' }, '4']], { budget: budgetWith(0) })
    move.recover()
    await pass(2_000)

    move.recover()
    await pass(2_500)
    expect(move.copies).toEqual(['eu/moves at 0', 'eu/moves at 100', 'eu/moves at 4100'])
  })

  it("waits for at most 30 s if the device's clock is set back after a Retry-After", async () => {
    mock.timers.setTime(3_600_000)
    const move = startWrite([[429, { code: 'rate_limited' }, '4'], APPLIED])
    await pass(100)

    mock.timers.setTime(0)
    move.recover()
    await pass(30_100)
    expect(move.outcome).toBe('applied')
  })
})

// Tests what a byte budget charges, and which window each call uses. `byte-budgets.test.ts` tests whole requests.
import { describe, expect, it } from '@jest/globals'
import { RateLimiter } from '#src/backend/admission/rate-limiter.ts'
import { assert } from '#src/base/errors.ts'
import type { BudgetOperation, ByteBudget } from '#src/base/byte-budget.ts'
import type { Caller } from '#src/platform/http/callers.ts'

const KIB = 1024
const BURST_KIB = 32 * 1024

const account = (userId: string) => ({ kind: 'player', userId, expiresAtMs: Infinity }) as const
const guest = (userId: string, guestNetwork = 'school') => ({ ...account(userId), guestNetwork })
const ANN = account('ann')
const GUS = guest('gus')

function defined(budget: ByteBudget | undefined): ByteBudget {
  assert(budget, 'a player has a budget')
  return budget
}

/** Starts a transfer whose call ends when the test says so. */
function startTransfer(budget: ByteBudget, expectedKib: number) {
  const result = Promise.withResolvers<number>()
  const aborts: (() => void)[] = []
  const deadline = {
    expired: false,
    queuedMs: 0,
    onAbort(listener: () => void) {
      aborts.push(listener)
      return () => {}
    },
  }
  const outcome = budget
    .transfer(
      { call: () => result.promise, expectedBytes: () => expectedKib * KIB, actualBytes: (kib) => kib * KIB },
      deadline,
    )
    .catch((error: unknown) => error)

  return {
    finish(actualKib = expectedKib) {
      result.resolve(actualKib)
      return outcome
    },
    fail() {
      result.reject(new Error('the call failed'))
      return outcome
    },
    expire() {
      deadline.expired = true
      for (const abort of aborts) abort()
    },
    outcome,
  }
}

function createLimiter() {
  const clock = { nowMs: 0, monotonicNowMs: () => clock.nowMs }
  const limiter = new RateLimiter(clock)
  const open = (caller: Caller, options = {}) => defined(limiter.openBudget(caller, options))
  const spend = (caller: Caller, kib: number) => open(caller).payForResponse(kib * KIB)

  /** Spends one KiB at a time, and returns how many the caller had left. The last operation overdraws the budget. */
  function drain(caller: Caller, operation: BudgetOperation = 'read'): number {
    for (let kib = 0; kib < 1_000; kib++) {
      try {
        open(caller).admit(operation).payForResponse(KIB)
      } catch {
        return Math.max(0, kib - 1)
      }
    }
    return Infinity
  }
  return { limiter, clock, open, spend, drain }
}

describe('the rates', () => {
  it('[LOAD-1911, LOAD-2390] give a player 32 MiB at once, and then 1 MiB per second', () => {
    const { open, spend, drain, clock } = createLimiter()
    spend(ANN, BURST_KIB - 10)
    expect(drain(ANN)).toBe(10)
    expect(() => open(ANN).admit('read')).toThrow(expect.objectContaining({ limit: 'player_bytes' }))

    clock.nowMs = 125
    expect(drain(ANN)).toBe(127)
  })

  it('[LOAD-1915, LOAD-2390] give the guests at one address 32 MiB at once, and then 3 MiB per second', () => {
    const { open, spend, drain, clock } = createLimiter()
    spend(guest('grace'), BURST_KIB + 30)
    expect(() => open(GUS).admit('read')).toThrow(expect.objectContaining({ limit: 'address_bytes' }))
    expect(drain(guest('gus', 'home'))).toBe(Infinity)

    clock.nowMs = 100
    expect(drain(GUS)).toBe(277)
  })

  it("[LOAD-1915] keep an address's spectators apart from its players, and accounts apart from each other", () => {
    const { open } = createLimiter()
    const spectate = (caller: Caller) => open(caller, { isSpectating: true })
    for (const caller of [guest('grace'), account('bob')])
      spectate(caller).payForResponse((BURST_KIB + 1) * KIB)

    expect(() => spectate(GUS).admit('read')).toThrow('at this address')
    expect(() => [open(GUS).admit('read'), spectate(ANN).admit('read')]).not.toThrow()
  })

  it.each<Caller>([{ kind: 'anonymous' }, { kind: 'game-server', name: 'arena' }])(
    'do not apply to a caller of the kind $kind',
    (caller) => {
      const { limiter } = createLimiter()
      expect([limiter.openBudget(caller), limiter.openFreeBudget(caller)]).toEqual([undefined, undefined])
    },
  )
})

describe('the reserve', () => {
  it.each(['move', 'change'] as const)(
    '[LOAD-1916] gives an account 96 KiB at once for a %s, and then 32 KiB per second',
    (operation) => {
      const { spend, drain, clock } = createLimiter()
      spend(ANN, 2 * BURST_KIB)
      expect([drain(ANN, 'read'), drain(ANN, operation)]).toEqual([0, 96])

      clock.nowMs = 1_000
      expect(drain(ANN, operation)).toBe(31)
    },
  )

  it('[LOAD-1916] of a guest starts full with their first socket, and ends with their last one', () => {
    const { limiter, spend, drain, clock } = createLimiter()
    spend(guest('grace'), 2 * BURST_KIB)
    expect(drain(GUS, 'move')).toBe(0)

    limiter.addSocket(GUS, Infinity)
    expect(drain(GUS, 'move')).toBe(96)
    clock.nowMs = 1_000
    limiter.addSocket(GUS, Infinity)
    limiter.removeSocket(GUS)
    limiter.removeSocket(account('gus'))
    expect(drain(GUS, 'move')).toBe(31)

    limiter.removeSocket(GUS)
    clock.nowMs = 2_000
    expect(drain(GUS, 'move')).toBe(0)
  })
})

describe('a request', () => {
  /** Returns how many KiB Ann's request has cost when `run` returns. */
  async function costOf(run: (budget: ByteBudget) => unknown): Promise<number> {
    const { open, spend, drain } = createLimiter()
    spend(ANN, BURST_KIB - 100)
    await run(open(ANN))
    return 100 - drain(ANN)
  }

  it('pays the expected size of a call in advance, in whole KiB', async () => {
    expect(await costOf((budget) => [9.1, 9.1].map((kib) => startTransfer(budget, kib)))).toBe(20)
  })

  it.each([
    [2.1, 6],
    [30, 60],
  ])('pays for two calls that turn out to have %d KiB each with %i KiB', async (actualKib, cost) => {
    const read = (budget: ByteBudget) => startTransfer(budget, 10).finish(actualKib)
    expect(await costOf((budget) => Promise.all([read(budget), read(budget)]))).toBe(cost)
  })

  it.each([
    [4, 10],
    [25.9, 25],
  ])('with a call of 10 KiB and a response of %d KiB pays %i KiB', async (responseKib, cost) => {
    const run = async (budget: ByteBudget) => {
      await startTransfer(budget, 10).finish()
      budget.payForResponse(responseKib * KIB)
    }
    expect(await costOf(run)).toBe(cost)
  })

  it('pays nothing for a call that fails', async () => {
    expect(await costOf((budget) => startTransfer(budget, 10).fail())).toBe(0)
  })

  it('pays for a call that times out, because the store still sends its rows', async () => {
    const run = (budget: ByteBudget) => {
      const transfer = startTransfer(budget, 10)
      transfer.expire()
      return transfer.fail()
    }
    expect(await costOf(run)).toBe(10)
  })

  it('pays nothing for a call that times out before it starts', async () => {
    const run = async (budget: ByteBudget) => {
      const admitted = budget.admit('read')
      const [ahead, waiting] = [startTransfer(admitted, 1_024), startTransfer(admitted, 10)]
      waiting.expire()
      await waiting.outcome
      await ahead.finish(0)
    }
    expect(await costOf(run)).toBe(0)
  })

  it('can finish an operation that has overdrawn the budget, but cannot start another', async () => {
    const budget = createLimiter().open(ANN)
    const admitted = budget.admit('read')
    await startTransfer(admitted, BURST_KIB + 1).finish()

    expect(await startTransfer(admitted.admit('read'), 1).finish()).toBe(1)
    expect(await startTransfer(budget, 1).finish()).toMatchObject({ limit: 'player_bytes' })
  })
})

describe('a first view', () => {
  it('[LOAD-1914] is free three times at once, and then once every 5 s', () => {
    const { limiter, spend, clock } = createLimiter()
    spend(ANN, 2 * BURST_KIB)
    const connect = () => limiter.chargeFirstView(ANN, KIB)
    for (let count = 0; count < 3; count++) connect()

    clock.nowMs = 4_999
    expect(connect).toThrow('1 MiB')
    clock.nowMs = 5_000
    connect()
    expect(connect).toThrow('1 MiB')
  })

  it('[LOAD-1914] costs its size after that', () => {
    const { limiter, spend, drain } = createLimiter()
    spend(ANN, BURST_KIB - 100)
    for (let count = 0; count < 5; count++) limiter.chargeFirstView(ANN, 10 * KIB)
    expect(drain(ANN)).toBe(80)
  })

  it('needs no budget on a server without matches', () => {
    const { limiter, spend } = createLimiter()
    spend(ANN, 2 * BURST_KIB)
    for (let count = 0; count < 4; count++) expect(() => limiter.chargeFirstView(ANN, 0)).not.toThrow()
  })
})

describe('the windows', () => {
  /** Ann has an account, and so a reserve. Gus is a guest without a socket, and has none. */
  const WINDOWS: [name: string, kib: number, waitMs: number, open: (limiter: RateLimiter) => ByteBudget][] = [
    ['reads', 1_024, 2_500, (limiter) => defined(limiter.openBudget(ANN))],
    ['free reads', 2_048, 2_500, (limiter) => defined(limiter.openFreeBudget(ANN))],
    ['changes from the reserve', 2_048, 2_500, (limiter) => defined(limiter.openBudget(ANN)).admit('change')],
    ['other changes', 256, 500, (limiter) => defined(limiter.openBudget(GUS)).admit('change')],
    ['moves from the reserve', 2_048, Infinity, (limiter) => defined(limiter.openBudget(ANN)).admit('move')],
    ['other moves', 256, Infinity, (limiter) => defined(limiter.openBudget(GUS)).admit('move')],
  ]

  it.each(WINDOWS)('[LOAD-1917] let %s have %i KiB in flight', (_name, kib, _waitMs, open) => {
    const budget = open(createLimiter().limiter)
    startTransfer(budget, kib - 1)
    expect(budget.mustWait()).toBe(false)
    startTransfer(budget, 1)
    expect(budget.mustWait()).toBe(true)
  })

  it.each(WINDOWS)('[LOAD-1917] let %s wait behind %i KiB for %d ms', async (_name, kib, waitMs, open) => {
    const { limiter, clock } = createLimiter()
    const budget = open(limiter)
    const [ahead, first] = [startTransfer(budget, kib), startTransfer(budget, 1)]
    clock.nowMs = 1
    const second = startTransfer(budget, 1)

    clock.nowMs += Math.min(waitMs, 60_000)
    await ahead.finish()
    expect(await first.finish()).toEqual(
      waitMs === Infinity ? 1 : expect.objectContaining({ limit: 'transfer_window' }),
    )
    expect(await second.finish()).toBe(1)
  })

  it.each([ANN, GUS])('keep the reads, changes and moves of $userId apart', (caller) => {
    const { limiter, open } = createLimiter()
    const operations = ['read', 'change', 'move'] as const
    const budgets = operations.map((operation) => open(caller).admit(operation))

    for (const budget of [...budgets, defined(limiter.openFreeBudget(caller))]) {
      expect(budget.mustWait()).toBe(false)
      startTransfer(budget, 2_048)
    }
  })

  it.each(['openBudget', 'openFreeBudget'] as const)(
    '[LOAD-1917] of %s are shared by the guests at one address, and by no account',
    (method) => {
      const { limiter } = createLimiter()
      for (const caller of [GUS, ANN]) startTransfer(defined(limiter[method](caller)), 2_048)

      const others = [guest('grace'), guest('grace', 'home'), account('bob'), account('school')]
      expect(others.map((caller) => limiter[method](caller)?.mustWait())).toEqual([true, false, false, false])
    },
  )
})

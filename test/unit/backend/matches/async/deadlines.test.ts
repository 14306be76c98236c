import { describe, expect, it, jest } from '@jest/globals'
import type { RulesMatch } from '#src/backend/matches/match.ts'
import { OutcomeUnknownError } from '#src/backend/storage/errors.ts'
import { directRules } from '#support/direct-rules.ts'
import { player } from '#support/backend/match-cluster.ts'
import {
  asyncCluster,
  DAY_MS,
  forMatches,
  HOUR_MS,
  MINUTE_MS,
  SWEPT_MS,
  TURN_MS,
  turnRules,
  unavailable,
} from './fixture.ts'

const TIMED_OUT = { status: 'ended', resultJson: '"timeout"' }
const RUNNING = { status: 'running' }

/** Nobody has the match open, and the reminder for its first turn has been handled. */
async function sleepingMatch(...args: Parameters<typeof asyncCluster>) {
  const cluster = await asyncCluster(...args)
  const match = await cluster.lobby('ann', 'bob')
  await cluster.advance(10_000 + SWEPT_MS)
  return { ...cluster, match }
}

describe('a deadline in an asynchronous match', () => {
  it.each([1_000, HOUR_MS, 7 * DAY_MS])(
    '[RULES-952] fires after %i ms with nobody connected',
    async (delayMs) => {
      const { match, skip, advance, events } = await sleepingMatch()
      await match.move('ann', { delayMs })
      for (const ms of [delayMs / 2, delayMs / 2 - Math.min(delayMs / 2, SWEPT_MS)]) await skip(ms)
      await advance(Math.min(delayMs / 2, SWEPT_MS) - 1)
      expect(await match.row()).toMatchObject(RUNNING)

      await advance(25_000)
      expect(await match.row()).toMatchObject(TIMED_OUT)
      expect(events('match.ended')).toMatchObject([{ data: { result: 'timeout' } }])
    },
  )

  it('[RULES-952] fires on another server after the server that sweeps has stopped', async () => {
    const { match, main, faults, skipAndSweep, advance } = await sleepingMatch()
    faults.isMainAlive = false
    await main.stop()
    await advance(SWEPT_MS)

    await skipAndSweep(TURN_MS)
    expect(await match.row()).toMatchObject(TIMED_OUT)
  })

  it('[RULES-952] rejects a late move before the sweep has come', async () => {
    const { match, advance } = await sleepingMatch()
    await match.move('ann', { delayMs: 1_000 })
    await advance(2_000)

    await expect(match.move('bob')).rejects.toMatchObject({ code: 'match_ended' })
    expect(await match.row()).toMatchObject(TIMED_OUT)
  })

  it('is not written unless its reminder has been stored', async () => {
    const { match, faults } = await sleepingMatch({ webhook: undefined })
    faults.store.putEntry = unavailable

    await expect(match.move('ann', { delayMs: HOUR_MS })).rejects.toThrow('the store is down')
    expect(await match.row()).toMatchObject({ summaryJson: '0' })
  })

  it('is not written if its reminder was stored after it was due', async () => {
    const { match, faults, memory, freeze, advance } = await sleepingMatch({ webhook: undefined })
    const stored = Promise.withResolvers<void>()
    faults.store.putEntry = (...args) => stored.promise.then(() => memory.putEntry(...args))

    const move = match.move('ann', { delayMs: 1_000 }).catch(() => {})
    await freeze(MINUTE_MS)
    stored.resolve()
    await advance(0)
    await move
    expect(await match.row()).toMatchObject({ summaryJson: '0' })
  })

  it('stays as it was if the server crashes between the reminder and the write', async () => {
    const { match, beforeNextMatchWrite, skipAndSweep, events } = await sleepingMatch()
    beforeNextMatchWrite(unavailable)
    await expect(match.move('ann', { delayMs: HOUR_MS })).rejects.toThrow('the store is down')

    await skipAndSweep(HOUR_MS)
    expect(await match.row()).toMatchObject(RUNNING)
    expect(events('match.turn')).toHaveLength(1)
    await skipAndSweep(TURN_MS)
    expect(await match.row()).toMatchObject(TIMED_OUT)
  })

  /** The next write to a match times out, and reaches the store when the returned function is called. */
  function delayNextWrite({ faults, memory }: Awaited<ReturnType<typeof asyncCluster>>) {
    let land: (() => Promise<boolean>) | undefined
    faults.store.compareAndSet = async (...args) => {
      if (land || args[0] !== 'matches') return memory.compareAndSet(...args)
      land = () => memory.compareAndSet(...args)
      throw new OutcomeUnknownError('the write timed out')
    }
    return () => land?.()
  }

  it.each([
    ['deadline', { webhook: undefined }, { delayMs: 1_000 }],
    ['notification', {}, {}],
  ])('a delayed write cannot land after the reminder for its %s', async (_name, queue, plan) => {
    const cluster = await sleepingMatch(queue)
    const land = delayNextWrite(cluster)
    await expect(cluster.match.move('ann', plan)).rejects.toThrow(OutcomeUnknownError)

    await cluster.advance(10_000 + SWEPT_MS)
    expect(await land()).toBe(false)
  })

  it('a delayed write cannot create a match after its reminder', async () => {
    const cluster = await asyncCluster()
    const land = delayNextWrite(cluster)
    await cluster.put('ann')
    await cluster.put('bob')
    await cluster.advance(300)
    // Without a poll of the tickets, only the reminder can void the match.
    cluster.regional.followedTickets?.stop()
    cluster.faults.store.read = (...args) =>
      args[0] === 'tickets' ? unavailable() : cluster.memory.read(...args)

    await cluster.advance(10_000 + SWEPT_MS)
    expect(await land()).toBe(false)
  })

  it('[RULES-954] costs no statement while the match sleeps', async () => {
    const { lobby, advance, skip, skipAndSweep, recordStatements } = await asyncCluster()
    for (let count = 0; count < 20; count++) await lobby(`host-${count}`, `guest-${count}`)
    await advance(10_000 + SWEPT_MS)

    const statements = recordStatements()
    await advance(MINUTE_MS)
    await skip(DAY_MS)
    await skipAndSweep(DAY_MS)
    expect(forMatches(statements)).toEqual([])
  })

  it('[RULES-954] costs a move at most 10 statements, including its notification and later reminders', async () => {
    const { match, skipAndSweep, advance, events, recordStatements } = await sleepingMatch()
    const statements = recordStatements()
    // Each move outlasts its predecessor's reminder, which is the most expensive case.
    for (const userId of ['ann', 'bob', 'ann', 'bob']) {
      statements.length = 0
      await match.move(userId, { delayMs: HOUR_MS })
      await advance(10_000 + SWEPT_MS)
      await skipAndSweep(50 * MINUTE_MS)
      expect(forMatches(statements).length).toBeLessThanOrEqual(9)
    }
    expect(events('match.turn')).toHaveLength(5)
  })

  it('[RULES-954] keeps one chain of reminders, however often it is moved', async () => {
    const { match, skipAndSweep, advance, recordStatements } = await sleepingMatch({ webhook: undefined })
    for (const hours of [5, 4, 3, 2, 1]) {
      await match.move('ann', { delayMs: hours * HOUR_MS })
      await advance(1_000)
    }
    const statements = recordStatements()
    const reminderCount = () => statements.filter((one) => one === 'putEntry match_reminders').length

    await match.move('ann', { delayMs: DAY_MS })
    expect(reminderCount()).toBe(0)
    for (let hour = 0; hour < 6; hour++) await skipAndSweep(HOUR_MS)
    expect(reminderCount()).toBe(1)
    await skipAndSweep(DAY_MS)
    expect(await match.row()).toMatchObject(TIMED_OUT)
  })

  it('[RULES-955] is retried at least every hour if the rules fail, and gives the turn back once they are fixed', async () => {
    const bugs = { hasBrokenTimer: true }
    const { match, skipAndSweep, errors } = await sleepingMatch({ rules: directRules(turnRules(bugs)) })
    await match.move('ann', { delayMs: 3 * HOUR_MS })
    await skipAndSweep(3 * HOUR_MS)

    for (let hour = 0; hour < 5; hour++) {
      const failures = errors.length
      await skipAndSweep(HOUR_MS)
      expect(errors.length).toBeGreaterThan(failures)
    }

    bugs.hasBrokenTimer = false
    await skipAndSweep(HOUR_MS)
    await skipAndSweep(3 * HOUR_MS - 5 * MINUTE_MS)
    expect(await match.row()).toMatchObject(RUNNING)
    await skipAndSweep(5 * MINUTE_MS)
    expect(await match.row()).toMatchObject(TIMED_OUT)
  })

  it('[RULES-955] fires after a restarted turn that ends more than 30 days after the last move', async () => {
    const bugs = { hasBrokenTimer: true }
    const { match, skipAndSweep } = await sleepingMatch({ rules: directRules(turnRules(bugs)) })
    await match.move('ann', { delayMs: 21 * DAY_MS })
    await skipAndSweep(21 * DAY_MS)

    bugs.hasBrokenTimer = false
    await skipAndSweep(HOUR_MS)
    await skipAndSweep(21 * DAY_MS)
    expect(await match.row()).toMatchObject({ endReason: 'finished' })
  })

  it('[RULES-955] does not keep the match from expiring if it always fails', async () => {
    const rules = directRules(turnRules({ hasBrokenTimer: true }))
    const { match, skipAndSweep } = await sleepingMatch({ rules })
    await skipAndSweep(29 * DAY_MS)
    expect(await match.row()).toMatchObject(RUNNING)
    await skipAndSweep(DAY_MS)
    expect(await match.row()).toMatchObject({ endReason: 'expired' })
  })
})

describe('the lifetime of an asynchronous match', () => {
  it('[MATCH-956] ends 30 days after a player’s last event, which a timer does not postpone', async () => {
    const { match, skip, skipAndSweep, events } = await sleepingMatch()
    await skip(2 * DAY_MS)
    await match.move('ann', { delayMs: 20 * DAY_MS, warningMs: 20 * DAY_MS })
    await skipAndSweep(20 * DAY_MS)
    await skipAndSweep(10 * DAY_MS - HOUR_MS)
    expect(await match.row()).toMatchObject(RUNNING)

    await skipAndSweep(HOUR_MS)
    expect(events('match.ended')).toMatchObject([{ data: { end_reason: 'expired', result: null } }])
  })

  it('[MATCH-956] ends a year after its start at the latest', async () => {
    const { match, faults, skip } = await sleepingMatch()
    const { startedAtMs } = (await match.row()) as RulesMatch
    // Sweeping a year of empty hours would only slow the test down.
    faults.store.listEntries = unavailable

    for (let month = 0; month < 13; month++) {
      await match.move('ann', { delayMs: null })
      await skip(28 * DAY_MS)
    }
    await match.move('ann', { delayMs: null })
    await skip(DAY_MS)
    expect(await match.get(player('ann'))).toMatchObject({
      endReason: 'expired',
      endedAtMs: startedAtMs + 365 * DAY_MS,
    })
  })

  it('[MATCH-957] is outlived by its log, its reminders and its players’ tickets', async () => {
    const { lobby, play, playAlone, faults, memory, advance } = await asyncCluster()
    const days: Record<string, Set<number | undefined>> = {}
    const record = (kind: string, ttlMs: number | undefined) =>
      (days[kind] ??= new Set()).add(ttlMs && Math.round(ttlMs / DAY_MS))
    faults.store.compareAndSet = (table, key, expected, row, deadline) => {
      record(table === 'tickets' || key === 'downtime' ? key : table, row.ttlMs)
      return memory.compareAndSet(table, key, expected, row, deadline)
    }
    faults.store.putEntry = (table, partition, entry, deadline) => {
      record(table, entry.ttlMs)
      return memory.putEntry(table, partition, entry, deadline)
    }

    await playAlone('bob')
    const match = await lobby('ann', 'bob')
    for (let count = 0; count < 6; count++)
      await match.move(count % 2 ? 'ann' : 'bob').then(() => advance(100))
    await match.move('ann', { result: 'won' })
    await advance(MINUTE_MS + SWEPT_MS)
    expect(days).toEqual({
      ann: new Set([460]),
      bob: new Set([460]),
      matches: new Set([60]),
      match_values: new Set([60]),
      // A notification's reminder is rewritten with a short TTL once it has been handled.
      match_reminders: new Set([0, 60, 63]),
      match_log: new Set([460]),
      match_cursors: new Set([460]),
      downtime: new Set([460]),
    })

    await play('ann', 'cid')
    expect([days['ann'], days['cid']]).toEqual([new Set([460]), new Set([undefined])])
  })

  it.each([
    [-1_000, 1_460],
    [20, 460],
  ])(
    '[MATCH-3440] after the clock jumps by %i days, keeps a new log chunk for %i days',
    async (jumpDays, keptDays) => {
      const { match, faults, setClock, advance } = await sleepingMatch()
      const put = jest.spyOn(faults.store, 'putEntry')
      setClock(jumpDays * DAY_MS)
      await advance(MINUTE_MS)
      for (let count = 0; count < 6; count++)
        await match.move(count % 2 ? 'ann' : 'bob').then(() => advance(100))

      const chunks = put.mock.calls.filter(([table]) => table === 'match_log')
      expect(chunks.map(([, , { ttlMs = 0 }]) => Math.round(ttlMs / DAY_MS))).toEqual([keptDays])
    },
  )

  it('[MATCH-957] does not block a player whose ticket has outlived it', async () => {
    const { match, put, get, faults, memory, skip, listIds } = await sleepingMatch()
    await match.move('ann', { result: 'won' })
    await skip(2 * DAY_MS)
    const hide = (...levels: string[]) => {
      faults.store.read = async (...args) =>
        args[1] === match.matchId && levels.includes(args[2]) ? undefined : memory.read(...args)
    }

    hide('local')
    await put('bob')
    expect(await listIds('bob')).toEqual([match.matchId])

    hide('local', 'serial')
    await skip(MINUTE_MS)
    expect(await listIds('ann')).toEqual([])
    expect(await get('ann')).toMatchObject({ status: 'timed_out' })
    expect(await put('ann')).toMatchObject({ status: 'waiting', ticket: { number: 2 } })
  })
})

describe('the cluster’s downtime', () => {
  it('[MATCH-958] postpones a deadline, once', async () => {
    const { match, freeze, advance, skipAndSweep } = await sleepingMatch()
    await match.move('ann', { delayMs: HOUR_MS })
    await freeze(DAY_MS)
    await advance(SWEPT_MS)
    expect(await match.row()).toMatchObject(RUNNING)

    await skipAndSweep(HOUR_MS - MINUTE_MS)
    expect(await match.row()).toMatchObject(RUNNING)
    await skipAndSweep(2 * MINUTE_MS)
    expect(await match.row()).toMatchObject(TIMED_OUT)
  })

  it('[BAD-1] is restored by a running server if its row is damaged', async () => {
    const { match, memory, context, freeze, advance } = await sleepingMatch()
    await freeze(DAY_MS)
    await advance(SWEPT_MS)
    await match.move('ann', { delayMs: HOUR_MS })

    const { deadline } = context()
    const { version = 0 } = (await memory.read('match_values', 'downtime', 'serial', deadline)) ?? {}
    await memory.compareAndSet(
      'match_values',
      'downtime',
      version,
      { version: version + 1, data: '{' },
      deadline,
    )
    await advance(2 * MINUTE_MS)
    await freeze(2 * HOUR_MS)
    await advance(SWEPT_MS)
    expect(await match.move('bob')).toMatchObject(RUNNING)
  })

  it('[MATCH-958] postpones the expiry, and does not affect a match that starts later', async () => {
    const { match, lobby, freeze, advance, skipAndSweep, history } = await sleepingMatch()
    await match.move('ann', { delayMs: null })
    await freeze(31 * DAY_MS)
    await advance(SWEPT_MS)
    expect(await history('ann')).toMatchObject([RUNNING])

    const later = await lobby('cid', 'dan')
    await skipAndSweep(TURN_MS)
    expect([await match.row(), await later.row()]).toMatchObject([RUNNING, TIMED_OUT])
  })

  it('[MATCH-958] omits a gap of less than five minutes, which would pause a live match', async () => {
    const { match, freeze, advance } = await sleepingMatch()
    await match.move('ann', { delayMs: 3 * MINUTE_MS })
    await freeze(3 * MINUTE_MS)
    await advance(SWEPT_MS)
    expect(await match.row()).toMatchObject(TIMED_OUT)
  })

  it('[MATCH-958] is added before any event, so a request cannot fire a timer or expire the match', async () => {
    const { match, faults, memory, freeze, advance } = await sleepingMatch()
    await match.move('ann', { delayMs: HOUR_MS })
    await freeze(31 * DAY_MS)
    faults.store.read = (...args) => (args[0] === 'match_values' ? unavailable() : memory.read(...args))
    await advance(SWEPT_MS)

    expect(await match.get(player('bob'))).toMatchObject(RUNNING)
    Object.assign(faults.store, memory)
    await advance(1_000)
    await match.get(player('bob'))
    await advance(0)
    expect(await match.move('bob')).toMatchObject({ ...RUNNING, summaryJson: '2' })
  })

  it('[MATCH-958] makes a move wait while it is unknown', async () => {
    const { match, faults, memory, freeze } = await sleepingMatch()
    await freeze(HOUR_MS)
    faults.store.read = (...args) => (args[0] === 'match_values' ? unavailable() : memory.read(...args))
    await expect(match.move('ann')).rejects.toMatchObject({ code: 'rate_limited' })
  })

  it.each([
    ['ahead', [HOUR_MS]],
    ['back', [-HOUR_MS]],
    ['ahead and is corrected', [HOUR_MS, -HOUR_MS]],
  ])('[MATCH-958] takes no turn and loses no deadline if the clock jumps %s', async (_name, jumps) => {
    const { match, lobby, setClock, advance, skipAndSweep } = await sleepingMatch()
    const unattended = await lobby('cid', 'dan')
    await match.move('ann', { delayMs: 10 * MINUTE_MS })
    await unattended.move('cid', { delayMs: 10 * MINUTE_MS })
    for (const byMs of jumps) {
      setClock(byMs)
      await advance(MINUTE_MS + SWEPT_MS)
    }
    expect(await match.get(player('bob'))).toMatchObject(RUNNING)

    await skipAndSweep(11 * MINUTE_MS)
    expect(await match.get(player('bob'))).toMatchObject(TIMED_OUT)
    expect(await unattended.row()).toMatchObject(TIMED_OUT)
  })

  it('[MATCH-958] costs about one write per minute', async () => {
    const { advance, recordStatements } = await asyncCluster()
    const statements = recordStatements()
    await advance(4 * MINUTE_MS)

    const { length } = statements.filter((one) => one === 'compareAndSet match_values')
    expect(length).toBeGreaterThanOrEqual(3)
    expect(length).toBeLessThanOrEqual(8)
  })
})

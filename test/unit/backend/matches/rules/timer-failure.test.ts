import { describe, expect, it, jest } from '@jest/globals'
import type { Rules } from '#src/backend/index.ts'
import { voidMissingMatch } from '#src/backend/matches/life-cycle.ts'
import type { RulesMatch } from '#src/backend/matches/match.ts'
import { FailureLog } from '#src/backend/matches/rules/failure-log.ts'
import { RulesEngine } from '#src/backend/matches/rules/rules-engine.ts'
import { readRow } from '#src/backend/matches/versioned-rows.ts'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import * as clockRules from '#support/clock-rules.ts'
import { directRules } from '#support/direct-rules.ts'
import { createCluster } from '#support/backend/match-cluster.ts'

const MINUTE_MS = 60_000
const { CLOCK_MS } = clockRules
const RUNNING = { status: 'running' }
const BOB_LOST = { endReason: 'finished', resultJson: '{"loser":"bob"}' }

interface Reading {
  readonly now_ms: number
  readonly resumes_in_ms: number
}

/** Ann has just moved, so Bob's full clock is running. The rules throw for the events that `bug.failsOn` selects. */
async function startMatch(queue: Partial<Queue> = {}) {
  const cpu = { neededMs: 0, share: 1 }
  const bug = { failsOn: (_type: string, _nowMs: number) => false }
  const rules: Rules<clockRules.State> = {
    reduce(state, event, context) {
      if (bug.failsOn(event.type, context.nowMs)) throw new Error('a bug')
      return clockRules.reduce(state, event, context)
    },
    view: clockRules.view,
  }

  const cluster = createCluster({ rules: directRules(rules, cpu), ...queue })
  const match = await cluster.play('ann', 'bob')
  const [ann, bob] = [cluster.connectToMain('ann'), cluster.connect('bob')]
  // The match clock stands still just after the servers have started.
  await cluster.advance(6_000)
  await match.move('ann', 1)
  // A move that arrives just after a timer is due waits for the timer.
  const move = async (userId: string) => (await Promise.all([match.move(userId, 1), cluster.advance(500)]))[0]

  return {
    ...cluster,
    ann,
    bob,
    cpu,
    bug,
    match,
    move,
    /** Reads the store itself, which fires no timer. */
    row: async () =>
      (await readRow(
        cluster.memory,
        'matches',
        match.matchId,
        'serial',
        cluster.context().deadline,
      )) as RulesMatch,
    deploy: () => void (bug.failsOn = () => true),
    rollBack: () => void (bug.failsOn = () => false),
    bobsTimeAfterMove: async () => JSON.parse((await move('bob')).stateJson).leftMs.bob,
  }
}

describe('a match whose rules fail', () => {
  it('[UPG-120] continues with the time that the players had after a rollback within 15 minutes', async () => {
    const { move, advance, deploy, rollBack, bobsTimeAfterMove } = await startMatch({
      maxDurationMs: 2 * MINUTE_MS,
    })
    deploy()
    await advance(15 * MINUTE_MS - 1_500)
    await expect(move('bob')).rejects.toMatchObject({ code: 'rules_failed' })

    rollBack()
    expect(await bobsTimeAfterMove()).toBe(CLOCK_MS)
    await advance(CLOCK_MS / 2)
    expect(await move('ann')).toMatchObject(RUNNING)
  })

  it('[UPG-120] resumes by itself, and its timer then fires at the new deadline', async () => {
    const { advance, deploy, rollBack, row, regional, runtime } = await startMatch()
    deploy()
    await advance(CLOCK_MS + 15 * MINUTE_MS - 1_000)
    rollBack()
    await advance(((await row()).timerFailure?.retryAtMs ?? 0) + 1_000 - runtime.wallNowMs())

    const deadlineAtMs = regional.matches.viewer.clock.deadlineAtMs(await row()) ?? 0
    expect(deadlineAtMs - runtime.wallNowMs()).toBeGreaterThan(CLOCK_MS)
    await advance(deadlineAtMs - runtime.wallNowMs())
    expect(await row()).toMatchObject(RUNNING)
    await advance(1_000)
    expect(await row()).toMatchObject(BOB_LOST)
  })

  it('[UPG-121] stops the players’ countdowns, at the cost of at most 27 writes', async () => {
    const { advance, deploy, row, bob } = await startMatch()
    const { version, stateJson } = await row()
    const sentBefore = bob.messages.length
    deploy()
    await advance(15 * MINUTE_MS)

    const readings = bob.messages.slice(sentBefore).map((message) => (message as { match: Reading }).match)
    const pausedMs = readings.reduce((sum, reading) => sum + reading.resumes_in_ms, 0)
    expect(new Set(readings.map(({ now_ms }) => now_ms))).toEqual(
      new Set([JSON.parse(stateJson).turnStartedAtMs]),
    )
    expect(pausedMs).toBeGreaterThan(15 * MINUTE_MS - CLOCK_MS)
    expect((await row()).version - version).toBeLessThanOrEqual(27)
  })

  it('[MATCH-226] ends after 15 minutes, even if its members disconnect during the pause', async () => {
    const { advance, deploy, row, ann, bob } = await startMatch()
    deploy()
    await advance(MINUTE_MS)
    for (const socket of [ann, bob]) socket.close()
    await advance(14 * MINUTE_MS)
    expect(await row()).toMatchObject(RUNNING)
    await advance(2 * MINUTE_MS)
    expect(await row()).toMatchObject({ endReason: 'rules_failed' })
  })

  it('[MATCH-3421] is freed after its end by a server that its player has left, and that gets no row', async () => {
    const { advance, deploy, match, main, regional, context, faults, ann, bob } = await startMatch()
    deploy()
    await advance(MINUTE_MS)
    for (const socket of [ann, bob]) socket.close()
    await advance(MINUTE_MS)
    const isInMemory = () => regional.matches.localMatches.isKnownMember(match.matchId, 'bob')
    expect(isInMemory()).toBe(true)

    // A large row is not sent either.
    faults.dropsEvents = true
    await main.appDeps.matches.end(match.matchId, { kind: 'operator' }, 'null', context())
    await advance(15_000)
    expect(isInMemory()).toBe(false)
  })

  it('[MATCH-226] ends after 15 minutes if the timer fails only when it is late', async () => {
    const { advance, bug, row } = await startMatch()
    const { timerAtMs = 0 } = await row()
    bug.failsOn = (_type, nowMs) => nowMs > timerAtMs
    await advance(CLOCK_MS + 16 * MINUTE_MS + 5_000)
    expect(await row()).toMatchObject({ endReason: 'rules_failed' })
  })

  it('[UPG-122] gives no time to a player whose moves fail', async () => {
    const { move, advance, bug, row } = await startMatch()
    bug.failsOn = (type) => type === 'move'
    await expect(move('bob')).rejects.toMatchObject({ code: 'rules_failed' })
    await advance(CLOCK_MS + 1_000)
    expect(await row()).toMatchObject(BOB_LOST)
  })

  it('[UPG-122] lasts at most an hour longer if its players keep resuming it', async () => {
    const { move, advance, bug, row } = await startMatch({ maxDurationMs: MINUTE_MS })
    bug.failsOn = (type) => type === 'timer'
    for (const userId of ['bob', 'ann', 'bob', 'ann']) {
      await advance(14 * MINUTE_MS)
      await move(userId)
    }
    await advance(6 * MINUTE_MS)
    expect(await row()).toMatchObject({ endReason: 'expired' })
  })

  it('[UPG-123] gives no time back if its timer is only throttled', async () => {
    const { advance, bug, cpu, rollBack, row } = await startMatch()
    cpu.share = 0
    bug.failsOn = () => {
      cpu.neededMs = 1
      return false
    }
    await advance(2 * MINUTE_MS)
    rollBack()
    await advance(CLOCK_MS / 2)
    expect(await row()).toMatchObject(BOB_LOST)
  })

  it('[UPG-123] is left alone by a server that lacks its queue', async () => {
    const { advance, row, regional, runtime, ann, bob } = await startMatch()
    const { clock } = regional.matches.viewer
    const renamed = new RulesEngine({ queues: new Map(), clock, runtime, log: silentLogger })
    const stored = await row()
    for (const socket of [ann, bob]) socket.close()

    await advance(CLOCK_MS + MINUTE_MS)
    expect(renamed.fireTimer(stored, runtime.wallNowMs())).toBe(stored)
  })

  it('[UPG-124] counts no absence during the pause', async () => {
    const { advance, deploy, row, ann } = await startMatch({ awayMs: 5_000 })
    deploy()
    await advance(MINUTE_MS)
    ann.close()
    await advance(5 * MINUTE_MS)
    expect((await row()).members.filter(({ away }) => away)).toEqual([])
  })

  it.each([
    ['before', 1_000],
    ['after', MINUTE_MS],
  ])(
    '[UPG-124] does not forfeit a player who returned, if it is rolled back %s the timer',
    async (_when, ms) => {
      const { advance, deploy, rollBack, row, ann, connect } = await startMatch({ awayMs: 5_000 })
      ann.close()
      await advance(7_000)
      expect(JSON.parse((await row()).stateJson)).toHaveProperty('away.userId', 'ann')

      deploy()
      connect('ann')
      await advance(ms)
      rollBack()
      await advance(2 * MINUTE_MS)
      expect(await row()).toMatchObject(BOB_LOST)
    },
  )
})

it('[UPG-125] a server counts every failure of the rules, and logs at most 100 in 10 seconds', () => {
  const [error, rulesFailed] = [jest.fn(), jest.fn()]
  let nowMs = 0
  const runtime = { monotonicNowMs: () => nowMs }
  const failures = new FailureLog({ log: { ...silentLogger, error }, metrics: { rulesFailed }, runtime })

  for (; nowMs <= 10_000; nowMs += 10)
    failures.record(voidMissingMatch(`${nowMs}`), { type: 'timer' }, 'a bug')
  expect([error.mock.calls.length, rulesFailed.mock.calls.length]).toEqual([101, 1_001])
})

import { describe, expect, it } from '@jest/globals'
import type { MatchScanner, ScannedMatch } from '../../../../src/backend/matches/ports.ts'
import { checkRollout, MAX_CHECKED_PER_QUEUE } from '../../../../src/backend/matches/rollout-check.ts'
import type { Rules } from '../../../../src/backend/matches/rules/rules.ts'
import type { Queue } from '../../../../src/backend/matchmaking/queue.ts'
import { directRules, type VirtualCpu } from '../../../support/direct-rules.ts'
import { manualRuntime } from '../../../support/manual-runtime.ts'
import { testQueues } from '../../../support/memory-matches.ts'
import { ALLOCATOR, createCluster } from './cluster.ts'

const TURN_MS = 60_000
const LIMIT_MS = 20_000

/** Fails if its timer is early, or if it is still told of a player who has left. */
const WORKING: Rules = {
  reduce(state, event, { nowMs, players }) {
    if (event.type === 'start') return { state: { dueMs: nowMs + TURN_MS }, timerAtMs: nowMs + TURN_MS }
    if (event.type === 'timer' && nowMs < Object(state).dueMs) throw new Error('the timer is early')
    if (event.type === 'leave' && players.length !== 1) throw new Error('the player has not left')
    return { state }
  },
  view: () => null,
  spectate: () => null,
}
const rules = directRules(WORKING)

const fail = (): never => {
  throw new Error('a bug')
}
const failOn = (type: string): Partial<Rules> => ({
  reduce: (state, event) => (event.type === type ? fail() : { state }),
})

/** Returns the row of a match, or of a lobby, that the servers have created with this queue. */
async function storeMatch(queue: Partial<Queue>, kind: 'play' | 'lobby' = 'play'): Promise<ScannedMatch> {
  const cluster = createCluster(queue)
  await cluster.regional.matches.prepare()
  const { matchId } = await cluster[kind]('ann', ...(kind === 'play' ? ['bob'] : []))
  const row = await cluster.memory.read('matches', matchId, 'serial', cluster.context().deadline)
  if (!row) throw new Error('no match was stored')
  return { matchId, version: row.version, data: row.data }
}

function edit(row: ScannedMatch, fields: object): ScannedMatch {
  return { ...row, data: JSON.stringify({ ...JSON.parse(row.data), ...fields }) }
}

async function check(rows: readonly ScannedMatch[], ...queues: Partial<Queue>[]) {
  const { runtime, advance } = manualRuntime()
  const store = { scanMatches: async () => ({ rows }) }
  const pending = checkRollout({ store, queues: testQueues(...queues), runtime }, LIMIT_MS)
  await advance(LIMIT_MS)

  const result = await pending
  return {
    ...result,
    problems: [...result.queues.values()].flatMap(({ problems }) => [...problems.values()]),
  }
}

describe('new rules', () => {
  it('[UPG-100] pass if they accept the stored state', async () => {
    const row = await storeMatch({ rules })
    const { queues, problems, isComplete } = await check([row], { rules, awayMs: 1_000 })
    expect(queues.get('duel')).toMatchObject({ openCount: 1, checkedCount: 1 })
    expect([problems, isComplete]).toEqual([[], true])
  })

  it.each<[string, Partial<Rules>]>([
    ['view', { view: (_state, userId) => (userId === 'bob' ? fail() : null) }],
    ['spectate', { spectate: fail }],
    ['timer', failOn('timer')],
    ['timer', { reduce: (state, { type }) => (type === 'timer' ? { error: 'a bug' } : { state }) }],
    ['leave', failOn('leave')],
    ['away', failOn('away')],
  ])('[UPG-100] are reported once if %s fails in several matches', async (step, bug) => {
    const row = await storeMatch({ rules })
    const { problems } = await check([row, row], {
      rules: directRules({ ...WORKING, ...bug }),
      awayMs: 1_000,
    })
    expect(problems).toMatchObject([
      { cause: { step, message: expect.stringContaining('a bug') }, exampleId: row.matchId, count: 2 },
    ])
  })

  it('[UPG-100] get no event that a server would not send', async () => {
    const row = edit(await storeMatch({ rules }), { timerAtMs: undefined })
    for (const type of ['timer', 'away'])
      expect((await check([row], { rules: directRules({ ...WORKING, ...failOn(type) }) })).problems).toEqual(
        [],
      )
  })

  it('[UPG-103] are tried on only one match if they time out', async () => {
    const cpu: VirtualCpu = { neededMs: 0, share: 1 }
    const looping = directRules({ ...WORKING, view: () => (cpu.neededMs = Infinity) }, cpu)
    const row = await storeMatch({ rules })
    const { problems } = await check([row, row], { rules: looping })
    expect(problems).toMatchObject([{ cause: { step: 'view', isTimeout: true }, count: 1 }])
  })

  it('[UPG-100] pass if a busy machine interrupts one call', async () => {
    const cpu: VirtualCpu = { neededMs: 0, share: 1 }
    const delaysMs = [1_000]
    const delayed = directRules({ ...WORKING, view: () => (cpu.neededMs = delaysMs.pop() ?? 0) }, cpu)
    expect((await check([await storeMatch({ rules })], { rules: delayed })).problems).toEqual([])
  })
})

describe('a changed queue', () => {
  it.each<[string, Partial<Queue>, Partial<Queue>]>([
    ['missing', {}, { name: 'renamed' }],
    ['rules_added', {}, { rules }],
    ['rules_removed', { rules }, {}],
    ['async_changed', { rules }, { rules, isAsync: true }],
    ['async_changed', { rules, isAsync: true }, { rules }],
    ['allocator_removed', { allocator: ALLOCATOR }, {}],
  ])('[UPG-101] is reported as %s if it has a running match', async (cause, before, after) => {
    const row = await storeMatch(before)
    expect((await check([row], before)).problems).toEqual([])
    expect((await check([row], after)).problems).toEqual([{ cause, exampleId: row.matchId, count: 1 }])
  })

  it('[UPG-101] breaks a lobby if it is missing, but not if it gains rules', async () => {
    const lobby = await storeMatch({}, 'lobby')
    expect((await check([lobby])).problems).toMatchObject([{ cause: 'missing' }])
    expect((await check([lobby], { rules })).problems).toEqual([])
  })

  it('[UPG-101] is not reported for matches that have ended or expired', async () => {
    const row = await storeMatch({})
    const rows = [edit(row, { status: 'ended', mode: undefined }), edit(row, { expiresAtMs: 0 })]
    expect(await check(rows)).toMatchObject({ problems: [], unreadable: undefined })
  })
})

describe('the scan', () => {
  it('[UPG-101] reports the matches that it cannot read, and checks the others', async () => {
    const row = await storeMatch({ rules })
    const unknown = [edit(row, { mode: 'relay' }), edit(row, { status: 'paused' }), { ...row, data: '{' }]
    const { unreadable, queues } = await check([...unknown, row], { rules })
    expect(unreadable).toEqual({ exampleId: row.matchId, count: 3 })
    expect(queues.get('duel')?.checkedCount).toBe(1)
  })

  it("[UPG-103] reaches a rare queue after a busy queue's sample is full", async () => {
    const row = await storeMatch({ rules })
    const rows = [...Array<ScannedMatch>(2 * MAX_CHECKED_PER_QUEUE).fill(row), edit(row, { queue: 'rare' })]
    const { queues } = await check(rows, { rules }, { name: 'rare', rules })
    expect([...queues.values()].map(({ checkedCount }) => checkedCount)).toEqual([MAX_CHECKED_PER_QUEUE, 1])
  })

  it.each([
    [0, 1_000],
    [1_000, 20],
  ])('[UPG-103] of an endless table whose pages take %i ms stops after %i of them', async (pageMs, limit) => {
    const { runtime, advance } = manualRuntime()
    let pages = 0
    const store: MatchScanner = {
      async scanMatches() {
        pages += 1
        if (pageMs > 0) await runtime.sleep(pageMs)
        return { rows: [], next: 'more' }
      },
    }
    const pending = checkRollout({ store, queues: testQueues(), runtime }, LIMIT_MS)
    await advance(2 * LIMIT_MS)
    expect([(await pending).isComplete, pages]).toEqual([false, limit])
  })
})

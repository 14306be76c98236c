import { describe, expect, it } from '@jest/globals'
import type { MatchScanner, ScannedMatch } from '#src/backend/matches/ports.ts'
import { checkRollout, MAX_CHECKED_PER_QUEUE, type RolloutCheck } from '#src/backend/matches/rollout-check.ts'
import type { Rules } from '#src/backend/matches/rules/rules.ts'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import { describeRolloutCheck } from '#src/cli/doctor-matches.ts'
import { directRules, type VirtualCpu } from '#support/direct-rules.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { testQueues } from '#support/memory-matches.ts'
import { ALLOCATOR, createCluster } from '#support/backend/match-cluster.ts'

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

function listErrors(result: RolloutCheck, ...servedQueues: string[]): string[] {
  const findings = [...describeRolloutCheck(result, new Map(), new Set(servedQueues))]
  return findings.filter(({ severity }) => severity === 'error').map(({ message }) => message)
}

describe('new rules', () => {
  it('[UPG-100] pass if they accept the stored state', async () => {
    const row = await storeMatch({ rules })
    const { queues, problems, isComplete } = await check([row], { rules, awayMs: 1_000 })
    expect(queues.get('duel')).toMatchObject({ openCount: 1, checkedCount: 1 })
    expect([problems, isComplete]).toEqual([[], true])
  })

  it.each<[string, number | undefined, number | undefined, string[]]>([
    ['was lowered', 65_536, undefined, []],
    ['was raised', undefined, 65_536, []],
    ['is too low', undefined, undefined, ['view', 'spectate', 'timer', 'leave']],
  ])(
    '[UPG-1922] get the limit that a server would use if max_state_kib %s',
    async (_, before, after, steps) => {
      const row = await storeMatch({ rules, maxStateBytes: before })
      const large = 'x'.repeat(40_000)
      const grown = directRules({
        reduce: () => ({ state: large }),
        view: () => large,
        spectate: () => large,
      })

      const { problems } = await check([row], { rules: grown, maxStateBytes: after })
      const message = expect.stringContaining('max_state_kib')
      expect(problems).toMatchObject(steps.map((step) => ({ cause: { step, message } })))
    },
  )

  it('[TASK-27] are checked on a match with a pending task, but get no answer', async () => {
    const requesting = (task: string) => ({
      rules: directRules({
        ...WORKING,
        reduce: (_state, { type }) => (type === 'answer' ? fail() : { state: 0, task }),
      }),
    })
    const row = await storeMatch(requesting('think'))
    expect(row.data).toContain('think')

    expect((await check([row], requesting('think again'))).problems).toEqual([])
    expect((await check([row], requesting('x'.repeat(5_000)))).problems).toMatchObject([
      { cause: { step: 'leave', message: expect.stringContaining('the task exceeds the limit') } },
    ])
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

  it('[UPG-103] are tried on only three matches if they time out', async () => {
    const cpu: VirtualCpu = { neededMs: 0, share: 1 }
    const looping = directRules({ ...WORKING, view: () => (cpu.neededMs = Infinity) }, cpu)
    const row = await storeMatch({ rules })
    const { problems } = await check([row, row, row, row], { rules: looping })
    expect(problems).toMatchObject([{ cause: { step: 'view', isTimeout: true }, count: 3 }])
  })

  it('[UPG-100] are tried on matches from the whole scan', async () => {
    const row = await storeMatch({ rules })
    const old = edit(row, { stateJson: '{"isOld":true}' })
    const rows = [row, old].flatMap((each) => Array<ScannedMatch>(2 * MAX_CHECKED_PER_QUEUE).fill(each))
    const view = (state: unknown) => (Object(state).isOld ? fail() : null)

    const { problems } = await check(rows, { rules: directRules({ ...WORKING, view }) })
    expect(problems[0]?.count).toBeGreaterThan(MAX_CHECKED_PER_QUEUE / 4)
    expect(problems[0]?.count).toBeLessThan((3 * MAX_CHECKED_PER_QUEUE) / 4)
  })

  it('[UPG-100] are reported with only the start of a long error message', async () => {
    const view = () => {
      throw new Error('x'.repeat(1_000))
    }
    const { problems } = await check([await storeMatch({ rules })], {
      rules: directRules({ ...WORKING, view }),
    })
    expect(problems).toMatchObject([{ cause: { message: 'x'.repeat(200) } }])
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

  it('[UPG-101] is reported if it is missing while the webhook of a result is being retried', async () => {
    const row = await storeMatch({})
    const nowMs = manualRuntime().runtime.wallNowMs()
    const ended = (webhook: string, endedAtMs: number) =>
      edit(row, { status: 'ended', mode: undefined, webhook, endedAtMs })
    const rows = [
      ended('pending', nowMs),
      ended('delivered', nowMs),
      ended('pending', nowMs - 25 * 3_600_000),
    ]

    expect(listErrors(await check(rows, {}))).toEqual([])
    expect(listErrors(await check(rows))).toEqual([
      `queue duel is missing from MATCH_QUEUES, so the webhook of 1 ended match (${row.matchId}) would never be delivered`,
    ])
  })

  it('[UPG-103] is an error if only the servers have it, unless a complete scan found no match', async () => {
    const result = await check([])
    expect(listErrors(result, 'old')).toEqual([])
    expect(listErrors({ ...result, isComplete: false }, 'old')).toEqual([
      expect.stringContaining('queue old is missing'),
    ])
  })

  it('[UPG-101] is not reported for matches that have ended or expired', async () => {
    const row = await storeMatch({})
    const rows = [edit(row, { status: 'ended', mode: undefined }), edit(row, { expiresAtMs: 0 })]
    expect(await check(rows)).toMatchObject({ problems: [] })
  })
})

describe('the scan', () => {
  it('[UPG-101] skips the matches that it cannot read, and checks the others', async () => {
    const row = await storeMatch({ rules })
    const unknown = [edit(row, { mode: 'relay' }), edit(row, { status: 'paused' }), { ...row, data: '{' }]
    const { problems, queues } = await check([...unknown, row], { rules })
    expect(problems).toEqual([])
    expect(queues.get('duel')?.checkedCount).toBe(1)
  })

  it("[UPG-103] reaches a rare queue after a busy queue's sample is full", async () => {
    const row = await storeMatch({ rules })
    const rows = [...Array<ScannedMatch>(2 * MAX_CHECKED_PER_QUEUE).fill(row), edit(row, { queue: 'rare' })]
    const { queues } = await check(rows, { rules }, { name: 'rare', rules })
    expect([...queues.values()].map(({ checkedCount }) => checkedCount)).toEqual([MAX_CHECKED_PER_QUEUE, 1])
  })

  it('[UPG-103] checks the matches that it has read before a page fails', async () => {
    const rows = [await storeMatch({ rules })]
    const store: MatchScanner = { scanMatches: async (cursor) => (cursor ? fail() : { rows, next: 'more' }) }
    const { runtime, advance } = manualRuntime()
    const pending = checkRollout({ store, queues: testQueues({ rules }), runtime }, LIMIT_MS)
    await advance(LIMIT_MS)

    const result = await pending
    expect(result.queues.get('duel')?.checkedCount).toBe(1)
    expect(listErrors(result)).toEqual([
      'the scan failed after 1 stored match, so this result is partial: a bug',
    ])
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
    await advance(LIMIT_MS / 2 - 1)
    expect(pages).toBe(limit / 2)
    await advance(LIMIT_MS)
    expect([(await pending).isComplete, pages]).toEqual([false, limit])
  })
})

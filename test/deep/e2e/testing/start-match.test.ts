import { beforeAll, describe, expect, it } from '@jest/globals'
import type { Rules, RulesEvent, RulesPlayer } from '#src/backend/index.ts'
import { type MatchOptions, RulesBugError, startMatch } from '#src/testing/index.ts'
import { loadTestRules, type TestRules } from '#src/testing/load-rules.ts'
import { TestMatch } from '#src/testing/test-match.ts'
import { itNeeding } from '#support/needs.ts'
import { useProjects } from '#support/rules-project.ts'

type Log = (RulesEvent & { nowMs: number; roll: number; players: RulesPlayer[] })[]

/** Logs every event. A move is the outcome to return. */
const SOURCE = `export function reduce(state: any, event: any, { players, settings, nowMs, random }: any) {
  if (event.move?.error) return event.move
  if (event.userId === 'crasher') throw new Error('oops')
  const timerAtMs = event.type === 'timer' ? nowMs + 1_000 : undefined
  return { state: [...(state ?? []), { ...event, players, settings, nowMs, roll: random() }], timerAtMs, ...event.move }
}
export const view = (state: any, userId: string) => state.filter((event: any) => event.userId === userId)
export const moves = () => [{}]
export const spectate = (state: any) => state.length`

describe('gamemesh/testing', () => {
  const writeProject = useProjects()
  let path: string
  beforeAll(() => {
    path = writeProject(SOURCE)
  })
  const start = (options?: Partial<MatchOptions>) =>
    startMatch<Rules<Log, object, Log>>(path, { players: ['ann', 'bob'], ...options })

  it('[LOBBY-750] passes settings, profiles and readiness', async () => {
    const bob = { userId: 'bob', profile: { name: 'Bob' }, ready: false }
    const { state } = await start({ players: ['ann', bob], settings: { minutes: 3 } })
    expect(state).toMatchObject([
      { settings: { minutes: 3 }, players: [{ profile: null, ready: true }, bob] },
    ])
  })

  it('[RULES-680] sends every kind of event, with teams and ticket data', async () => {
    const bob = { userId: 'bob', team: 0, skill: 7, data: ['deck'] }
    const match = await start({ players: ['ann', bob, { userId: 'cat', team: 1 }], backfill: true })

    match.away('cat')
    expect(match.players[2]).toEqual({ userId: 'cat', team: 1, isAway: true })
    match.back('cat')
    match.leave('cat')
    match.join('dan')
    expect(match.result).toBeUndefined()
    match.move('ann', { result: 'won' })

    expect(match.state.map(({ type }) => type)).toEqual(['start', 'away', 'back', 'leave', 'join', 'move'])
    expect(match.view('dan')).toMatchObject([{ players: [{ team: 0, data: null }, bob, { team: 1 }] }])
    expect([match.result, match.endReason]).toEqual(['won', 'finished'])
    expect(() => match.move('ann', {})).toThrow('The match has ended.')
  })

  it('[MATCH-786] shows what spectators see', async () => {
    const match = await start()
    match.move('ann', { result: 'won' })
    expect(match.spectate()).toBe(2)
  })

  itNeeding('a build of Node with Temporal')('[RULES-680, MATCH-224] advances Temporal.Now', async () => {
    const rules = writeProject(`export const reduce = () => ({ state: Temporal.Now.instant().toString() })
      export const view = (state: string) => state`)
    const match = await startMatch<Rules<string, object, string>>(rules, { players: ['ann', 'bob'] })

    match.advance(90_000)
    match.move('ann', {})

    expect(match.state).toBe('2030-01-01T00:01:30Z')
  })

  it('[RULES-850] returns the entries that each player can read', async () => {
    const match = await start({ players: ['ann', 'bob', 'cat'] })
    expect(match.log('ann')).toEqual([])

    match.advance(500)
    match.move('ann', { log: [{ data: 'drew' }, { data: { card: 7 }, to: ['ann'] }] })
    match.leave('cat')
    match.move('bob', { log: [{ data: 'won' }], result: 'bob' })

    const { nowMs } = match
    expect(match.log('ann')).toEqual([
      { data: 'drew', stateVersion: 2, nowMs },
      { data: { card: 7 }, stateVersion: 2, nowMs },
      { data: 'won', stateVersion: 4, nowMs },
    ])
    expect(match.log('bob').map(({ data }) => data)).toEqual(['drew', 'won'])
    expect(match.log('cat').map(({ data }) => data)).toEqual(['drew'])
    expect(() => match.log('eve')).toThrow('eve is not in the match')
  })

  it('[RULES-850] returns the turn and the summary as a client has them', async () => {
    const match = await start()
    expect([match.turn, match.summary]).toEqual([[], null])

    match.move('ann', { turn: ['ann', 'bob'], summary: { round: 1 } })
    match.leave('bob')
    expect([match.turn, match.summary]).toEqual([['ann'], { round: 1 }])

    match.move('ann', { result: 'ann' })
    expect([match.turn, match.summary]).toEqual([[], { round: 1 }])
  })

  it('[RULES-850] keeps the longest log, and throws when it is full', async () => {
    const match = await start()
    // With its quotes and its overhead, an entry has 1 KiB.
    const texts = Array.from({ length: 1_024 }, (_, index) => String(index).padEnd(982))
    const log = (entries: string[]) =>
      match.move('ann', { state: [], log: entries.map((data) => ({ data })) })

    for (let index = 0; index < texts.length; index += 2) log(texts.slice(index, index + 2))
    expect(() => log(['more'])).toThrow(/log outgrew its limit/)
    expect(match.log('bob').map(({ data }) => data)).toEqual(texts)
  })

  it('[RULES-680] fires each timer at its own time', async () => {
    const match = await start()
    const startMs = match.nowMs
    match.move('ann', { timerAtMs: startMs - 5 })
    match.advance(2_999)
    expect(match.state.slice(2).map(({ nowMs }) => nowMs - startMs)).toEqual([0, 1_000, 2_000])
  })

  it('[RULES-680] draws the same numbers for the same seed', async () => {
    const { state } = await start({ seed: 5 })
    expect((await start({ seed: 5 })).state).toEqual(state)
    expect((await start({ seed: 6 })).state).not.toEqual(state)
  })

  it('[RULES-680] rejects what a server rejects, and changes nothing', async () => {
    const match = await start()
    expect(() => match.move('ann', { error: 'No.' })).toThrow(
      expect.objectContaining({ code: 'illegal_move', message: 'No.' }),
    )
    expect(() => match.move('ann', { key: '__proto__' })).toThrow('must not contain')
    expect(() => match.move('eve', {})).toThrow('eve is not in the match')
    expect(() => match.join('eve')).toThrow('backfill is off')

    match.assertNotStuck()
    expect(match.state).toHaveLength(1)
  })

  it('[RULES-680] throws the failures that a server only logs, with their source lines', async () => {
    const match = await start({ players: ['ann', 'crasher'] })
    expect(() => match.leave('crasher')).toThrow(/leave event failed: oops\n.*rules\.ts:3/)
    expect(() => match.leave('crasher')).toThrow(RulesBugError)
    expect(() => match.move('ann', { state: 1 })).toThrow(/view failed: .*\n.*rules\.ts:7/)
  })

  it('[RULES-683] repeats a call that got no CPU time, with the same random numbers', async () => {
    const rules = loadTestRules(path)
    const stalling: TestRules = {
      ...rules,
      createRunner(log) {
        const runner = rules.createRunner(log)
        return {
          run(matchId, call, limitMs) {
            const run = runner.run(matchId, call, limitMs)
            return limitMs < 400 ? { ...run, result: { isInterrupted: true }, cpuMs: 0 } : run
          },
        }
      },
    }

    expect(new TestMatch(stalling, { players: ['ann', 'bob'] }).state).toEqual((await start()).state)
  })
})

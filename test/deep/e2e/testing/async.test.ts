import { runInNewContext } from 'node:vm'
import { describe, expect, it } from '@jest/globals'
import { RulesBugError, startMatch } from '#src/testing/index.ts'
import { callCli } from '#support/cli.ts'
import { useProjects } from '#support/rules-project.ts'

const DAY_MS = 24 * 3_600_000

const writeProject = useProjects()

describe('an asynchronous test match', () => {
  /** A move is the outcome to return. */
  const path = writeProject(`export function reduce(state, event) {
      if (event.type === 'timer' && state.isBroken) throw new Error('oops')
      return { state: state ?? {}, ...(event.type === 'timer' && { turn: ['bob'] }), ...event.move }
    }
    export const view = () => null
    export const moves = () => [{ turn: ['ann'] }]`)
  const start = (options?: object) => startMatch(path, { players: ['ann', 'bob'], async: true, ...options })

  it("[RULES-992] expires 30 days after a player's last event, which a timer is not", async () => {
    const match = await start()
    match.advance(29 * DAY_MS)
    match.move('ann', { timerAtMs: match.nowMs + 20 * DAY_MS })

    match.advance(30 * DAY_MS - 1)
    expect([match.turn, match.endReason]).toEqual([['bob'], undefined])
    match.advance(1)
    expect(match.endReason).toBe('expired')
  })

  it('[RULES-992] expires after a year, and a timer that is due later is no bug', async () => {
    const match = await start()
    for (let days = 0; days < 364; days += 28) {
      match.advance(28 * DAY_MS)
      match.move('ann', {})
    }
    match.move('ann', { timerAtMs: match.nowMs + 3 * DAY_MS })
    match.assertTimerFits()

    match.advance(DAY_MS - 1)
    expect(match.endReason).toBeUndefined()
    match.advance(1)
    expect(match.endReason).toBe('expired')
  })

  it('[RULES-992] has no presence events and no backfill', async () => {
    const match = await start()
    match.move('ann', { backfill: true })

    expect(() => match.join('cat')).toThrow('backfill is off')
    expect(() => match.away('ann')).toThrow('no away and back events')
    await expect(start({ backfill: true })).rejects.toThrow('has no backfill')
  })

  it('[RULES-992] throws if a timer fails, and keeps running', async () => {
    const match = await start()
    match.move('ann', { state: { isBroken: true }, timerAtMs: match.nowMs + DAY_MS })

    for (let attempt = 0; attempt < 4; attempt++) expect(() => match.advance(DAY_MS)).toThrow(RulesBugError)
    match.state = {}
    expect(match.turn).toEqual(['bob'])
  })

  it('[RULES-993] lists one notification for each turn that lasts 10 seconds', async () => {
    const match = await start()
    match.move('ann', { turn: ['bob'] })
    match.advance(9_999)
    match.move('bob', { turn: ['ann'], summary: 1 })
    match.advance(5_000)
    match.move('bob', { summary: 2, timerAtMs: match.nowMs + DAY_MS })
    expect(match.notifications).toEqual([])

    match.advance(5_000)
    match.advance(2 * DAY_MS)
    match.move('bob', { turn: [] })
    match.advance(DAY_MS)
    expect(match.notifications).toEqual([
      { userIds: ['ann'], summary: 2 },
      { userIds: ['bob'], summary: 2 },
    ])
  })

  it('[RULES-993] is the only kind that has notifications', async () => {
    const match = await start({ async: false })
    match.move('ann', { turn: ['bob'] })
    match.advance(60_000)

    expect(match.notifications).toEqual([])
  })
})

describe('gamemesh playtest in an asynchronous queue', () => {
  /** The players count to 20 in turns, with a warning after two of their three days. */
  const RACE = `const DAY_MS = 86_400_000
    export function reduce(state, { type, userId, move }, { players, nowMs }) {
      const startTurn = (total, mover) =>
        ({ state: { total, mover, sinceMs: nowMs }, turn: [mover], timerAtMs: nowMs + 2 * DAY_MS })
      if (type === 'start') return startTurn(0, players[0].userId)
      if (type === 'leave') return { state, result: {} }
      if (type === 'timer' && state.isWarned) return { state, result: { loser: state.mover } }
      if (type === 'timer') return { state: { ...state, isWarned: true }, timerAtMs: nowMs + DAY_MS }
      if (userId !== state.mover || move !== 1) return { error: 'Illegal.' }

      if (state.total === 19) return { state, result: { winner: userId } }
      return startTurn(state.total + 1, players.find((player) => player.userId !== userId).userId)
    }
    export const view = ({ mover }) => mover
    export const moves = (mover, userId) => (mover === userId ? [1] : [])`
  const WITHOUT_TIMER = RACE.replace(', timerAtMs: nowMs + 2 * DAY_MS', '')

  const playtest = (source: string, games = 20) =>
    callCli(['playtest', writeProject(source, { async: true }), '--games', String(games)])

  it.each([
    { kind: 'turns of three days', source: RACE },
    {
      kind: 'a wait of a day without a timer',
      source: WITHOUT_TIMER.replace('move !== 1', 'move !== 1 || nowMs < state.sinceMs + DAY_MS'),
    },
  ])('[RULES-994] accepts $kind', async ({ source }) => {
    expect(await playtest(source, 4)).toEqual({
      status: 0,
      stdout: expect.stringMatching(/the asynchronous queue "game".*20\/20\/20 +p2: 100%/s),
      stderr: '',
    })
  })

  it.each([
    {
      kind: 'a timer beyond the expiry',
      source: RACE.replace('2 * DAY_MS', '31 * DAY_MS'),
      message: /timer is due 31 days after a player's last event.* after 30 days/,
    },
    {
      kind: 'two timers that outlast the match together',
      source: RACE.replace('nowMs + DAY_MS', 'nowMs + 29 * DAY_MS'),
      message: /timer is due 3[12] days after/,
    },
    {
      kind: 'a crash in the timer after a warning',
      source: RACE.replace('loser: state.mover', 'loser: state.a.b'),
      message: /timer event failed/,
    },
    {
      kind: 'a stuck game',
      source: WITHOUT_TIMER.replace('startTurn(0, players[0].userId)', '{ state: { mover: null } }'),
      message: /stuck: after 30 days/,
    },
  ])('[RULES-994] finds $kind, and prints code that reproduces it', async ({ source, message }) => {
    const { status, stdout } = await playtest(source)
    expect(stdout).toMatch(message)
    expect(status).toBe(1)

    const [code = ''] = /^ {2}const match.*(\n.+)*/m.exec(stdout) ?? []
    await expect(runInNewContext(`(async () => {${code}})()`, { startMatch })).rejects.toThrow(message)
  })

  it('[RULES-994] warns if the rules never return a turn', async () => {
    expect(await playtest(RACE.replace('turn: [mover], ', ''), 2)).toMatchObject({
      status: 0,
      stderr: expect.stringContaining('never returns "turn"'),
    })
  })
})

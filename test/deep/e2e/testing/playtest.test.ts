import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { runInNewContext } from 'node:vm'
import { describe, expect, it } from '@jest/globals'
import { startMatch } from '#src/testing/index.ts'
import { callCli } from '#support/cli.ts'
import { useProjects } from '#support/rules-project.ts'

const CARDS = join(import.meta.dirname, '../../../../examples/cards/rules.js')

/** The players count to 20 in turns. `planted` becomes line 3. */
function race(planted: string): string {
  return `const hidden = { count: 0 }
export function reduce(state, { type, userId, move }, { players, nowMs }) {
  ${planted}
  if (type === 'start') return { state: { total: hidden.count, turn: players[0].userId }, timerAtMs: nowMs + 30_000 }
  if (type !== 'move') return { state, result: {} }
  if (userId !== state.turn || ![1, 2].includes(move?.add)) return { error: 'Illegal.' }

  state.total += move.add
  state.turn = players.find((player) => player.userId !== userId)?.userId
  return { state, result: state.total >= 20 ? { winner: userId } : null }
}
export const view = ({ turn }) => ({ turn })
export const moves = ({ turn }, userId) => (turn === userId ? [{ add: 1 }, { add: 2 }] : [])`
}

const playtest = (path: string, ...flags: string[]) => callCli(['playtest', path, '--games', '20', ...flags])

describe('gamemesh playtest', () => {
  const writeProject = useProjects()

  it.each([
    {
      kind: 'a crash on a hostile move',
      source: race(`if (type === 'move') move.add.valueOf()`),
      message: /move event failed.*\n.*rules\.ts:3/,
      maxSteps: 1,
    },
    {
      kind: 'a crash in a timer',
      source: race(`if (type === 'timer') state.a.b`),
      message: /timer event failed.*\n.*rules\.ts:3/,
      maxSteps: 1,
    },
    {
      kind: 'a crash in moves',
      source: race('').replace(': [])', ': turn.a.b)'),
      message: /moves failed.*\n.*rules\.ts:13/,
      maxSteps: 2,
    },
    {
      kind: 'a crash in spectate',
      source: `${race('')}\nexport const spectate = ({ total }) => total && total.a.b`,
      message: /spectate failed.*\n.*rules\.ts:14/,
      maxSteps: 1,
    },
    {
      kind: 'a crash without moves',
      source: race(`if (type === 'leave') state.a.b`).replace('export const moves', '//'),
      message: /leave event failed/,
      maxSteps: 1,
    },
    {
      kind: 'a timeout',
      source: race(`while (type === 'start');`),
      message: /ran for more than 250 ms/,
      maxSteps: 1,
      games: 1,
    },
    {
      kind: 'an oversized state',
      source: race(`if (state) state.log += 'x'.repeat(5_000)`),
      message: /limit of 16384 bytes/,
      maxSteps: 4,
      games: 1,
    },
    {
      kind: 'an event that logs too much',
      source: race(`if (type === 'move') return { state, log: [{ data: 'x'.repeat(5_000) }] }`),
      message: /log outgrew its limit of 4096 bytes per event/,
      maxSteps: 1,
      games: 1,
    },
    {
      kind: 'a log that outgrows a match',
      source: race(`return { state: {}, timerAtMs: nowMs + 9_000, log: [{ data: 'x'.repeat(4_000) }] }`),
      message: /log outgrew its limit .* 1048576 bytes per match/,
      maxSteps: 1,
      games: 1,
    },
    {
      kind: 'state that the next match inherits',
      source: race(`if (!state) hidden.count++`),
      message: /hidden state: the start/,
      maxSteps: 1,
    },
    {
      kind: 'a deck that all matches share',
      source: race(`if (!state) hidden.count ||= Math.random()`),
      message: /hidden state: the start/,
      maxSteps: 1,
      games: 1,
    },
    {
      kind: 'a full match that waits for backfill',
      source: race(`if (!state) return { state: {}, backfill: true }`),
      message: /stuck: after 10 minutes/,
      maxSteps: 1,
      games: 1,
    },
    {
      kind: 'state that other servers lack',
      source: race(`if (state) state.size = hidden.size; else hidden.size = 3`),
      message: /hidden state/,
      maxSteps: 2,
    },
    {
      kind: 'state from a rejected move',
      source: race(`if (move && userId !== state.turn) hidden.flag = 1; if (state) state.flag = hidden.flag`),
      message: /hidden state/,
      maxSteps: 3,
    },
    {
      kind: 'a game that waits for a player who left',
      source: race(`if (type === 'leave') return { state, timerAtMs: null }`),
      message: /stuck/,
      maxSteps: 3,
    },
    {
      kind: 'a timer beyond max_minutes',
      source: race('').replace('30_000', '86_400_000'),
      message: /timer of 1440 minutes can never fire.* after 120 minutes; raise the queue's max_minutes/,
      maxSteps: 1,
      games: 1,
    },
    {
      kind: 'a turn that is as long as max_minutes',
      source: race(`if (type === 'move') return { state, timerAtMs: nowMs + 7_200_000 }`),
      message: /timer of 120 minutes can never fire/,
      maxSteps: 3,
      games: 1,
    },
    {
      kind: 'a timer that never ends the game',
      source: race(`if (type !== 'move') return { state: {}, timerAtMs: nowMs + 3_600_000 }`),
      message: /stuck/,
      maxSteps: 1,
      games: 1,
    },
  ])(
    '[RULES-681] finds $kind, and prints code that reproduces it',
    async ({ source, message, maxSteps, games = 10 }) => {
      const { status, stdout } = await playtest(writeProject(source), '--games', String(games))
      expect(stdout).toMatch(message)
      expect(status).toBe(1)

      const [code = ''] = /^ {2}const match.*(\n.+)*/m.exec(stdout) ?? []
      expect(code.split('\n').slice(1).length).toBeLessThanOrEqual(maxSteps)
      await expect(runInNewContext(`(async () => {${code}})()`, { startMatch })).rejects.toThrow(message)
    },
  )

  it('[RULES-682] accepts a cache and a cooldown, and sends no presence events that the queue lacks', async () => {
    const source = race(`hidden.cache ??= [1, 2]
      if (type === 'away') throw new Error('unexpected')
      if (!state) return { state: { total: 19, turn: 'p2', readyAtMs: nowMs + 9_000 } }
      if (type === 'move' && nowMs < state.readyAtMs) return { error: 'Wait.' }`)

    const { status, stdout } = await playtest(writeProject(source), '--games', '60')
    expect(stdout).toMatch(/^2 +30 +1\/1\/1 +p2: 100%$/m)
    expect(status).toBe(0)
  })

  it('[RULES-681] gives up on a game whose timers keep firing, long before it expires', async () => {
    const path = writeProject(race(`return { state: {}, timerAtMs: nowMs + 9_000 }`))
    const match = await startMatch(path, { players: ['p1'] })
    expect(() => match.assertNotStuck()).toThrow('stuck: after 150 minutes')
  })

  it.each([
    {
      kind: 'a long cooldown',
      planted: `if (!state) return { state: { total: 19, turn: 'p1', readyAtMs: nowMs + 90_000 } }
      if (nowMs < state.readyAtMs) return { error: 'Wait.' }`,
    },
    {
      kind: 'five minutes of ticks',
      planted: `state ??= { readyAtMs: nowMs + 300_000 }
      if (nowMs < state.readyAtMs) return { state, timerAtMs: nowMs + 200 }`,
    },
    {
      kind: 'a wait for a player to take a free seat',
      planted: `if (!state) return { state: {}, backfill: true }`,
      seats: 3,
    },
  ])('[RULES-681] does not report $kind as stuck', async ({ planted, seats = 2 }) => {
    const match = await startMatch(writeProject(race(planted)), { players: ['p1', 'p2'], seats })
    expect(() => match.assertNotStuck()).not.toThrow()
  })

  it.each([
    { kind: 'a turn timer of a game that runs into max_minutes', timerAtMs: 'nowMs + 45_000' },
    { kind: 'a timer that is due exactly at max_minutes', timerAtMs: 'state ? undefined : nowMs + 60_000' },
  ])('[RULES-851] does not report $kind', async ({ timerAtMs }) => {
    const source = race(`return { state: { turn: 'p1' }, timerAtMs: ${timerAtMs} }`)
    const { status, stdout } = await playtest(writeProject(source, { max_minutes: 1 }), '--games', '1')
    expect(stdout).toMatch(/unfinished: 100%.*Found 0 bugs/s)
    expect(status).toBe(0)
  })

  it('[RULES-681] fails if the rules accept no listed move', async () => {
    const { status, stderr } = await playtest(writeProject(race('').replace('move?.add', 'move?.plus')))
    expect(stderr).toMatch(/no listed move was accepted: {"add":\d} was rejected with "Illegal."/)
    expect(status).toBe(1)
  })

  it('[RULES-682] counts the games that a timer ended, and the unfinished hostile games', async () => {
    const timedOut = writeProject(race(`if (type === 'move') return { state: {} }`))
    expect((await playtest(timedOut)).stdout).toContain(
      'timer ended: 100%\nUnfinished hostile games: 0 of 10',
    )

    // Each move is followed by a wait, so that the games reach their limit in a few turns.
    const endless = writeProject(
      race(
        `return { state: { turn: type === 'move' ? null : players[0]?.userId }, timerAtMs: nowMs + 30_000 }`,
      ),
      { max_minutes: 1 },
    )
    expect((await playtest(endless)).stdout).toMatch(/timer ended: 0%\nUnfinished hostile games: [1-9]/)
  })

  it('[RULES-682] uses the teams and presence of the queue, and the given ticket data', async () => {
    const source = race(`if (!state && !players[0].data) return { error: 'Bring a deck.' }
      if (type === 'away') throw new Error(players.map(({ team, data }) => team + data.deck).join())`)
    const path = writeProject(source, { team_size: 2, away_seconds: 10 })

    expect(await playtest(path, '--games', '2')).toMatchObject({
      status: 1,
      stderr: expect.stringContaining('Bring a deck.'),
    })
    expect((await playtest(path, '--data', '{"deck":"a"}')).stdout).toContain(
      'away event failed: 0a,0a,1a,1a',
    )
  })

  describe('in a room that never ends', () => {
    const ROOM = race(`return { state: { turn: players[2]?.userId }, backfill: true }`)
    const QUEUE = { teams: 1, team_size: 9, min_players: 1 }

    it.each([
      { moves: 10, games: 20 },
      { moves: 1_100, games: 1 },
    ])(
      '[RULES-1820, RULES-1821] stops after $moves moves, and reports no problem',
      async ({ moves, games }) => {
        const flags = `--players 6 --max-moves ${moves} --games ${games}`.split(' ')
        const { status, stdout } = await playtest(writeProject(ROOM, QUEUE), ...flags)

        expect(stdout).toMatch(
          new RegExp(`WINS\n6 .* ${moves}/${moves}/${moves} +reached --max-moves: 100%\n\n`),
        )
        expect(stdout).toContain('Unfinished hostile games: 0 of')
        expect(status).toBe(0)
      },
    )

    it('[RULES-1821] accepts only a number of players that the queue allows, if there is a queue', async () => {
      const path = writeProject(ROOM, QUEUE)
      const play = () => playtest(path, '--players', '10', '--max-moves', '1')
      expect(await play()).toMatchObject({
        status: 2,
        stderr: expect.stringContaining('--players must be from 1 to 9'),
      })

      rmSync(join(path, '../queues.json'))
      expect((await play()).stdout).toMatch(/^10 +10 +1\/1\/1/m)
    })
  })

  it('[RULES-1820] reports a win with the last allowed move, and a game that gets stuck earlier', async () => {
    const won = writeProject(race(`if (state) state.total = 19`))
    expect((await playtest(won, '--max-moves', '1')).stdout).toContain('p1: 100%')

    const stuck = writeProject(race(`if (state) return { state: {}, timerAtMs: null }`))
    expect((await playtest(stuck, '--max-moves', '2')).stdout).toContain('the game is stuck')
  })

  it('[LOBBY-750] uses the given settings and profile', async () => {
    const path = writeProject(`export const view = () => null
      export function reduce(state, event, { settings, players }) { throw new Error(settings + players[1].profile) }`)
    const { stdout } = await playtest(path, '--games', '1', '--settings', '40', '--profile', '2')
    expect(stdout).toContain('start event failed: 42')
  })

  it('[RULES-1005] passes the name of the queue, and prints it with the code that reproduces a bug', async () => {
    const path = writeProject(`export const view = () => null
      export function reduce(state, event, { queue }) { throw new Error('in ' + queue) }`)
    const { stdout } = await playtest(path, '--games', '1')
    expect(stdout).toContain('start event failed: in game')
    expect(stdout).toContain("queue: 'game'")
  })

  it('[RULES-682] finds no bug in the card game with two to four players', async () => {
    const { status, stdout } = await playtest(CARDS)
    expect(stdout).toMatch(/^2 .*%\n3 .*%\n4 .*%\n\n.+\n.+\n\nFound 0 bugs in 20 games/m)
    expect(status).toBe(0)
  })
})

// test/full/e2e/loadtest.test.ts has the slower cases.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, it } from '@jest/globals'
import { InProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { PLAYER_KEY, ROUND_ROBIN, startLoadtest, writeGame } from '#support/loadtest.ts'
import { freePorts } from '#support/ports.ts'
import { ROOT } from '#support/project-files.ts'

/** `hooks` is the source code of further options for `serve`. */
function writeServer(folder: string, hooks = ''): void {
  const entry = JSON.stringify(pathToFileURL(join(ROOT, 'src/index.ts')))
  const defaults = "{ STORAGE: 'embedded', MATCH_QUEUES: 'queues.json' }"
  writeFileSync(
    join(folder, 'server.ts'),
    `import { serve } from ${entry}\nawait serve({ defaults: ${defaults}, ${hooks} })`,
  )
}

it('[LOADTEST-1] plays a game with four seats until Ctrl-C, and its players then leave', async () => {
  await using cluster = new InProcessCluster({ PLAYER_KEY })
  const pools = new Set<unknown>()
  const events: string[] = []
  const { url } = await cluster.addServer(
    { MATCH_QUEUES: writeGame(cluster.folder, ROUND_ROBIN, { teams: 4 }) },
    {
      beforeTicket: ({ pool }) => void pools.add(pool),
      onSessionEvent: ({ type }) => void events.push(type),
      onMatchEvent: ({ type }) => void events.push(type),
    },
  )

  using run = startLoadtest(cluster.folder, `--url ${url} --players 4`)
  await run.waitForMoves(4)
  const { status, report } = await run.interrupt()

  expect(status).toBe(0)
  expect(report.errors).toEqual({})
  expect(report.steps).toMatchObject([{ players: 4, players_in_matches: 4, interrupted: true }])
  expect(report.moves.lost).toBe(0)
  expect(report.time_to_match_ms.p50).toBeGreaterThan(0)
  expect([...pools]).toEqual([expect.stringMatching(/^loadtest-/)])
  await eventually('the match has ended', () => events.includes('match.ended'))
  expect(events.filter((type) => type === 'ended')).toHaveLength(4)
})

it('[LOADTEST-3] counts as checked only the moves that the match still lists', async () => {
  await using cluster = new InProcessCluster({ PLAYER_KEY })
  const { url } = await cluster.addServer({ MATCH_QUEUES: writeGame(cluster.folder) })

  using run = startLoadtest(cluster.folder, `--url ${url} --players 2`)
  await run.waitForMoves(12)

  expect(await run.interrupt()).toMatchObject({ status: 0, report: { moves: { checked: 10, lost: 0 } } })
})

it('[LOADTEST-5] fails if some moves crash the rules', async () => {
  await using cluster = new InProcessCluster({ PLAYER_KEY }, { expectsErrors: true })
  const rules = ROUND_ROBIN.replace('if (!state)', "if (event.move === 2) throw new Error('bug')\n$&")
  const { url } = await cluster.addServer({ MATCH_QUEUES: writeGame(cluster.folder, rules) })

  using run = startLoadtest(cluster.folder, `--url ${url} --players 2`)
  await run.waitForMoves()
  await run.waitForError()

  expect(await run.interrupt()).toMatchObject({ status: 1, report: { failures: ['the rules failed'] } })
})

it('[LOADTEST-5] fails if the rules crash on a timer, which only its own server reports', async () => {
  await using cluster = new InProcessCluster()
  const rules = ROUND_ROBIN.replace(
    'if (!state)',
    `if (event.type === 'timer') throw new Error('bug')
    if (event.type === 'move' && state.count === 1) return { state: { ...state, count: 2 }, timerAtMs: Date.now() }
    $&`,
  )
  writeGame(cluster.folder, rules)
  writeServer(cluster.folder)

  using run = startLoadtest(cluster.folder, '--players 2')
  await run.waitForMoves(4)

  expect(await run.interrupt()).toMatchObject({ status: 1, report: { failures: ['the rules failed'] } })
})

it('[LOADTEST-1584] fails if its own server crashes, although the players recover', async () => {
  await using cluster = new InProcessCluster()
  writeGame(cluster.folder)
  writeServer(
    cluster.folder,
    `onSessionEvent({ type }) {
      const fs = process.getBuiltinModule('node:fs')
      if (type !== 'started' || fs.existsSync('crashed')) return
      fs.writeFileSync('crashed', '')
      setImmediate(() => { throw new Error('a bug in the hook') })
    }`,
  )

  using run = startLoadtest(cluster.folder, '--players 2')
  await run.waitForMoves(4)
  const { status, stderr, report } = await run.interrupt()

  expect([status, report.failures]).toEqual([1, ['server.ts crashed; its error is printed above']])
  expect(stderr).toContain('a bug in the hook')
})

it.each([
  ['a session', 'beforeStart'],
  ['a match', 'beforeTicket'],
])('[LOADTEST-5] fails if half of the players cannot get %s', async (_, hook) => {
  await using cluster = new InProcessCluster({ PLAYER_KEY })
  const firstMove = Promise.withResolvers<void>()
  async function admitTwo({ userId }: { userId: string }) {
    if (/-[12]$/.test(userId)) return
    // An error before the first match would count as a mistake in the setup.
    if (hook === 'beforeTicket') await firstMove.promise
    throw Object.assign(new Error('The game is full.'), { status: 403, expose: true })
  }
  const { url } = await cluster.addServer({ MATCH_QUEUES: writeGame(cluster.folder) }, { [hook]: admitTwo })

  using run = startLoadtest(cluster.folder, `--url ${url} --players 4`)
  await run.waitForMoves()
  firstMove.resolve()
  const { status, report } = await run.interrupt()

  expect(status).toBe(1)
  expect(report.failures).toEqual(['only 2 of 4 players could play'])
})

it.each([
  [
    'one player cannot get a seat at a table',
    { teams: 1, team_size: 2, min_players: 1, widen_seconds: 0 },
    1,
  ],
  ['no player can get a second match', {}, 2],
])('[LOADTEST-5] fails if %s', async (_, queue, maxTickets) => {
  await using cluster = new InProcessCluster({ PLAYER_KEY })
  const firstMove = Promise.withResolvers<void>()
  let tickets = 0
  async function beforeTicket() {
    if (++tickets <= maxTickets) return
    await firstMove.promise
    throw Object.assign(new Error('The game is full.'), { status: 403, expose: true })
  }
  // Two players end their match after four moves, and one player never does.
  const rules = `export const view = (count) => count, moves = () => [1]
    export function reduce(count, { type }, { players }) {
      const state = (count ?? 0) + Number(type === 'move')
      return { state, result: players.length === 2 && state >= 4 ? 'draw' : null }
    }`
  const { url } = await cluster.addServer(
    { MATCH_QUEUES: writeGame(cluster.folder, rules, queue) },
    { beforeTicket },
  )

  using run = startLoadtest(cluster.folder, `--url ${url} --players 2`)
  await run.waitForMoves()
  firstMove.resolve()
  await eventually('the rejected players have retried', () => tickets >= maxTickets + 4)
  const { status, report } = await run.interrupt()

  expect([status, report.failures]).toEqual([1, [`only ${2 - maxTickets} of 2 players could play`]])
})

it('[LOADTEST-5] fails if its players lose their sessions', async () => {
  await using cluster = new InProcessCluster({ PLAYER_KEY })
  const sessionIds: string[] = []
  const { url } = await cluster.addServer(
    { MATCH_QUEUES: writeGame(cluster.folder) },
    {
      onSessionEvent: ({ type, session }) => void (type === 'started' && sessionIds.push(session.sessionId)),
    },
  )

  using run = startLoadtest(cluster.folder, `--url ${url} --players 2`)
  await run.waitForMoves(4)
  for (const sessionId of sessionIds) await cluster.run(['sessions', 'end', sessionId])
  await run.waitForError(2)
  const { status, report } = await run.interrupt()

  expect([status, report.failures]).toEqual([1, ['only 0 of 2 players could play']])
})

it('[LOADTEST-3] loses no move of a player who is removed and rejoins', async () => {
  await using cluster = new InProcessCluster({ PLAYER_KEY })
  // The fourth move removes its player, and the last two moves need both players.
  const rules = `export const view = (count) => count, moves = (count) => (count < 6 ? [1] : [])
    export function reduce(count, { type, userId }, { players }) {
      if (type !== 'move') return { state: count ?? 0 }
      if (players.length < 2) return { error: 'Wait for your opponent.' }
      return { state: count + 1, remove: count === 3 ? [userId] : [] }
    }`
  const MATCH_QUEUES = writeGame(cluster.folder, rules, { backfill: true, rejoin: true })
  const { url } = await cluster.addServer({ MATCH_QUEUES })

  using run = startLoadtest(cluster.folder, `--url ${url} --players 2`)
  await run.waitForMoves(6)

  expect(await run.interrupt()).toMatchObject({ status: 0, report: { moves: { lost: 0 } } })
})

it('[LOADTEST-4] explains each mistake in the setup', async () => {
  await using cluster = new InProcessCluster({ PLAYER_KEY })
  const { folder } = cluster
  const { url } = await cluster.addServer({
    MATCH_QUEUES: writeGame(folder, ROUND_ROBIN, { tickets_by: 'operator' }),
  })
  const run = (target: string, key = PLAYER_KEY) =>
    startLoadtest(folder, `--url ${target} --players 2`, { PLAYER_KEY: key }).result()
  const failure = (status: number, message: string) => ({ status, stderr: expect.stringContaining(message) })

  expect(await run(url, `${PLAYER_KEY}!`)).toMatchObject(failure(1, 'is invalid. Set PLAYER_KEY'))
  expect(await startLoadtest(folder, `--url ${url}`).result()).toMatchObject(failure(2, 'needs --players'))
  expect(await run(url)).toMatchObject(failure(1, 'operator'))
  expect(await run(`http://127.0.0.1:${await freePorts(1)}`)).toMatchObject(failure(1, 'Check --url'))

  writeGame(folder, ROUND_ROBIN.replace('export const moves', 'const moves'))
  expect(await run(url)).toMatchObject(failure(2, 'needs rules that export "moves"'))
})

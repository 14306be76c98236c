import { randomUUID } from 'node:crypto'
import { cpSync, mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { h, render } from 'preact'
import { signPlayerToken } from '#src/backend/auth/player-tokens.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { linkPackages } from '#support/guide-project.ts'
import { ROOT } from '#support/project-files.ts'
import { useProjects } from './project.ts'

const PLAYER_KEY = randomUUID()
const RULES = `export const view = (state) => state
export const reduce = (_state, { move = 0 }, { players }) =>
  move === 'end' ? { state: 0, result: 'draw' } : { state: move, turn: [players[move].userId] }`

const writeProject = useProjects()
let hooks: Record<'useSession' | 'useMatch' | 'useMatchTime', (...args: unknown[]) => unknown>
let cluster: InProcessCluster
let url: string

beforeAll(async () => {
  const folder = dirname(writeProject(RULES))
  cpSync(join(ROOT, 'examples/chess/src/hooks/gamemesh.ts'), join(folder, 'gamemesh.ts'))
  linkPackages(join(folder, 'node_modules'))

  // Preact has the same hooks, and is already a dependency. The tests of chess run this file in React.
  const react = join(folder, 'node_modules/react')
  mkdirSync(react)
  writeFileSync(join(react, 'index.js'), `export * from '${import.meta.resolve('preact/compat')}'`)

  hooks = await import(pathToFileURL(join(folder, 'gamemesh.ts')).href)
  cluster = new InProcessCluster({ PLAYER_KEY, MATCH_QUEUES: join(folder, 'queues.json') })
  url = (await cluster.addServer()).url
})

afterAll(() => cluster.close())

const loginOf = (userId: string) => ({ userId, token: signPlayerToken(PLAYER_KEY, userId) })

/** Renders a component that only calls the hook, and so needs no DOM. */
function renderHook(hook: (...args: unknown[]) => unknown, ...initialArgs: unknown[]) {
  const container = {} as Parameters<typeof render>[1]
  const results: unknown[] = []
  function Component({ args }: { args: unknown[] }) {
    results.push(hook(...args))
    return null
  }
  const rerender = (...args: unknown[]) => render(h(Component, { args }), container)
  rerender(...initialArgs)

  return {
    results,
    rerender,
    until: (expected: Record<string, unknown>) =>
      eventually(`the hook returns ${Object.keys(expected).join(', ')}`, () => {
        expect(results.at(-1)).toMatchObject(expected)
        return Object(results.at(-1))
      }),
    [Symbol.dispose]: () => render(null, container),
  }
}

it('[DOC-964] useSession follows a login that arrives, is renewed, changes and ends', async () => {
  using app = renderHook(hooks.useSession, url, null)
  await app.until({ status: 'signedOut' })

  app.rerender(url, loginOf('ann'))
  const { session } = await app.until({ status: 'live' })
  const lobby = await session.createLobby('game')

  let isRenewed = false
  function token() {
    isRenewed = true
    return loginOf('ann').token
  }
  app.rerender([url], { userId: 'ann', token })
  await eventually('the session uses the new token', () => session.matches().then(() => isRenewed))
  expect((await app.until({ status: 'live' })).match).toBe(lobby)

  app.rerender(url, loginOf('bob'))
  expect(app.results.at(-1)).toEqual({ status: 'connecting', retry: expect.any(Function) })
  expect(await app.until({ status: 'live', session: { userId: 'bob' } })).not.toHaveProperty('match')
  await expect(session.play('game')).rejects.toMatchObject({ code: 'session_ended' })

  app.rerender(url, null)
  expect(await app.until({ status: 'signedOut' })).not.toHaveProperty('session')
  app.rerender(url, loginOf('ann'))
  await app.until({ match: { id: lobby.id } })
})

it('[DOC-964] useSession reports a failure, and tries again on request', async () => {
  using app = renderHook(hooks.useSession, url, { userId: 'cat', token: 'invalid' })
  const { retry } = await app.until({ status: 'failed', error: { code: 'unauthorized' } })

  app.rerender(url, loginOf('cat'))
  retry()
  const { session, error } = await app.until({ status: 'live' })
  expect(error).toBeUndefined()

  await session.exit()
  await app.until({ status: 'failed', error: { cause: 'exited' } })
})

it('[DOC-964] useSession replaces a session that no longer exists', async () => {
  await using first = new InProcessCluster({ PLAYER_KEY })
  const server = await first.addServer()
  using app = renderHook(hooks.useSession, server.url, loginOf('dan'))
  const { session } = await app.until({ status: 'live' })

  await server.close()
  await app.until({ status: 'reconnecting' })
  await using second = new InProcessCluster({ PLAYER_KEY })
  await second.addServer({ PORT: new URL(server.url).port })
  await app.until({ status: 'live', session: { id: expect.not.stringContaining(session.id) } })
})

it('[DOC-964] useMatch renders a match from its lobby to its rematch', async () => {
  using eve = renderHook(hooks.useSession, url, loginOf('eve'))
  using fay = renderHook(hooks.useSession, url, loginOf('fay'))
  const match = await (await eve.until({ status: 'live' })).session.createLobby('game')
  using table = renderHook(hooks.useMatch, match)
  expect(table.results).toMatchObject([{ status: 'lobby', host: 'eve', state: null }])

  const other = await (await fay.until({ status: 'live' })).session.joinLobby(match.code)
  await table.until({ players: [{ userId: 'eve' }, { userId: 'fay' }] })
  await match.start()
  await table.until({ status: 'running', state: 0, turn: ['eve'] })

  using clock = renderHook(hooks.useMatchTime, match)
  await eventually('the time advances', () => Number(clock.results.at(-1)) > Number(clock.results[0]))

  await match.move(1)
  expect(table.results).toContainEqual(expect.objectContaining({ state: 0, pendingMoves: [1] }))
  await table.until({ state: 1, pendingMoves: [], turn: ['fay'] })

  await other.move('end')
  await other.rematch()
  await table.until({ ended: { result: 'draw' }, rematch: { userIds: ['fay'] } })

  table.rerender(await match.rematch())
  expect(table.results.at(-1)).not.toHaveProperty('ended')
})

import { randomUUID } from 'node:crypto'
import { dirname, join } from 'node:path'
import { afterAll, afterEach, beforeAll, expect, it, jest } from '@jest/globals'
import { createElement } from 'react'
import { renderToString } from 'react-dom/server'
import { signPlayerToken } from '#src/backend/auth/player-tokens.ts'
import { useGuest, useMatch, useSession } from '#src/client/react/index.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { useReact } from '#support/render-hook.ts'
import { useProjects } from '#support/rules-project.ts'

const PLAYER_KEY = randomUUID()
const RULES = 'export const view = (state) => state\nexport const reduce = () => ({ state: 0 })'
const IDLE = { status: 'idle', error: undefined }

const writeProject = useProjects()
const renderHook = useReact()
const cleanup = new AsyncDisposableStack()
let url: string

async function startServer(queue?: object): Promise<string> {
  const MATCH_QUEUES = join(dirname(writeProject(RULES, queue)), 'queues.json')
  return (await cleanup.use(new InProcessCluster({ PLAYER_KEY, MATCH_QUEUES })).addServer()).url
}

beforeAll(async () => void (url = await startServer()))
afterEach(() => void jest.restoreAllMocks())
afterAll(() => cleanup.disposeAsync())

async function openTab(userId: string, address = url) {
  const tab = renderHook(useSession, address, { userId, token: signPlayerToken(PLAYER_KEY, userId) })
  const { session, search } = await tab.until({ status: 'live' })
  const untilQueued = () => new Promise((resolve) => session.on('search', resolve))
  return { ...tab, session, search, untilQueued }
}

/** Replaces the network for requests that cancel a ticket. */
function interceptCancel(respond: (send: () => Promise<Response>) => Promise<Response>) {
  const realFetch = fetch
  return jest
    .spyOn(globalThis, 'fetch')
    .mockImplementation((input, init) =>
      init?.method === 'DELETE' ? respond(() => realFetch(input, init)) : realFetch(input, init),
    )
}

it('[CLIENT-2140] a new tab shows the search from its first screen, and cancels it for both tabs', async () => {
  using ann = await openTab('ann')
  const options = { pool: 'ann', profile: { name: 'Ann' } }
  ann.search.start('game', options)
  ann.search.start('game', options)
  await ann.untilQueued()

  using newTab = await openTab('ann')
  expect(newTab.results.find(({ session }) => session)?.search.status).toBe('searching')
  newTab.search.cancel()

  for (const tab of [newTab, ann]) {
    await tab.until({ search: IDLE, match: null })
    expect(tab.results.flatMap(({ search }) => search.error ?? [])).toEqual([])
  }
})

it('[CLIENT-2140] a search that its own tab cancels leaves no ticket', async () => {
  using bob = await openTab('bob')
  bob.search.start('game', { pool: 'bob' })
  await bob.until({ search: { status: 'searching' } })
  bob.search.cancel()
  await bob.until({ search: IDLE })

  using newTab = await openTab('bob')
  expect(newTab.search).toMatchObject(IDLE)
})

it('[CLIENT-2141] a rejected search reports why, and the next search clears the error', async () => {
  using cat = await openTab('cat')
  cat.search.start('missing')
  await cat.until({ search: { status: 'idle', error: { message: expect.stringContaining('queue') } } })

  cat.search.start('game', { pool: 'cat' })
  await cat.until({ search: { status: 'searching', error: undefined } })
})

it('[CLIENT-2141] a timeout reaches a tab that did not start the search', async () => {
  const address = await startServer({ timeout_seconds: 1 })
  using dan = await openTab('dan', address)
  using otherTab = await openTab('dan', address)

  // On a busy machine, a search can end before the other tab learns of it.
  await eventually('both tabs show the timeout', () => {
    dan.search.start('game')
    return [dan, otherTab].every(({ results }) =>
      results.some(({ search }) => search.status === 'idle' && search.error?.code === 'ticket_timed_out'),
    )
  })
})

it('[CLIENT-2141] a match that is found during a cancellation appears without waiting for its response', async () => {
  using eve = await openTab('eve')
  using fay = await openTab('fay')
  eve.search.start('game', { pool: 'race' })
  await eve.untilQueued()

  const network = Promise.withResolvers<void>()
  interceptCancel((send) => network.promise.then(send))
  eve.search.cancel()
  await eve.until({ search: { status: 'canceling' } })
  const { id } = await fay.session.play('game', { pool: 'race' })
  await eve.until({ search: IDLE, match: { id } })
  network.resolve()
})

it('[CLIENT-2141] a search continues if its cancellation fails, and can be canceled again', async () => {
  using gus = await openTab('gus')
  gus.search.start('game', { pool: 'gus' })
  await gus.untilQueued()

  const problem = { code: 'forbidden', detail: 'No.' }
  const network = interceptCancel(async () => Response.json(problem, { status: 403 }))
  gus.search.cancel()
  await gus.until({ search: { status: 'searching', error: { code: 'forbidden' } } })

  network.mockRestore()
  gus.search.cancel()
  await gus.until({ search: IDLE })
})

it('[CLIENT-2140, CLIENT-2145] a lobby is not a search, and only a player who was in it at the start returns to it', async () => {
  using hal = await openTab('hal')
  using ivy = await openTab('ivy')
  using joe = await openTab('joe')
  await (await joe.session.createLobby('game')).leave()
  using joeAgain = await openTab('joe')
  await joeAgain.until({ match: null })

  const match = await hal.session.createLobby('game')
  await (await ivy.session.joinLobby(String(match.code))).leave()
  await joe.session.joinLobby(String(match.code))
  await match.start()
  using ivyAgain = await openTab('ivy')
  await ivyAgain.until({ match: null })

  await match.leave()
  using halAgain = await openTab('hal')
  using table = renderHook(useMatch, (await halAgain.until({ match: { id: match.id } })).match)
  await table.until({ ended: { reason: 'left' } })
  expect(ivy.results.filter(({ search }) => search.status !== 'idle')).toEqual([])
})

it('[CLIENT-2140] without React, a late listener learns of the search, and the session can cancel it', async () => {
  using kim = await openTab('kim')
  kim.search.start('game', { pool: 'kim' })
  await kim.untilQueued()

  const nextEvent = () => new Promise((resolve) => kim.session.on('search', resolve))
  expect(await nextEvent()).toEqual({ isWaiting: true, error: undefined })
  await kim.session.cancelSearch()
  expect(await nextEvent()).toEqual({ isWaiting: false, error: undefined })
})

it('[CLIENT-2145] `lastMatch` is set only once a lobby has started, and `cancelSearch` never leaves a match', async () => {
  using lea = await openTab('lea')
  using max = await openTab('max')
  const match = await lea.session.createLobby('game')
  await max.session.joinLobby(String(match.code))
  expect(lea.session.lastMatch).toBeUndefined()

  await match.start()
  await eventually('the ticket shows the start', () => lea.session.lastMatch === match)

  const network = interceptCancel((send) => send())
  await lea.session.cancelSearch()
  expect(network.mock.calls.filter(([, init]) => init?.method === 'DELETE')).toEqual([])
})

it('[CLIENT-2142] the hooks render on a server without a request', () => {
  const network = jest.spyOn(globalThis, 'fetch')
  function App() {
    const { status, search } = useSession(url, useGuest(url).guest)
    return `${status} ${search.status}`
  }

  expect(renderToString(createElement(App))).toBe('connecting idle')
  expect(network).not.toHaveBeenCalled()
})

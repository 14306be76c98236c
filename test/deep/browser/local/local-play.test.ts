// Tests the bundle that games install, after a Vite build. The tests share one file so that the page is built once.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import type { Browser, BrowserContext, Page } from 'playwright-core'
import { build } from 'vite'
import { connect } from '#src/client/index.ts'
import { startMatch } from '#src/testing/index.ts'
import { openBrowser } from '#support/browser/browser.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { readProjectFile, ROOT } from '#support/project-files.ts'
import { ANN, BOB, next, type ProbeName, PROBES, QUEUE, SETTINGS } from './probes.ts'

/** The probes whose results differ, each with the subject of its row in the reference's table. */
const DIFFERENCES: Partial<Record<ProbeName, string>> = {
  'the date in top-level code': 'Top-level code',
  'an error that reveals a saved Math.random': 'Top-level code',
  'the time zone': 'Time zone and language',
  'the locale': 'Time zone and language',
  'a global of the page': 'Globals',
  'a text file': 'Text files',
  'an image': 'Images and other assets',
  'start()': 'Lobbies',
  'updateLobby()': 'Lobbies',
  'remove()': 'Lobbies',
  'the code and the region': 'Lobbies',
  'close()': 'Closing a match',
  'an offer of a rematch': 'Rematches',
}

/** Plain HTTP is not a secure context, so the page lacks the same APIs as a phone that opens a laptop's server. */
const PAGE_URL = 'http://game.test/index.html'
const HOUR_MS = 3_600_000

const cleanup = new AsyncDisposableStack()
let browser: Browser
let outDir: string

beforeAll(async () => {
  outDir = mkdtempSync(join(tmpdir(), 'gamemesh-local-'))
  cleanup.defer(() => rmSync(outDir, { recursive: true }))
  const alias = {
    '@gamemesh/client/local': join(ROOT, 'dist/local/index.js'),
    // A relative import would add the starter to our type check, which is stricter than its own.
    'starter-rules': join(ROOT, 'template/rules.ts'),
  }
  await build({ root: import.meta.dirname, logLevel: 'error', resolve: { alias }, build: { outDir } })
  browser = cleanup.use(await openBrowser())
})
afterAll(() => cleanup.disposeAsync())

/** The tabs of one device share their storage. */
async function newDevice(headers: Record<string, string> = {}): Promise<BrowserContext> {
  const device = await browser.newContext({ timezoneId: 'Pacific/Marquesas', locale: 'ar-EG' })
  await device.route('**', (route) =>
    route.fulfill({ path: join(outDir, new URL(route.request().url()).pathname), headers }),
  )
  return device
}

async function openTab(device: BrowserContext): Promise<Page> {
  const page = await device.newPage()
  await page.goto(PAGE_URL)
  return page
}

/** Calls a function of `page.js`. */
function call<Result>(page: Page, name: string, argument?: unknown): Promise<Result> {
  return page.evaluate(`tab.${name}(${JSON.stringify(argument)})`)
}

const read = (page: Page) => call<{ count: number; nowMs: number; errors: string[] }>(page, 'read')

describe('a local match and a match on a server', () => {
  const names = Object.keys(PROBES) as ProbeName[]
  let page: Page
  let client: Awaited<ReturnType<typeof connect>>

  beforeAll(async () => {
    const MATCH_QUEUES = { probes: { ...QUEUE, rules: join(import.meta.dirname, 'probe-rules.js') } }
    const script = join(import.meta.dirname, 'server.ts')
    const { url } = await cleanup.use(new ProcessCluster({ MATCH_QUEUES }, { script })).addServer()
    client = await connect(url)
    page = await openTab(await newDevice())
  })

  async function probeOnline(name: ProbeName, annId: string, bobId: string) {
    await using ann = await client.start(annId)
    await using bob = await client.start(bobId)

    const lobby = await ann.createLobby('probes', ANN)
    await lobby.updateLobby({ settings: SETTINGS })
    const seats = { ann: lobby, bob: await bob.joinLobby(lobby.code ?? '', BOB) }
    await seats.ann.updateLobby({ ready: true })
    await seats.bob.updateLobby({ ready: true })
    await lobby.start()
    await next(seats.bob, 'started')
    return await PROBES[name](seats)
  }

  /** Each probe has its own players, because a server limits how often one player can join a match. */
  function probeBoth(name: ProbeName) {
    const annId = `ann-${names.indexOf(name)}`
    const bobId = `bob-${names.indexOf(name)}`
    return Promise.all([call(page, 'probe', { name, annId, bobId }), probeOnline(name, annId, bobId)])
  }

  it.each(names.filter((name) => !DIFFERENCES[name]))('[LOCAL-1880] agree on %s', async (name) => {
    const [local, online] = await probeBoth(name)
    expect(local).toEqual(online)
  })

  it.each(names.filter((name) => DIFFERENCES[name]))(
    '[LOCAL-1880] differ on %s, as the reference says',
    async (name) => {
      const [local, online] = await probeBoth(name)
      const reference = readProjectFile('docs/reference/rules-environment.md')
      const [, table] = reference.split('## Differences in local play')
      expect(local).not.toEqual(online)
      expect(table).toContain(`\n| ${DIFFERENCES[name]} |`)
    },
  )
})

it.each([
  { name: 'starter', path: 'template/rules.ts', players: ['ann', 'bob'] },
  { name: 'cards', path: 'examples/cards/rules.js', players: ['ann', 'bob', 'eve'] },
])(
  '[LOCAL-1881] seeded games of $path have the same views and logs as in a test',
  async ({ name, path, players }) => {
    await using device = await newDevice()
    const page = await openTab(device)
    const msPerMove = 1_000

    for (const seed of [1, 2, 3]) {
      const match = await startMatch(join(ROOT, path), { players, seed })
      const startMs = match.nowMs
      const moves: { userId: string; move: unknown }[] = []
      const views = []

      while (!match.endReason) {
        const [userId = ''] = match.turn
        const choices = match.moves(userId)
        const move = choices[(seed * moves.length) % choices.length]
        match.advance(msPerMove)
        match.move(userId, move)
        moves.push({ userId, move })
        views.push(players.map((player) => match.view(player)))
      }

      const logs = players.map((player) => match.log(player))
      expect(await call(page, 'replay', { name, players, seed, startMs, moves, msPerMove })).toEqual({
        views,
        logs,
      })
    }
  },
)

describe('a saved game', () => {
  async function playOneMove(device: BrowserContext): Promise<Page> {
    const page = await openTab(device)
    await call(page, 'openGame')
    expect(await call(page, 'makeMove', 'count')).toBe('moved')
    return page
  }

  async function reload(page: Page): Promise<Page> {
    await page.reload()
    return page
  }

  async function closeAndReopen(page: Page): Promise<Page> {
    await Promise.all([page.waitForEvent('close'), page.close({ runBeforeUnload: true })])
    return openTab(page.context())
  }

  it.each([
    ['a reload', reload],
    ['a closed tab', closeAndReopen],
  ])('[LOCAL-1882] continues its countdown a week after %s', async (_name, leaveAndReturn) => {
    await using device = await newDevice()
    await device.clock.install()
    const before = await playOneMove(device)
    await call(before, 'makeMove', 'timerInAnHour')
    const { nowMs: startMs } = await read(before)
    await device.clock.fastForward(HOUR_MS / 2)

    const after = await leaveAndReturn(before)
    await device.clock.fastForward(7 * 24 * HOUR_MS)
    await call(after, 'openGame')
    const resumed = await read(after)
    expect(resumed).toMatchObject({ count: 1, seen: null })
    expect((resumed.nowMs - startMs) / HOUR_MS).toBeCloseTo(0.5, 1)

    await device.clock.fastForward(0.6 * HOUR_MS)
    expect(await read(after)).toMatchObject({ seen: { type: 'timer' } })
  })

  it('[LOCAL-1883] moves to the tab that opened it last, and returns after a reload', async () => {
    await using device = await newDevice()
    const first = await playOneMove(device)
    const second = await playOneMove(device)

    await eventually('the first tab stops', async () => (await read(first)).errors.length > 0)
    expect(await call(first, 'makeMove', 'count')).toBe('save_conflict')
    expect(await read(first)).toMatchObject({ count: 1, errors: ['save_conflict'] })

    await first.reload()
    expect(await call(second, 'makeMove', 'count')).toBe('moved')
    await waitForSameStorage([first, second])
    await call(first, 'openGame')
    expect(await read(first)).toMatchObject({ count: 3, errors: [] })
  })

  /** A write reaches the other tabs a moment later. */
  function waitForSameStorage(tabs: readonly Page[]) {
    return eventually('the tabs have the same storage', async () => {
      const contents = await Promise.all(
        tabs.map((tab) => tab.evaluate('Object.values(localStorage).sort().join()')),
      )
      return new Set(contents).size === 1
    })
  }

  it('[LOCAL-1883] stays readable, and stops at least one tab, if two tabs open it and move at once', async () => {
    await using device = await newDevice()
    const first = await playOneMove(device)
    const tabs = [first, await openTab(device)]
    await first.reload()

    const race = "tab.openGame(), tab.makeMove('count')"
    await Promise.all(tabs.map((tab) => tab.evaluate(race)))
    const results = await eventually('a tab stops', async () => {
      const current = await Promise.all(tabs.map(read))
      return current.some(({ errors }) => errors.includes('save_conflict')) && current
    })

    await waitForSameStorage(tabs)
    expect(await call(await reload(first), 'openGame')).toBe('opened')
    expect((await read(first)).count).toBe(Math.max(...results.map(({ count }) => count)))
  })

  it('[LOCAL-1884] stops when the storage is full, and resumes from the last save once there is space', async () => {
    await using device = await newDevice()
    const page = await playOneMove(device)
    await call(page, 'fillStorage')

    expect(await call(page, 'makeMove', 'context')).toBe('save_failed')
    expect(await read(page)).toMatchObject({ seen: null, errors: ['save_failed'] })
    expect(await call(page, 'openGame', { storageKey: 'other' })).toMatch(/^save_failed: .* is full/)

    await call(page, 'freeStorage')
    await call(await reload(page), 'openGame')
    expect(await read(page)).toMatchObject({ count: 1, seen: null, errors: [] })
  })

  it('[LOCAL-1884] does not start if the storage is blocked, but a game without a save does', async () => {
    await using device = await newDevice({
      'content-security-policy': 'sandbox allow-scripts',
      'access-control-allow-origin': '*',
    })
    const page = await openTab(device)

    expect(await call(page, 'openGame')).toMatch(/^save_failed: .* is blocked/)
    await page.evaluate('tab.openGame({ storageKey: undefined })')
    expect(await call(page, 'makeMove', 'count')).toBe('moved')
  })
})

it('[LOCAL-1885] a game in a Web Worker runs its timer and its task, and resumes from its own storage', async () => {
  await using device = await newDevice()
  expect(await call(await openTab(device), 'playInWorker')).toEqual(['timer', 'answer'])
})

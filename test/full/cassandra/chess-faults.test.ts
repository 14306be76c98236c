import { randomBytes } from 'node:crypto'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from '@jest/globals'
import type { Browser } from 'playwright-core'
import { startCassandraStore } from '#support/load/cassandra-store.ts'
import { openBrowser } from '#support/browser/browser.ts'
import { PHONE } from '#support/browser/cards-table.ts'
import { ChessPage, playMoves, quickPlay, rematch } from '#support/browser/chess-page.ts'
import { buildChess } from '#support/browser/example-project.ts'
import { takeScreenshots } from '#support/browser/screenshots.ts'
import { CapacityProxy } from '#support/capacity-proxy.ts'
import { type Address, ProcessCluster, waitForRegions } from '#support/cluster.ts'
import { freePorts } from '#support/ports.ts'

const STALL_MS = 20_000
const MAX_LOSS_MS = 3_000
const INCREMENT_MS = 2_000
const FAR_LATENCY_MS = 700
const TIMEOUT_MS = 600_000

async function addRegion(cluster: ProcessCluster, main: Address, region: string) {
  const PORT = String(await freePorts(1))
  return cluster.addRegion(main, region, { PORT, PLAYER_URL: `http://127.0.0.1:${PORT}` })
}

/** All regions are equally near on one machine, so this delays the latency probes of the other servers. */
async function openNearby(browser: Browser, url: string, name?: string): Promise<ChessPage> {
  const page = await browser.newPage({ ...PHONE, reducedMotion: 'reduce' })
  await page.route(
    ({ origin, pathname }) => pathname === '/game/regions' && origin !== new URL(url).origin,
    (route) => sleep(FAR_LATENCY_MS).then(() => route.continue()),
  )
  return ChessPage.open(page, url, name)
}

/**
 * Plays a turn, and returns how much more the player's clock was charged than the player took. The page rounds its
 * clocks, so the result is accurate to a second.
 */
async function playTurn(
  player: ChessPage,
  color: 'White' | 'Black',
  beforeMs: number,
  act: () => Promise<void>,
) {
  await player.sees('Your turn')
  const seenAtMs = performance.now()
  const moveCount = await player.moves.count()

  await act()
  const thinkingMs = performance.now() - seenAtMs

  await player.moves.nth(moveCount).waitFor({ timeout: 3 * STALL_MS })
  return Math.round(beforeMs + INCREMENT_MS - (await player.clockMs(color)) - thinkingMs)
}

it(
  '[GAME-860] a blitz game survives a killed region and a stalled store, and neither costs a clock more than 3 s',
  async () => {
    await using cleanup = new AsyncDisposableStack()
    const project = await buildChess()
    cleanup.defer(() => rmSync(project, { recursive: true }))

    await using store = await startCassandraStore()
    using proxy = await CapacityProxy.start(store.env.CASSANDRA_HOSTS)
    const settings = {
      ...store.env,
      CASSANDRA_HOSTS: proxy.address,
      PLAYER_KEY: randomBytes(32).toString('hex'),
      MATCH_QUEUES: join(project, 'queues.json'),
      GAME_DIR: join(project, 'dist'),
    }
    await using cluster = new ProcessCluster(settings, { script: join(project, 'server.ts') })
    const main = await cluster.addServer()
    const eu = await addRegion(cluster, main, 'eu')
    await addRegion(cluster, main, 'us')
    await waitForRegions(eu.url, ['eu', 'us'])
    await using browser = await openBrowser()

    // The pages come from eu too, so they lose the only address that they were given.
    const [white, black] = await quickPlay(
      await openNearby(browser, eu.url, 'Vera'),
      await openNearby(browser, eu.url, 'Mikhail'),
    )
    const spectator = await openNearby(browser, await white.spectatorLink())
    const pages = [white.page, black.page, spectator.page]
    await white.move('e2e4')
    await spectator.sees('Black to move')

    /** Plays Black, White and Black. The fault begins just before White's move. Returns what each clock lost. */
    async function playThrough(fault: () => unknown, [before, during, after]: [string, string, string]) {
      const whiteMs = await white.clockMs('White')
      const blackLoss = async () => {
        await black.move(before)
        const blackMs = await black.clockMs('Black')
        await black.page.getByText('Your turn').waitFor({ timeout: 3 * STALL_MS })
        return playTurn(black, 'Black', blackMs, () => black.sendMove(after))
      }
      const whiteLoss = playTurn(white, 'White', whiteMs, async () => {
        await fault()
        await white.sendMove(during)
      })
      return Promise.all([whiteLoss, blackLoss()])
    }

    const sockets: string[] = []
    for (const { page } of [white, black]) page.on('websocket', (socket) => sockets.push(socket.url()))
    const killLossesMs = await playThrough(() => eu.kill(), ['e7e5', 'f1c4', 'b8c6'])
    await white.move('d1h5')
    await spectator.button('h5, White queen').waitFor()
    expect(sockets.filter((url) => !url.includes(`:${eu.port}/`)).length).toBeGreaterThanOrEqual(2)
    await takeScreenshots(pages, 'killed')

    const stalled = Promise.withResolvers<void>()
    const stall = async () => {
      await stalled.promise
      proxy.capacity = 0
      const beforeMs = await white.clockMs('White')
      await sleep(STALL_MS)
      const shownMs = await Promise.all([white, black, spectator].map((viewer) => viewer.clockMs('White')))
      for (const viewer of [white, black, spectator]) await viewer.sees('The clocks are paused')
      await takeScreenshots(pages, 'stalled')
      proxy.capacity = Infinity
      return shownMs.map((clockMs) => beforeMs - clockMs)
    }
    const [stallLossesMs, shownLossesMs] = await Promise.all([
      playThrough(stalled.resolve, ['d7d6', 'd2d3', 'g8f6']),
      stall(),
    ])
    console.log(JSON.stringify({ killLossesMs, stallLossesMs, shownLossesMs }))
    for (const lossMs of [...killLossesMs, ...stallLossesMs, ...shownLossesMs])
      expect(lossMs).toBeLessThanOrEqual(MAX_LOSS_MS)

    await white.move('h5f7')
    await Promise.all([white.sees('You win'), black.sees('You lose'), spectator.sees('White wins')])
    expect(await spectator.status()).toMatch(/checkmate/i)
    await takeScreenshots(pages, 'checkmate')

    await playMoves(await rematch(black, white), 'd2d4 d7d5')
    await takeScreenshots(pages, 'rematch')
  },
  TIMEOUT_MS,
)

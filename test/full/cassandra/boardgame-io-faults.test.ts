import { randomBytes } from 'node:crypto'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from '@jest/globals'
import type { Browser, Page } from 'playwright-core'
import {
  bid,
  buildAuction,
  click,
  expectSameEnd,
  openMenu,
  playUntil,
  readHand,
  readRounds,
  ROUNDS,
  sees,
  waitForRounds,
} from '#support/browser/auction-page.ts'
import { openBrowser } from '#support/browser/browser.ts'
import { PHONE } from '#support/browser/cards-table.ts'
import { requireTwoPlayers } from '#support/browser/generated-game.ts'
import { takeScreenshots } from '#support/browser/screenshots.ts'
import { type Address, ProcessCluster, waitForRegions } from '#support/cluster.ts'
import { startCassandraStore } from '#support/load/cassandra-store.ts'
import { freePorts } from '#support/ports.ts'

const FAR_LATENCY_MS = 700

/** A reconnect can be over before the test polls the page, so the page records what its board has said. */
const RECORD_STATUSES = `
  window.statuses = []
  new MutationObserver(() => {
    const text = document.querySelector('.board [role=status]')?.textContent
    if (text && text !== statuses.at(-1)) statuses.push(text)
  }).observe(document, { subtree: true, childList: true, characterData: true })`

interface Player {
  readonly page: Page
  /** Every frame, and every response of the API. A response that was cut off is empty. */
  readonly received: Promise<string>[]
  readonly socketUrls: string[]
}

async function addRegion(cluster: ProcessCluster, main: Address, region: string) {
  const PORT = String(await freePorts(1))
  return cluster.addRegion(main, region, { PORT, PLAYER_URL: `http://127.0.0.1:${PORT}` })
}

/** All regions are equally near on one machine, so this delays the latency probes of the other servers. */
async function searchNearby(browser: Browser, url: string, name: string): Promise<Player> {
  const page = await browser.newPage({ ...PHONE, reducedMotion: 'reduce' })
  await page.route(
    ({ origin, pathname }) => pathname === '/game/regions' && origin !== new URL(url).origin,
    (route) => sleep(FAR_LATENCY_MS).then(() => route.continue()),
  )
  await page.addInitScript(RECORD_STATUSES)

  const player: Player = { page, received: [], socketUrls: [] }
  page.on('response', (response) => {
    if (response.request().resourceType() === 'fetch') player.received.push(response.text().catch(() => ''))
  })
  page.on('websocket', (socket) => {
    player.socketUrls.push(socket.url())
    socket.on('framereceived', ({ payload }) => player.received.push(Promise.resolve(String(payload))))
  })

  await openMenu(page, url, name)
  await click(page, 'Quick play')
  return player
}

/**
 * Searches everything that a player has received for what the finished game shows to have been secret at the time.
 * Gems have names, and every number in `G` is a card.
 */
async function expectNoLeak({ page, received }: Player, hand: readonly number[]): Promise<void> {
  const rounds = await readRounds(page)
  const anyGem = new RegExp(rounds.map(({ gem }) => gem).join('|'), 'g')
  const checkedRounds = new Set<number>()

  function checkView(G: { rounds: unknown[] }) {
    const played = G.rounds.length
    const knownGems = rounds.slice(0, played + 1).map(({ gem }) => gem)
    const knownCards = [...hand, ...rounds.slice(0, played).map(({ theirs }) => theirs)]
    const json = JSON.stringify(G)

    expect(knownGems).toEqual(expect.arrayContaining(json.match(anyGem) ?? []))
    expect(knownCards).toEqual(expect.arrayContaining((json.match(/(?<=[[:,])\d+/g) ?? []).map(Number)))
    checkedRounds.add(played)
  }

  for (const message of (await Promise.all(received)).filter(Boolean)) {
    const withoutViews = JSON.parse(message, (key, value) => (key === 'G' ? checkView(value) : value))
    expect(JSON.stringify(withoutViews)).not.toMatch(anyGem)
    expect(JSON.stringify(withoutViews)).not.toMatch(/"(hand|bid|deck|args|seed|prngstate)\\*"/)
  }
  expect(checkedRounds.size).toBe(ROUNDS + 1)
}

it('[BGIO-2530] [BGIO-2531] a game survives a reload and a killed region, and no player receives a secret', async () => {
  await using cleanup = new AsyncDisposableStack()
  const project = cleanup.adopt(await buildAuction(), (path) => rmSync(path, { recursive: true }))
  requireTwoPlayers(project)

  await using store = await startCassandraStore()
  const settings = {
    ...store.env,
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
  const vera = await searchNearby(browser, eu.url, 'Vera')
  const kofi = await searchNearby(browser, eu.url, 'Kofi')
  const pages = [vera.page, kofi.page] as const
  const hands = await Promise.all([readHand(vera.page), readHand(kofi.page)])
  await playUntil(pages, 1)

  // Vera reloads while her bid is stored but still secret.
  await bid(vera.page)
  await sees(kofi.page, 'Has bid')
  await vera.page.reload()
  await sees(vera.page, `You bid ${hands[0].at(-2)}. Waiting for Kofi…`)
  await bid(kofi.page)
  await waitForRounds(pages, 2)

  // One bid is stored before the crash. The region is frozen first, so that the other is in flight when it dies.
  await bid(kofi.page)
  await sees(vera.page, 'Has bid')
  for (const { socketUrls } of [vera, kofi]) expect(socketUrls.at(-1)).toContain(`:${eu.port}/`)
  for (const page of pages) await page.evaluate('statuses.length = 0')
  eu.freeze()
  await bid(vera.page)
  await eu.kill()
  await takeScreenshots(pages, 'auction-killed')
  await waitForRounds(pages, 3)

  await playUntil(pages, ROUNDS)
  await expectSameEnd(pages, hands)
  for (const { page, socketUrls } of [vera, kofi]) {
    expect(socketUrls.at(-1)).not.toContain(`:${eu.port}/`)
    expect(await page.evaluate('statuses.join()')).toMatch(/Reconnecting….*Choose your bid/)
  }
  await expectNoLeak(vera, hands[0])
  await expectNoLeak(kofi, hands[1])
})

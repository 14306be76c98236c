import { readFileSync } from 'node:fs'
import { mkdtemp } from 'node:fs/promises'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, it } from '@jest/globals'
import type { Browser, BrowserContextOptions, Page } from 'playwright-core'
import { type LocalCluster, startCluster } from '../e2e/backend/live-server.ts'
import { eventually } from '../e2e/gamemesh-process.ts'
import { ExampleProcess } from '../e2e/mesh/example-process.ts'
import { freePorts } from '../support/ports.ts'
import { openBrowser } from './browser.ts'

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')
const PHONE = { width: 390, height: 760 }

let cluster: LocalCluster
let example: ExampleProcess
let browser: Browser
let url: string
let screenshots: string

beforeAll(async () => {
  cluster = await startCluster()
  const port = await freePorts(1)
  example = new ExampleProcess('tug-of-war', String(port))
  await example.waitForLine(/^Tug of War: /)
  url = `http://localhost:${port}/?server=${cluster.url}`
  browser = await openBrowser()
  screenshots = await mkdtemp(join(tmpdir(), 'gamemesh-tug-of-war-'))
})

afterAll(async () => {
  await browser.close()
  await example.stopped()
  await cluster.close()
})

beforeEach(async () => {
  for (const region of ['eu', 'us']) cluster.release(region)
  await eventually('both regions run', async () => {
    const { regions } = (await (await fetch(`${cluster.url}/game/regions`)).json()) as { regions: unknown[] }
    return regions.length === 2 || undefined
  })
})

/** A player of the team, in a browser window of its own, with one pull. */
async function enter(
  rope: string,
  team: string,
  region: string,
  options: BrowserContextOptions = {},
): Promise<Page> {
  const page = await (await browser.newContext(options)).newPage()
  await page.clock.install()
  await page.goto(`${url}#${rope}`)
  await page.getByRole('button', { name: `Pull for ${team}` }).click()
  await page.locator('#place', { hasText: region }).waitFor()
  return page
}

it('[GAME-1] two players pull in two regions; one region is killed meanwhile, and every pull counts', async () => {
  const red = await enter('hemp', 'red', 'eu', {
    colorScheme: 'light',
    viewport: { width: 900, height: 700 },
  })
  const blue = await enter('hemp', 'blue', 'us', { colorScheme: 'dark', viewport: PHONE, hasTouch: true })
  let pulls = 1
  const moved = red.getByText(/^eu -> us/)
  cluster.kill('eu')
  while (!(await moved.isVisible())) {
    await red.keyboard.press('a')
    pulls += 1
  }
  for (let tap = 0; tap < 9; tap++) await blue.getByRole('button').tap()
  const [, counted] =
    /^eu -> us, \d+\.\d s, all your (\d+) pulls are there$/.exec(await moved.innerText()) ?? []
  expect(Number(counted)).toBeGreaterThan(0)
  for (const page of [red, blue]) {
    await page.locator('#red', { hasText: new RegExp(`^${pulls}$`) }).waitFor()
    await page.locator('#blue', { hasText: /^10$/ }).waitFor()
    await page.evaluate(AXE)
    const { violations } = await page.evaluate<{ violations: readonly { id: string }[] }>('axe.run()')
    expect(violations.map(({ id }) => id)).toEqual([])
    expect(await page.evaluate('document.documentElement.scrollWidth > innerWidth')).toBe(false)
  }
  await red.screenshot({ path: join(screenshots, 'red.png') })
  await blue.screenshot({ path: join(screenshots, 'blue.png') })
})

it('[CLIENT-2] [CLIENT-3] a tab that was frozen for an hour, while its region died, plays on and has lost nothing', async () => {
  const page = await enter('silk', 'blue', 'us')
  const debug = await page.context().newCDPSession(page)
  await page.keyboard.press('a')
  // A frozen tab runs nothing. Only tabs in the background can be frozen, and here all are in front.
  await debug.send('Debugger.enable')
  await debug.send('Debugger.pause')
  cluster.kill('us')
  await eventually('us is gone', async () => {
    const { regions } = (await (await fetch(`${cluster.url}/game/regions`)).json()) as { regions: unknown[] }
    return regions.length === 1 || undefined
  })
  await debug.send('Debugger.resume')
  await page.clock.fastForward('01:00:00')
  await page.keyboard.press('a')
  await page.getByText(/^us -> eu, .* all your \d pulls are there$/).waitFor()
  expect(await page.locator('#place').innerText()).toBe('you play in eu')
  const player = await page.evaluate<string>('sessionStorage.silk')
  await eventually('all pulls are stored', async () => {
    const { score } = (await (await fetch(`${cluster.url}/game/players/${player}`)).json()) as {
      score: number
    }
    return score === 3 || undefined
  })
})

it('[GAME-3] the page is one file of at most 150 lines', () => {
  const page = readFileSync(new URL('../../examples/tug-of-war/index.html', import.meta.url), 'utf8')
  expect(page.trimEnd().split('\n').length).toBeLessThanOrEqual(150)
})

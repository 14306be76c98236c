import { mkdtemp } from 'node:fs/promises'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import type { Browser } from 'playwright-core'
import type { EpidemicOptions } from '../../../src/lab/simulator/epidemic/options.ts'
import { runEpidemic } from '../../../src/lab/simulator/epidemic/epidemic.ts'
import { toParameters } from '../../../src/lab/simulator/serve/parameters.ts'
import { resultHash } from '../../../src/lab/simulator/report/result-hash.ts'
import { type SimulatorServer, serveSimulator } from '../../../src/lab/simulator/serve/serve-simulator.ts'
import { openBrowser } from '../../support/browser/browser.ts'
import {
  choose,
  nodeColor,
  readCoverage,
  nodePosition,
  playToEnd,
  readReport,
  setField,
  readStatus,
  REDUCED_MOTION,
  dragAcrossLinks,
  visitSimulator,
} from './sim-visit.ts'

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')
const PHONE = { width: 400, height: 800 }

let server: SimulatorServer
let browser: Browser
let screenshots: string
const pageErrors: unknown[] = []

beforeAll(async () => {
  server = await serveSimulator({ host: '127.0.0.1', port: 0, onError: (error) => pageErrors.push(error) })
  browser = await openBrowser()
  screenshots = await mkdtemp(join(tmpdir(), 'gamemesh-sim-page-'))
})

afterAll(async () => {
  await browser.close()
  await server.close()
  expect(pageErrors).toEqual([])
})

describe('the live page', () => {
  it('runs a simulation to convergence, without errors or requests to other hosts', async () => {
    const { page, browserErrors, hosts } = await visitSimulator(browser, server.url, {})
    await choose(page, 'Speed', '1000')
    await page.getByRole('status').getByText('Converged after').waitFor()
    expect(await readCoverage(page)).toBe('40 of 40 (100%)')
    expect(browserErrors).toEqual([])
    expect([...hosts]).toEqual([new URL(server.url).host])
    await page.close()
  })

  it.each<EpidemicOptions>([
    { seed: 11 },
    { nodes: 100, strategy: 'push-pull', topology: 'small-world', drop: 0.3, seed: 5 },
    {
      nodes: 64,
      fanout: 2,
      strategy: 'pull',
      topology: 'grid',
      latency: { kind: 'exponential', meanMs: 20 },
    },
    {
      nodes: 33,
      strategy: 'rumor',
      topology: 'two-regions',
      latency: { kind: 'log-normal', medianMs: 9, sigma: 1 },
    },
    { nodes: 20_000, fanout: 4, strategy: 'push', latency: { kind: 'regions' } },
  ])('[SIMS-8] produces the same report as Node and the server: %j', async (options) => {
    const { page } = await visitSimulator(browser, server.url)
    const { latency } = options
    if (options.nodes !== undefined) await setField(page, 'Nodes', String(options.nodes))
    if (options.fanout !== undefined) await setField(page, 'Fanout', String(options.fanout))
    if (options.drop !== undefined) await setField(page, 'Loss', String(options.drop))
    if (options.strategy) await choose(page, 'Strategy', options.strategy)
    if (options.topology) await choose(page, 'Topology', options.topology)
    if (latency) await choose(page, 'Latency', latency.kind)
    if (latency?.kind === 'log-normal') {
      await setField(page, 'Median (ms)', String(latency.medianMs))
      await setField(page, 'Sigma', String(latency.sigma))
    }
    if (options.seed !== undefined) await setField(page, 'Seed', String(options.seed))
    await playToEnd(page)
    const same: EpidemicOptions = {
      nodes: 40,
      latency: { kind: 'uniform', fromMs: 5, toMs: 50 },
      ...options,
    }
    const report = JSON.stringify(runEpidemic(same))
    expect(await readReport(page)).toBe(report)
    expect(await page.locator('#hash').innerText()).toBe(resultHash(runEpidemic(same)))
    const byServer = await fetch(new URL(`/api/stats?${toParameters(same)}`, server.url))
    expect(await byServer.text()).toBe(`${report}\n`)
    const link = await page.getByRole('link', { name: '/api/stats' }).evaluate((a) => a.getAttribute('href'))
    expect(await (await fetch(new URL(link ?? '', server.url))).text()).toBe(`${report}\n`)
    await page.close()
  })

  it('reruns with different settings', async () => {
    const { page } = await visitSimulator(browser, server.url)
    await setField(page, 'Nodes', '25')
    expect(await readCoverage(page)).toBe('1 of 25 (4%)')
    await playToEnd(page)
    const baseline = await readReport(page)
    await setField(page, 'Fanout', '6')
    await playToEnd(page)
    const wide = await readReport(page)
    expect(wide).not.toBe(baseline)
    await setField(page, 'Loss', '1')
    await playToEnd(page)
    expect(await readStatus(page)).toBe('Not converged: the message reached 1 of 25 live nodes.')
    expect(await page.locator('#drop-text').innerText()).toBe('100%')
    await page.close()
  })

  it('names an invalid setting and keeps the previous run', async () => {
    const { page, browserErrors } = await visitSimulator(browser, server.url)
    await setField(page, 'Fanout', '99')
    await page.getByRole('alert').getByText('fanout is 99').waitFor()
    expect(await page.getByLabel('Fanout').getAttribute('aria-invalid')).toBe('true')
    await setField(page, 'Nodes', '2000000')
    await page.getByRole('alert').getByText('nodes is 2000000; allowed: at most 1000000').waitFor()
    expect(await readCoverage(page)).toBe('1 of 40 (2.5%)')
    await setField(page, 'Nodes', '200')
    expect(await readCoverage(page)).toBe('1 of 200 (0.5%)')
    expect(await page.getByRole('alert').innerText()).toBe('')
    expect(browserErrors).toEqual([])
    await page.close()
  })
})

describe('the mouse controls', () => {
  it('[SIMS-12] partition a node, which stops receiving updates until its links are healed', async () => {
    const nodes = 8
    const { page } = await visitSimulator(browser, server.url)
    await setField(page, 'Nodes', String(nodes))
    const uninformedColor = await nodeColor(page, nodes, 5)
    await dragAcrossLinks(page, nodes, 5)
    expect(await readStatus(page)).toBe('Cut 7 links.')
    await choose(page, 'Speed', '5000')
    await page.getByRole('button', { name: 'Play' }).click()
    await page.waitForFunction(
      () => Number.parseFloat(document.querySelector('#time-text')?.textContent ?? '') > 3000,
    )
    await page.getByRole('button', { name: 'Pause' }).click()
    expect(await readCoverage(page)).toBe('7 of 8 (87.5%)')
    expect(await nodeColor(page, nodes, 5)).toBe(uninformedColor)
    expect(await nodeColor(page, nodes, 4)).not.toBe(uninformedColor)
    await page.screenshot({ path: join(screenshots, 'cut-off.png') })
    await page.getByRole('radio', { name: 'Heal links' }).check()
    await dragAcrossLinks(page, nodes, 5)
    expect(await readStatus(page)).toBe('Healed 7 links.')
    await playToEnd(page)
    expect(await readStatus(page)).toMatch(/^Converged after/)
    expect(await nodeColor(page, nodes, 5)).toBe(await nodeColor(page, nodes, 4))
    await page.close()
  })

  it('[SIMS-12] kill and restart nodes, and choose where a run starts', async () => {
    const { page } = await visitSimulator(browser, server.url)
    const click = async (node: number) => {
      const { x, y } = await nodePosition(page, 40, node)
      await page.mouse.click(x, y)
    }
    await page.getByRole('radio', { name: 'Kill or revive' }).check()
    await click(17)
    expect(await readStatus(page)).toBe('Killed node 17.')
    expect(await page.locator('#coverage-text').innerText()).toBe('At 0 ms: 1 of 40 nodes informed, 1 dead.')
    await click(17)
    expect(await readStatus(page)).toBe('Revived node 17 with empty state.')
    await click(3)
    await page.getByRole('radio', { name: 'Start here' }).check()
    await click(30)
    expect(await page.locator('#node-text').innerText()).toBe('Node 30 received the message at 0 ms.')
    await playToEnd(page)
    expect(JSON.parse((await readReport(page)) ?? '')).toMatchObject({
      broadcasts: [{ origin: 30 }],
      live: 39,
      reached: 39,
    })
    await page.close()
  })
})

describe('the keyboard controls', () => {
  it('[SIMS-12] kill, partition and heal nodes by number', async () => {
    const { page } = await visitSimulator(browser, server.url)
    const press = async (name: string) => {
      await page.getByRole('button', { name, exact: true }).focus()
      await page.keyboard.press('Enter')
    }
    await page.getByLabel('Node', { exact: true }).focus()
    await page.keyboard.press('ArrowUp')
    expect(await page.locator('#node-text').innerText()).toBe('Node 1 has not received the message yet.')
    await press('Kill')
    expect(await readStatus(page)).toBe('Killed node 1.')
    await press('Revive')
    await press('Isolate')
    expect(await readStatus(page)).toBe('Cut 39 links.')
    await page.getByLabel('Link to node').fill('2')
    await press('Heal link')
    expect(await readStatus(page)).toBe('Healed 1 link.')
    await press('Heal all links')
    expect(await readStatus(page)).toBe('Healed 38 links.')
    await press('Cut it in two')
    expect(await readStatus(page)).toBe('Cut 400 links.')
    await press('Step')
    await press('Step')
    await press('Restart')
    expect(await page.locator('#time-text').innerText()).toBe('0 ms')
    await choose(page, 'Speed', '5000')
    await press('Play')
    await page.getByText('20 of 40 (50%)').waitFor()
    await press('Pause')
    await page.close()
  })

  it("[SIMS-12] rewind time and show each node's state at that moment", async () => {
    const { page } = await visitSimulator(browser, server.url)
    await playToEnd(page)
    await page.getByText('Node states').first().click()
    await page.locator('#nodes-table tr').first().waitFor()
    const states = async () =>
      (await page.locator('#nodes-table tr').allInnerTexts()).map((row) => row.split('\t')[1])
    expect(new Set(await states())).toEqual(new Set(['informed']))
    await page.getByRole('slider', { name: 'Time' }).focus()
    await page.keyboard.press('Home')
    expect(await page.locator('#time-text').innerText()).toBe('0 ms')
    expect(await states()).toEqual(['informed', ...Array.from({ length: 39 }, () => 'uninformed')])
    await page.keyboard.press('PageUp')
    const later = (await states()).filter((state) => state === 'informed').length
    expect(later).toBeGreaterThan(1)
    expect(later).toBeLessThan(40)
    expect(await readCoverage(page)).toContain(`${later} of 40`)
    await page.keyboard.press('End')
    expect(await readCoverage(page)).toBe('40 of 40 (100%)')
    await page.close()
  })
})

describe('the appearance of the live page', () => {
  it('stays responsive with 100,000 nodes', async () => {
    const { page, browserErrors } = await visitSimulator(browser, server.url)
    await setField(page, 'Nodes', '100000')
    expect(await readStatus(page)).toContain('Each square represents many nodes')
    await page.getByRole('button', { name: 'Play' }).click()
    await page.getByRole('button', { name: 'Pause' }).click()
    await page.getByRole('button', { name: 'Kill' }).click()
    expect(await readStatus(page)).toBe('Killed node 0.')
    await page.getByRole('button', { name: 'Restart' }).click()
    await playToEnd(page)
    expect(await readCoverage(page)).toBe('100,000 of 100,000 (100%)')
    await page.screenshot({ path: join(screenshots, 'large.png'), fullPage: true })
    expect(browserErrors).toEqual([])
    await page.close()
  })

  it.each(['light', 'dark'] as const)(
    'is accessible and fits a phone screen in the %s theme',
    async (colorScheme) => {
      // The accessibility check is an injected script, which the page's content security policy would block.
      const options = { ...REDUCED_MOTION, viewport: PHONE, colorScheme, bypassCSP: true }
      const { page } = await visitSimulator(browser, server.url, options)
      await playToEnd(page)
      await setField(page, 'Fanout', '0')
      await page.getByText('Node states').first().click()
      await page.getByText('Report as JSON').click()
      expect(await page.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(PHONE.width)
      await page.evaluate(AXE)
      const { violations } = await page.evaluate<{ violations: readonly { id: string; help: string }[] }>(
        'axe.run()',
      )
      expect(violations.map(({ id, help }) => `${id}: ${help}`)).toEqual([])
      await page.screenshot({ path: join(screenshots, `phone-${colorScheme}.png`), fullPage: true })
      await page.close()
    },
  )

  it('explains where to find the results when JavaScript is disabled', async () => {
    const context = await browser.newContext({ javaScriptEnabled: false })
    const page = await context.newPage()
    await page.goto(server.url)
    await page.locator('noscript p').waitFor()
    await context.close()
  })
})

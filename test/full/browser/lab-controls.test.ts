import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import type { Browser, BrowserContextOptions } from 'playwright-core'
import type { EpidemicOptions } from '#src/lab/simulator/epidemic/options.ts'
import { runEpidemic } from '#src/lab/simulator/epidemic/epidemic.ts'
import { toParameters } from '#src/lab/simulator/serve/parameters.ts'
import { resultHash } from '#src/lab/simulator/report/result-hash.ts'
import { type SimulatorServer, serveSimulator } from '#src/lab/simulator/serve/serve-simulator.ts'
import { MAX_DRAWN_NODES } from '#web/lab/stage/layout.ts'
import { expectAccessibleInBothThemes } from '#support/browser/accessibility.ts'
import { openBrowser } from '#support/browser/browser.ts'
import {
  choose,
  nodeColor,
  readCoverage,
  nodePosition,
  playFor,
  playToEnd,
  readReport,
  setField,
  readStatus,
  dragAcrossLinks,
} from '#support/browser/lab-page.ts'
import { visit, type Visit } from '#support/browser/visit.ts'

const PHONE = { width: 400, height: 800 }

let server: SimulatorServer
let browser: Browser
const pageErrors: unknown[] = []

beforeAll(async () => {
  server = await serveSimulator({ host: '127.0.0.1', port: 0, onError: (error) => pageErrors.push(error) })
  browser = await openBrowser()
})

afterAll(async () => {
  await browser.close()
  await server.close()
  expect(pageErrors).toEqual([])
})

/** With reduced motion, which is the default here, the Lab does not play until the test starts it. */
async function openLab(options?: BrowserContextOptions): Promise<Visit> {
  const opened = await visit(browser, server.url, options)
  await opened.page.getByText('nodes informed').waitFor()
  return opened
}

describe('the live page', () => {
  it('runs a simulation to convergence, without errors or requests to other hosts', async () => {
    const { page, browserErrors, hosts } = await openLab({ reducedMotion: 'no-preference' })
    await choose(page, 'Speed', '5000')
    await page.getByRole('status').getByText('Converged after').waitFor()
    expect(await readCoverage(page)).toBe('40 of 40 (100%)')
    expect(browserErrors).toEqual([])
    expect([...hosts]).toEqual([new URL(server.url).host])
    await page.close()
  })

  it('[SIMS-8] produces the same report as Node and the server after each change of the settings', async () => {
    const { page, browserErrors } = await openLab()
    let options: EpidemicOptions = { latency: { kind: 'uniform', fromMs: 5, toMs: 50 } }
    const expectRunWith = async (changes: EpidemicOptions) => {
      options = { ...options, ...changes }
      const report = runEpidemic(options)
      await playToEnd(page)
      expect(await readReport(page)).toBe(JSON.stringify(report))
      expect(await page.locator('#hash').innerText()).toBe(resultHash(report))

      const link = await page.getByRole('link', { name: '/api/stats' }).getAttribute('href')
      for (const path of [link ?? '', `/api/stats?${toParameters(options)}`])
        expect(await (await fetch(new URL(path, server.url))).text()).toBe(`${JSON.stringify(report)}\n`)
    }

    await setField(page, 'Nodes', '25')
    expect(await readCoverage(page)).toBe('1 of 25 (4%)')
    await setField(page, 'Loss', '0.3')
    expect(await page.locator('#drop-text').innerText()).toBe('30%')
    await setField(page, 'Seed', '5')
    await choose(page, 'Strategy', 'push-pull')
    await choose(page, 'Topology', 'small-world')
    await expectRunWith({ nodes: 25, drop: 0.3, seed: 5, strategy: 'push-pull', topology: 'small-world' })

    await setField(page, 'Fanout', '2')
    await choose(page, 'Strategy', 'rumor')
    await choose(page, 'Topology', 'two-regions')
    await choose(page, 'Latency', 'log-normal')
    await setField(page, 'Median (ms)', '9')
    await setField(page, 'Sigma', '1')
    await expectRunWith({
      fanout: 2,
      strategy: 'rumor',
      topology: 'two-regions',
      latency: { kind: 'log-normal', medianMs: 9, sigma: 1 },
    })

    expect(browserErrors).toEqual([])
    await page.close()
  })

  it('names an invalid setting and keeps the previous run', async () => {
    const { page, browserErrors } = await openLab()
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
    const { page } = await openLab()
    await setField(page, 'Nodes', String(nodes))
    const uninformedColor = await nodeColor(page, nodes, 5)
    await dragAcrossLinks(page, nodes, 5)
    expect(await readStatus(page)).toBe('Cut 7 links.')
    await playFor(page, 2_000)
    expect(await readCoverage(page)).toBe('7 of 8 (87.5%)')
    expect(await nodeColor(page, nodes, 5)).toBe(uninformedColor)
    expect(await nodeColor(page, nodes, 4)).not.toBe(uninformedColor)
    await page.getByRole('radio', { name: 'Heal links' }).check()
    await dragAcrossLinks(page, nodes, 5)
    expect(await readStatus(page)).toBe('Healed 7 links.')
    await playToEnd(page)
    expect(await readStatus(page)).toMatch(/^Converged after/)
    expect(await nodeColor(page, nodes, 5)).toBe(await nodeColor(page, nodes, 4))
    await page.close()
  })

  it('[SIMS-12] kill and restart nodes, and choose where a run starts', async () => {
    const { page } = await openLab()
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
    const { page } = await openLab()
    const press = (name: string) => page.getByRole('button', { name, exact: true }).press('Enter')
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
    await playFor(page, 2_000)
    expect(await readCoverage(page)).toBe('20 of 40 (50%)')
    await page.close()
  })

  it("[SIMS-12] rewind time and show each node's state at that moment", async () => {
    const { page } = await openLab()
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
  it('[SIMS-8] groups the nodes of a large network, and still produces the same report as Node', async () => {
    const nodes = MAX_DRAWN_NODES + 1
    const { page, browserErrors } = await openLab()
    await setField(page, 'Nodes', String(nodes))
    await choose(page, 'Latency', 'regions')
    expect(await readStatus(page)).toContain('Each square represents many nodes')

    await playToEnd(page)
    expect(await readReport(page)).toBe(JSON.stringify(runEpidemic({ nodes, latency: { kind: 'regions' } })))
    await page.getByRole('button', { name: 'Kill' }).click()
    expect(await readStatus(page)).toBe('Restarted the run. Killed node 0.')
    expect(browserErrors).toEqual([])
    await page.close()
  })

  it('is accessible in both themes, and fits a phone screen', async () => {
    const { page } = await openLab({ viewport: PHONE })
    await setField(page, 'Nodes', '8')
    await playToEnd(page)
    await setField(page, 'Fanout', '0')
    await page.getByText('Node states').first().click()
    await page.getByText('Report as JSON').click()
    await expectAccessibleInBothThemes(page)
    await page.close()
  })

  it('explains where to find the results when JavaScript is disabled', async () => {
    const context = await browser.newContext({ javaScriptEnabled: false })
    const page = await context.newPage()
    await page.goto(server.url)
    await page.locator('noscript p').waitFor()
    await context.close()
  })
})

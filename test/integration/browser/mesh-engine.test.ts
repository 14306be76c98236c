import { once } from 'node:events'
import { createServer } from 'node:http'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import type { Browser } from 'playwright-core'
import { DEFAULT_CLUSTER } from '#src/lab/simulator/cluster/cluster-options.ts'
import { runCluster } from '#src/lab/simulator/cluster/run/cluster-run.ts'
import { collectModules } from '#support/browser-modules.ts'
import { openBrowser } from '#support/browser/browser.ts'

const SOURCES = fileURLToPath(new URL('../../../src/', import.meta.url))
const ENTRY = 'lab/simulator/cluster/run/cluster-run.ts'
const EMPTY_PAGE = '<!doctype html><title>empty</title>'

let browser: Browser

beforeAll(async () => {
  browser = await openBrowser()
})
afterAll(() => browser.close())

/** Serves an empty page and the modules that the entry point imports. */
async function serve() {
  const modules = await collectModules(SOURCES, ENTRY)
  const server = createServer(({ url = '/' }, response) => {
    const code = modules.get(url.slice(1))
    const type = code === undefined ? 'text/html' : 'text/javascript'
    response.setHeader('content-type', `${type}; charset=utf-8`).end(code ?? EMPTY_PAGE)
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const address = server.address()
  if (typeof address !== 'object' || !address) throw new Error('a listening server has an address')
  return { url: `http://127.0.0.1:${address.port}/`, server }
}

describe('the mesh engine in a browser', () => {
  it('simulates a 12-node cluster under faults with byte-identical results to Node', async () => {
    const options = { ...DEFAULT_CLUSTER, nodes: 12, durationMs: 10_000, preset: 'local' as const, seed: 7 }
    const { url, server } = await serve()
    try {
      const page = await browser.newPage()
      await page.goto(url)
      const script = `import('/${ENTRY}').then(({ runCluster }) => JSON.stringify(runCluster(${JSON.stringify(options)})))`
      const inBrowser = await page.evaluate<string>(script)
      expect(inBrowser).toBe(JSON.stringify(runCluster(options)))
      expect(inBrowser.length).toBeGreaterThan(1_000)
    } finally {
      server.close()
    }
  })
})

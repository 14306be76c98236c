import { expect, it } from '@jest/globals'
import { serveInMemory } from '../../../src/lab/simulator/world/sim-http.ts'
import { metricsRouter } from '../../../src/platform/http/metrics-router.ts'
import { testApp } from './test-app.ts'

function createScraper(render: () => string) {
  const router = metricsRouter(async () => ({ contentType: 'text/plain', text: render() }))
  const server = serveInMemory(testApp((app) => app.use(router)).app)
  return () => server.handle({ method: 'GET', target: '/metrics', headers: {} })
}

it('[HTTP-54] renders the metrics once for concurrent scrapes, and again for a later one', async () => {
  let renders = 0
  const scrape = createScraper(() => `renders ${++renders}`)
  const responses = await Promise.all(Array.from({ length: 100 }, scrape))
  expect(new Set(responses.map(({ body }) => body))).toEqual(new Set(['renders 1']))
  expect((await scrape()).body).toBe('renders 2')
})

it('recovers after a failed render', async () => {
  const texts = [undefined, 'up 1']
  const scrape = createScraper(() => texts.shift()!.trim())
  expect((await scrape()).status).toBe(500)
  expect((await scrape()).body).toBe('up 1')
})

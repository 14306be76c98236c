import { expect, it } from '@jest/globals'
import { createRegistry } from '#src/platform/metrics-registry.ts'

it('renders the metrics once for concurrent scrapes, and again for a later scrape', async () => {
  const registry = createRegistry('test_', {})
  let renders = 0
  registry.gauge('renders', 'Renderings so far.', () => ++renders)
  await Promise.all(Array.from({ length: 100 }, registry.text))
  expect(renders).toBe(1)
  expect((await registry.text()).text).toContain('test_renders 2')
})

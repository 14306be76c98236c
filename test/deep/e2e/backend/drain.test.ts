// Drains a region with 2,000 sessions. Uses real servers on the embedded store.
import { expect, it } from '@jest/globals'
import { InProcessCluster, waitForRegions } from '../../../support/cluster.ts'
import { eventually } from '../../../support/eventually.ts'

const SESSIONS = 2_000
const PER_SECOND = Number(process.env['RELOCATIONS_PER_SECOND'] ?? 500)
const AT_ONCE = 64

interface SessionBody {
  readonly session_id: string
  readonly region: string
  readonly status: string
  readonly epoch?: number
}

async function request<Body>(method: string, url: string, body?: object): Promise<Body> {
  const response = await fetch(url, {
    method,
    ...(body && { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }),
  })
  const text = await response.text()
  if (!response.ok) throw new Error(`${method} ${url}: ${response.status} ${text}`)
  return JSON.parse(text) as Body
}

async function forAll<Item, Result>(items: readonly Item[], work: (item: Item) => Promise<Result>) {
  const results: Result[] = []
  const left = items.entries()
  const next = async () => {
    for (const [index, item] of left) results[index] = await work(item)
  }
  await Promise.all(Array.from({ length: AT_ONCE }, next))
  return results
}

it(`[DRAIN-1] ${SESSIONS} sessions leave a drained region at the configured rate, and none is lost or relocated twice`, async () => {
  await using cluster = new InProcessCluster({ RELOCATIONS_PER_SECOND: String(PER_SECOND) })
  const main = await cluster.addServer()
  const eu = await cluster.addRegion(main, 'eu')
  const us = await cluster.addRegion(main, 'us')
  const asia = await cluster.addRegion(main, 'asia')
  for (const { url } of [eu, us, asia]) await waitForRegions(url, ['eu', 'us', 'asia'])

  const users = Array.from({ length: SESSIONS }, (_, index) => `user-${index}`)
  const started = await forAll(users, (user_id) =>
    request<SessionBody>('POST', `${eu.url}/game/start`, { user_id }),
  )
  const startedAtMs = performance.now()
  const drain = () => request<{ active_sessions: number }>('POST', `${main.url}/api/regions/eu/drain`)
  expect((await drain()).active_sessions).toBeGreaterThan(SESSIONS / 2)
  await eventually('the region is empty', async () => (await drain()).active_sessions === 0)
  const tookMs = performance.now() - startedAtMs

  const now = await forAll(started, ({ session_id }) =>
    request<SessionBody>('GET', `${us.url}/game/sessions/${session_id}`),
  )
  const wrong = now.filter(
    ({ region, status, epoch }) => region === 'eu' || status !== 'active' || epoch !== 1,
  )
  expect(wrong).toEqual([])
  const inUs = now.filter(({ region }) => region === 'us').length
  expect(Math.abs(inUs - SESSIONS / 2)).toBeLessThan(SESSIONS / 20)
  const rate = (SESSIONS / tookMs) * 1_000
  process.stderr.write(
    `${SESSIONS} sessions relocated in ${Math.round(tookMs)} ms: ${rate.toFixed(1)} a second\n`,
  )
  // Exceeding the configured rate is a bug on any machine. The first second's relocations are sent at once.
  const minMs = (SESSIONS / PER_SECOND - 1) * 1_000
  expect(tookMs).toBeGreaterThan(minMs * 0.9)
})

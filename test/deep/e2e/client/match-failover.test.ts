// Matches lose their game servers while the fleet is full, with real servers and the real client.
import { expect, it } from '@jest/globals'
import type { AllocationRequest } from '#src/backend/matches/ports.ts'
import { connect } from '#src/client/index.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { startStudioServer, WEBHOOK_ENV } from '#support/studio-server.ts'

const MATCHES = 5
const REGIONS = 2
const RETRY_AFTER_MS = 3_000

it('[MATCH-90] matches resume from their last save after a wait for capacity, although a server is killed', async () => {
  using stack = new DisposableStack()
  const allocations = new Map<string, AllocationRequest>()
  let isFull = false
  let rejections = 0
  using allocator = await startStudioServer((request: AllocationRequest, response) => {
    if (isFull)
      return ++rejections && response.writeHead(429, { 'retry-after': String(RETRY_AFTER_MS / 1_000) }).end()
    allocations.set(request.match_id, request)
    return response.end(JSON.stringify({ server: { resumedFrom: request.state } }))
  })
  const queues = {
    arena: {
      teams: 2,
      team_size: 1,
      latency_ms: [60_000, 60_000],
      allocator: allocator.url,
      server_timeout_seconds: 3,
    },
  }
  await using cluster = new ProcessCluster(WEBHOOK_ENV)
  const main = await cluster.addServer({ MATCH_QUEUES: queues })
  const eu = await cluster.addServer({ REGION: 'eu', MAIN_SERVER_URL: main.url, MATCH_QUEUES: queues })

  const play = async (index: number) => {
    const session = await (await connect([eu.url, main.url])).start(`player-${index}`, { region: 'eu' })
    stack.defer(() => session.disconnect())
    return session.play<{ server: { resumedFrom: unknown } }>('arena')
  }
  const matches = await Promise.all(Array.from({ length: 2 * MATCHES }, (_, index) => play(index)))
  await eventually('every match has a game server', () => allocations.size === MATCHES)
  for (const { match_id: id, server_token: token } of allocations.values()) {
    const headers = { 'content-type': 'application/json', authorization: `Bearer ${token}` }
    const body = JSON.stringify({ state_version: 0, state: `the last save of ${id}` })
    const save = () => fetch(`${main.url}/game/matches/${id}/state`, { method: 'PUT', headers, body })
    await eventually('the save is acknowledged', async () => (await save()).ok)
  }

  // The game servers send nothing from now on.
  isFull = true
  const fullSinceMs = performance.now()
  const resumed = new Set<object>()
  const waiting = new Set<object>()
  for (const match of matches) {
    match.on('placing', ({ waitingFor }) => waitingFor === 'capacity' && waiting.add(match))
    match.on('server', ({ server }) =>
      server.resumedFrom === `the last save of ${match.id}` ? resumed.add(match) : match.reportUnreachable(),
    )
  }
  await eventually('every player sees the wait', () => waiting.size === matches.length)
  await eu.kill()
  const rejectionsBeforeKill = rejections
  await eventually('main retries an allocation', () => rejections > rejectionsBeforeKill)
  isFull = false
  const rounds = 1 + Math.ceil((performance.now() - fullSinceMs) / RETRY_AFTER_MS)
  await eventually('every match has resumed', () => resumed.size === matches.length)
  expect(new Set(matches.map(({ id }) => id)).size).toBe(MATCHES)
  expect(rejections).toBeLessThanOrEqual(rounds * REGIONS * MATCHES)
})

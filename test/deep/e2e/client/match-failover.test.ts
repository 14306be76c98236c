// Fifty matches lose their game servers while the fleet is full, with real servers and the real client.
import { expect, it } from '@jest/globals'
import { inParallel } from '../../../support/load/server-cluster.ts'
import type { AllocationRequest } from '../../../../src/backend/matches/ports.ts'
import { connect, type Match } from '../../../../src/client/index.ts'
import { ProcessCluster } from '../../../support/cluster.ts'
import { eventually } from '../../../support/eventually.ts'
import { startStudioServer, WEBHOOK_ENV } from '../../../support/studio-server.ts'

const MATCHES = 50
const NO_CAPACITY_MS = 30_000

it('[MATCH-90] fifty matches resume from their last save after 30 s without capacity, although a server is killed', async () => {
  using stack = new DisposableStack()
  const allocations = new Map<string, AllocationRequest>()
  let fullUntilMs: number | undefined
  let rejections = 0
  using allocator = await startStudioServer((request: AllocationRequest, response) => {
    const isFull =
      request.state !== null && performance.now() < (fullUntilMs ??= performance.now() + NO_CAPACITY_MS)
    if (isFull) return ++rejections && response.writeHead(429, { 'retry-after': '10' }).end()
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
  const matches: Match<{ server: { resumedFrom: unknown } }>[] = []
  const indexes = [...Array(2 * MATCHES).keys()]
  await inParallel(indexes, async (index) => matches.push(await play(index)), 10)
  for (const { match_id: id, server_token: token } of allocations.values()) {
    const headers = { 'content-type': 'application/json', authorization: `Bearer ${token}` }
    const body = JSON.stringify({ state_version: 0, state: `the last save of ${id}` })
    await fetch(`${main.url}/game/matches/${id}/state`, { method: 'PUT', headers, body })
  }

  // The game servers send nothing from now on.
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
  await eventually('the fleet has capacity again', () => performance.now() > (fullUntilMs ?? Infinity))
  await eventually('every match has resumed', () => resumed.size === matches.length)
  expect(new Set(matches.map(({ id }) => id)).size).toBe(MATCHES)
  expect(rejections).toBeLessThanOrEqual(8 * MATCHES)
})

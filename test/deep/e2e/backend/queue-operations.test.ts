// Real servers that share a store, with a real allocator and a real OTLP receiver.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { queueList } from '#src/backend/schemas/queue.ts'
import { OtlpReceiver } from './otlp-receiver.ts'
import { callCli } from '#support/cli.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { DUEL_QUEUES } from '#support/queues.ts'

const PUT_SPAN = 'PUT /game/players/{player_id}/ticket'
const CLIENT_SPAN = 'b'.repeat(16)
const cluster = new ProcessCluster({
  MATCH_WEBHOOK_SECRET: Buffer.alloc(32, 7).toString('base64'),
  OTEL_EXPORTER_OTLP_PROTOCOL: 'http/json',
  OTEL_BSP_SCHEDULE_DELAY: '50',
  REQUEST_TIMEOUT_SECONDS: '60',
})
const receiver = new OtlpReceiver({ responds: true })
/** The `traceparent` headers of the allocator's requests, by pool. */
const traceparents = new Map<string, unknown[]>()
/** Fails the first request for each pool. */
const allocator = createServer((request, response) => {
  void json(request).then((body) => {
    const { pool } = body as { pool: string }
    response.statusCode = traceparents.has(pool) ? 200 : 500
    traceparents.set(pool, [...(traceparents.get(pool) ?? []), request.headers['traceparent']])
    return response.setHeader('content-type', 'application/json').end('{"server":{}}')
  })
})
let mainUrl: string
let euUrl: string

beforeAll(async () => {
  await once(allocator.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(allocator.address() as AddressInfo).port}`
  const queues = { duel: { teams: 2, team_size: 1, allocator: url, allocator_timeout_seconds: 10 } }
  const tracing = { OTEL_EXPORTER_OTLP_ENDPOINT: await receiver.listen() }
  mainUrl = (
    await cluster.addServer({
      ...tracing,
      OTEL_TRACES_SAMPLER: 'parentbased_always_off',
      MATCH_QUEUES: queues,
    })
  ).url
  const eu = { ...tracing, OTEL_TRACES_SAMPLER: 'always_on', REGION: 'eu', MAIN_SERVER_URL: mainUrl }
  euUrl = (await cluster.addServer({ ...eu, MATCH_QUEUES: queues })).url
  await eventually('eu selects main as the matcher', async () =>
    (await listQueues(euUrl)).queues.find(({ matcher }) => matcher?.region === 'main'),
  )
})

afterAll(async () => {
  await cluster.close()
  allocator.close()
  receiver.close()
})

const listQueues = async (url: string) => queueList.parse(await (await fetch(`${url}/api/queues`)).json())

/** Queues two players in the pool, both in the same client trace, and returns the ID of their match. */
async function play(url: string, pool: string, traceId: string): Promise<string> {
  const tickets = ['ann', 'bob'].map((name) => `${url}/game/players/${name}-${pool}/ticket`)
  for (const ticket of tickets)
    await fetch(ticket, {
      method: 'PUT',
      headers: { 'content-type': 'application/json', traceparent: `00-${traceId}-${CLIENT_SPAN}-01` },
      body: JSON.stringify({ queue: 'duel', pool }),
    })
  return eventually('the match starts', async () => {
    const responses = await Promise.all(tickets.map(async (ticket) => (await fetch(ticket)).json()))
    return (responses[0] as { match?: { match_id: string } }).match?.match_id
  })
}

it('[MATCH-80] a trace links a sampled ticket to the matcher and to each allocator call', async () => {
  const [unsampled, sampled] = ['c'.repeat(32), 'd'.repeat(32)] as const
  await play(mainUrl, 'unsampled', unsampled)
  const matchId = await play(euUrl, 'sampled', sampled)
  const spansNamed = (name: string) => receiver.spans.filter((span) => span.name === name)
  await eventually(
    'the spans arrive',
    () => spansNamed('call allocator').length >= 2 && spansNamed(PUT_SPAN).length === 2,
  )
  const spans = receiver.spans.filter(({ traceId }) => traceId === sampled)
  const parentName = (name: string) =>
    spans.find(({ spanId }) => spanId === spansNamed(name)[0]?.parentSpanId)?.name
  expect([parentName('claim tickets'), parentName('call allocator')]).toEqual([PUT_SPAN, PUT_SPAN])
  expect(
    spans
      .filter(({ parentSpanId }) => parentSpanId === spansNamed('claim tickets')[0]?.spanId)
      .map(({ name }) => name),
  ).toEqual(['store write_tickets', 'store write_tickets', 'store write_matches'])
  const calls = spansNamed('call allocator')
  expect(calls.map(({ attributes }) => attributes)).toMatchObject([
    { 'gamemesh.match_id': matchId, 'gamemesh.epoch': 1, 'gamemesh.outcome': 'error' },
    { 'gamemesh.match_id': matchId, 'gamemesh.epoch': 2, 'gamemesh.outcome': 'ok' },
  ])
  expect(Object.fromEntries(traceparents)).toMatchObject({
    sampled: calls.map(({ spanId }) => `00-${sampled}-${spanId}-01`),
    unsampled: [undefined, undefined],
  })
})

it('[MATCH-80, CLI-21] a server without a queue file lists the queues, and doctor reports that server', async () => {
  const doctor = () => callCli(['doctor'], { environment: { DATA_DIR: cluster.dataDir } })
  // The doctor omits a server that is slow to respond, so each check is retried.
  await eventually('the doctor finds no difference', async () =>
    /^ok +all servers have the same queue file and rules$/m.test((await doctor()).stdout),
  )
  const matchId = await play(mainUrl, 'listed', 'e'.repeat(32))
  const [noFile, otherFile] = await Promise.all([
    cluster.addServer({ REGION: 'us', MAIN_SERVER_URL: mainUrl, MATCH_QUEUES: '' }),
    cluster.addServer({ REGION: 'asia', MAIN_SERVER_URL: mainUrl, MATCH_QUEUES: DUEL_QUEUES }),
  ])
  await eventually('us has the report of main', async () =>
    (await listQueues(noFile.url)).recent_matches.find(({ match_id: id }) => id === matchId),
  )

  const status = await eventually('the doctor reports every server', async () => {
    const report = await doctor()
    const [, groups = ''] =
      /^error +queue duel differs between the servers.*?: (.*)\n +deploy the same MATCH_QUEUES/m.exec(
        report.stdout,
      ) ?? []
    const regions = groups.split('; ').map((group) => new Set(group.match(/^missing|\w+(?= at )/g)))
    expect(new Set(regions)).toEqual(
      new Set([new Set(['main', 'eu']), new Set(['asia']), new Set(['missing', 'us'])]),
    )
    return report.status
  })
  expect(status).toBe(1)

  await eventually('eu has joined asia', async () =>
    (await (await fetch(`${euUrl}/api/servers`)).text()).includes('"asia"'),
  )
  await otherFile.kill()
  expect((await listQueues(euUrl)).unresponsive_servers).toContainEqual({
    name: new URL(otherFile.url).host,
    region: 'asia',
  })
})

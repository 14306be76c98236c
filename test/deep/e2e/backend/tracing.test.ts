// Real servers that send their traces to a real OTLP receiver.
import { once } from 'node:events'
import { createServer } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { afterAll, afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import { ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { OtlpReceiver, parentsOf } from './otlp-receiver.ts'
import type { ServerProcess } from '#support/server-process.ts'

const CLIENT_TRACE = 'a'.repeat(32)
const CLIENT_SPAN = 'b'.repeat(16)
const CLIENT_HEADERS = { traceparent: `00-${CLIENT_TRACE}-${CLIENT_SPAN}-01`, 'gamemesh-traced': 'true' }
/** Longer than the test's timeout, so a shutdown that waits for the collector fails the test. */
const COLLECTOR_TIMEOUT_MS = 3_600_000
/** Writes to stderr when the SDK is loaded. */
const REPORT_SDK = `data:text/javascript,import { registerHooks } from 'node:module';
registerHooks({ resolve(name, context, next) { if (name.includes('otel-sdk')) console.error(name); return next(name, context) } })`

const receiver = new OtlpReceiver({ responds: true })
const hangingReceiver = new OtlpReceiver({ responds: false })
let cluster: ProcessCluster

beforeEach(() => {
  cluster = new ProcessCluster({ REQUEST_TIMEOUT_SECONDS: '60' }, { nodeFlags: ['--import', REPORT_SDK] })
})

afterEach(() => cluster.close())

afterAll(() => {
  receiver.close()
  hangingReceiver.close()
})

async function start({ url }: ServerProcess, region?: string): Promise<void> {
  const response = await fetch(`${url}/game/start`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...CLIENT_HEADERS },
    body: JSON.stringify({ user_id: `user-${performance.now()}`, region }),
  })
  expect([response.status, await response.json()]).toEqual([201, expect.anything()])
}

function requestLine(server: ServerProcess): unknown {
  const lines = server
    .log()
    .split('\n')
    .filter((line) => line.startsWith('{'))
  const entries = lines.map((line) => JSON.parse(line) as Record<string, unknown>)
  return entries.find(({ path }) => path === '/game/start')
}

describe('tracing', () => {
  it('[TRC-2] records one trace for a start request that passes through main and a region', async () => {
    const environment = {
      OTEL_EXPORTER_OTLP_ENDPOINT: await receiver.listen(),
      OTEL_EXPORTER_OTLP_PROTOCOL: 'http/json',
      OTEL_EXPORTER_OTLP_HEADERS: 'x-vendor-key=secret',
      OTEL_BSP_SCHEDULE_DELAY: '50',
    }
    const main = await cluster.addServer({ ...environment, OTEL_TRACES_SAMPLER: 'always_on' })
    const eu = await cluster.addRegion(main, 'eu', {
      ...environment,
      OTEL_TRACES_SAMPLER: 'parentbased_always_off',
    })
    expect(main.log()).toContain('otel-sdk')

    await start(main, 'eu')
    // The client's trace flags are ignored, and `eu` does not start traces itself.
    await start(eu)
    const spans = await eventually('the trace has arrived', () => {
      const found = receiver.spans.filter(({ traceId }) => traceId === CLIENT_TRACE)
      return found.length >= 4 ? found : undefined
    })
    expect(parentsOf(spans, CLIENT_SPAN)).toEqual({
      'main POST /game/start': 'client',
      'main forward start': 'main POST /game/start',
      'eu POST /game/start': 'main forward start',
      'eu store start': 'eu POST /game/start',
    })
    expect(spans.find(({ name }) => name === 'forward start')?.attributes).toMatchObject({
      'gamemesh.to_region': 'eu',
      'gamemesh.outcome': 201,
    })
    expect(spans[0]?.resource).toMatchObject({ 'service.name': 'gamemesh' })
    expect(receiver.exports[0]).toMatchObject({ path: '/v1/traces', headers: { 'x-vendor-key': 'secret' } })
    for (const server of [main, eu]) await eventually('the request is logged', () => requestLine(server))
    expect([requestLine(main), requestLine(eu)]).toEqual([
      expect.objectContaining({ trace_id: CLIENT_TRACE }),
      expect.objectContaining({ trace_id: CLIENT_TRACE }),
    ])
  })

  it('[TRC-2] exports over gRPC, with the service name that the environment sets', async () => {
    const collector = createServer().listen(0, '127.0.0.1').unref()
    await once(collector, 'listening')
    const called = once(collector, 'request')
    const server = await cluster.addServer({
      OTEL_EXPORTER_OTLP_ENDPOINT: `http://127.0.0.1:${(collector.address() as AddressInfo).port}`,
      OTEL_EXPORTER_OTLP_PROTOCOL: 'grpc',
      OTEL_SERVICE_NAME: 'my-game',
      OTEL_TRACES_SAMPLER: 'always_on',
      OTEL_BSP_SCHEDULE_DELAY: '50',
    })
    await start(server)

    const [request, response] = await called
    const body = await text(request)
    response.writeHead(200, { 'grpc-status': '0' }).end()
    collector.close()
    expect(request.url).toBe('/opentelemetry.proto.collector.trace.v1.TraceService/Export')
    expect(body).toContain('POST /game/start')
    expect(body).toContain('my-game')
  })

  it('[TEL-6] does not delay requests or shutdown when the collector is unresponsive', async () => {
    const server = await cluster.addServer({
      OTEL_EXPORTER_OTLP_ENDPOINT: await hangingReceiver.listen(),
      OTEL_TRACES_SAMPLER: 'always_on',
      OTEL_BSP_SCHEDULE_DELAY: '50',
      OTEL_BSP_EXPORT_TIMEOUT: '300',
      OTEL_EXPORTER_OTLP_TIMEOUT: String(COLLECTOR_TIMEOUT_MS),
    })
    await start(server)
    const sent = await eventually('the export has begun', () => hangingReceiver.exports[0])
    expect(sent.headers['content-type']).toBe('application/x-protobuf')
    expect(sent.body.includes('POST /game/start')).toBe(true)
    const warnings = () => server.log().match(/"failed to export traces[^\n]*/g) ?? []
    await eventually('the failure is logged', () => warnings()[0])
    await start(server)
    await start(server)
    expect(await server.stop()).toBe(0)
    expect(warnings()).toHaveLength(1)
  })

  it('[TRC-2] does not load the SDK unless an endpoint is configured', async () => {
    const server = await cluster.addServer({ OTEL_TRACES_SAMPLER: 'always_on' })
    await start(server)
    expect(server.log()).not.toContain('otel-sdk')
  })
})

// Real servers that send their traces to a real OTLP receiver.
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { eventually } from '../../../support/eventually.ts'
import { freePorts } from '../../../support/ports.ts'
import { type Running, runGamemesh } from '../../../e2e/gamemesh-process.ts'
import { OtlpReceiver, parentsOf } from '../../../e2e/backend/otlp-receiver.ts'

const CLIENT_TRACE = 'a'.repeat(32)
const CLIENT_SPAN = 'b'.repeat(16)
const CLIENT_HEADERS = { traceparent: `00-${CLIENT_TRACE}-${CLIENT_SPAN}-01`, 'gamemesh-traced': 'true' }
/** Longer than a shutdown takes on a busy machine. */
const COLLECTOR_TIMEOUT_MS = 60_000
/** Writes to stderr whenever an SDK file is loaded. */
const REPORT_SDK = `data:text/javascript,import { registerHooks } from 'node:module';
registerHooks({ resolve(name, context, next) { if (name.includes('opentelemetry')) console.error(name); return next(name, context) } })`

let folder: string
let firstPort: number
const receiver = new OtlpReceiver({ responds: true })
const hangingReceiver = new OtlpReceiver({ responds: false })
const running: Running[] = []

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'gamemesh-tracing-'))
  firstPort = await freePorts(4)
})

afterAll(async () => {
  for (const server of running) server.signal('SIGKILL')
  await Promise.all(running.map(({ finished }) => finished))
  receiver.close()
  hangingReceiver.close()
  rmSync(folder, { recursive: true, force: true })
})

const urlOf = (index: number, path = '') => `http://127.0.0.1:${firstPort + index}${path}`

async function serve(index: number, environment: Record<string, string>): Promise<Running> {
  const server = runGamemesh(['serve'], {
    folder,
    nodeFlags: ['--import', REPORT_SDK],
    environment: {
      HOST: '127.0.0.1',
      PORT: String(firstPort + index),
      STORAGE: 'embedded',
      DATA_DIR: join(folder, 'data'),
      REGISTER_INTERVAL_SECONDS: '0.5',
      ...environment,
    },
  })
  running.push(server)
  await eventually('the server is ready', async () => (await fetch(urlOf(index, '/ready'))).ok || undefined)
  return server
}

async function start(index: number, region?: string): Promise<void> {
  const response = await fetch(urlOf(index, '/game/start'), {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...CLIENT_HEADERS },
    body: JSON.stringify({ user_id: `user-${performance.now()}`, region }),
  })
  expect([response.status, await response.json()]).toEqual([201, expect.anything()])
}

function requestLine(server: Running): unknown {
  const lines = server.written().stdout.split('\n').filter(Boolean)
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
    const main = await serve(0, { ...environment, OTEL_TRACES_SAMPLER: 'always_on' })
    const eu = await serve(1, {
      ...environment,
      REGION: 'eu',
      MAIN_SERVER_URL: urlOf(0),
      OTEL_TRACES_SAMPLER: 'parentbased_always_off',
    })
    await eventually(
      'eu is registered',
      async () => (await (await fetch(urlOf(0, '/api/regions'))).text()).includes('"available"') || undefined,
    )
    await start(0, 'eu')
    // The client's trace flags are ignored, and `eu` does not start traces itself.
    await start(1)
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

  it('[TEL-6] does not delay requests or shutdown when the collector is unresponsive', async () => {
    const server = await serve(2, {
      DATA_DIR: join(folder, 'other-data'),
      OTEL_EXPORTER_OTLP_ENDPOINT: await hangingReceiver.listen(),
      OTEL_TRACES_SAMPLER: 'always_on',
      OTEL_BSP_SCHEDULE_DELAY: '50',
      OTEL_BSP_EXPORT_TIMEOUT: '300',
      OTEL_EXPORTER_OTLP_TIMEOUT: String(COLLECTOR_TIMEOUT_MS),
    })
    await start(2)
    const sent = await eventually('the export has begun', () => hangingReceiver.exports[0])
    expect(sent.headers['content-type']).toBe('application/x-protobuf')
    expect(sent.body.includes('POST /game/start')).toBe(true)
    const warnings = () => server.written().stdout.match(/"failed to export traces[^\n]*/g) ?? []
    await eventually('the failure is logged', () => warnings()[0])
    await start(2)
    await start(2)
    const stoppedAtMs = performance.now()
    server.signal('SIGTERM')
    expect((await server.finished).status).toBe(0)
    expect(performance.now() - stoppedAtMs).toBeLessThan(COLLECTOR_TIMEOUT_MS / 2)
    expect(warnings()).toHaveLength(1)
  })

  it('[TRC-2] does not load the SDK unless an endpoint is configured', async () => {
    const server = await serve(3, { DATA_DIR: join(folder, 'third-data'), OTEL_TRACES_SAMPLER: 'always_on' })
    await start(3)
    // The metrics library loads the small API package, so check only for the SDK.
    expect(server.written().stderr).not.toContain('@opentelemetry/sdk')
    expect(running[0]?.written().stderr).toContain('@opentelemetry/sdk')
  })
})

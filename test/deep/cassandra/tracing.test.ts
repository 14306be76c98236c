import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { type Running, runGamemesh } from '../../support/e2e/gamemesh-process.ts'
import { OtlpReceiver, parentsOf } from '../e2e/backend/otlp-receiver.ts'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/ports.ts'
import { testHosts, type TestKeyspace, testKeyspace } from '../../support/cassandra/keyspaces.ts'

const CLIENT_TRACE = 'a'.repeat(32)
const CLIENT_SPAN = 'b'.repeat(16)

const receiver = new OtlpReceiver({ responds: true })
const running: Running[] = []
let folder: string
let keyspace: TestKeyspace

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'gamemesh-tracing-'))
  keyspace = await testKeyspace()
})

afterAll(async () => {
  for (const server of running) server.signal('SIGKILL')
  await Promise.all(running.map(({ finished }) => finished))
  receiver.close()
  rmSync(folder, { recursive: true })
  await keyspace.drop()
})

it('[TRC-2] one trace spans the client, the main server, a region and the Cassandra call', async () => {
  const port = await freePorts(2)
  const mainUrl = `http://127.0.0.1:${port}`
  const shared = {
    HOST: '127.0.0.1',
    STORAGE: 'cassandra',
    CASSANDRA_HOSTS: testHosts().join(','),
    CASSANDRA_KEYSPACE: keyspace.name,
    REQUEST_TIMEOUT_SECONDS: '30',
    OTEL_EXPORTER_OTLP_ENDPOINT: await receiver.listen(),
    OTEL_EXPORTER_OTLP_PROTOCOL: 'http/json',
    OTEL_BSP_SCHEDULE_DELAY: '50',
  }
  const serve = (own: Record<string, string>) =>
    running.push(runGamemesh(['serve'], { folder, environment: { ...shared, ...own } }))
  serve({ PORT: String(port), OTEL_TRACES_SAMPLER: 'always_on' })
  await eventually('main is ready', async () => (await fetch(`${mainUrl}/ready`)).ok || undefined)
  serve({
    PORT: String(port + 1),
    REGION: 'eu',
    MAIN_SERVER_URL: mainUrl,
    OTEL_TRACES_SAMPLER: 'parentbased_always_off',
  })
  await eventually(
    'eu is registered',
    async () => (await (await fetch(`${mainUrl}/game/regions`)).text()).includes('"eu"') || undefined,
  )

  const started = await fetch(`${mainUrl}/game/start`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', traceparent: `00-${CLIENT_TRACE}-${CLIENT_SPAN}-01` },
    body: JSON.stringify({ user_id: 'alice', region: 'eu' }),
  })
  expect([started.status, await started.json()]).toEqual([201, expect.objectContaining({ region: 'eu' })])
  expect(await keyspace.cql("SELECT session_id FROM KS.sessions WHERE user_id = 'alice'")).toHaveLength(1)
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
})

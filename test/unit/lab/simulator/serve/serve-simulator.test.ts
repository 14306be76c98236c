import { connect } from 'node:net'
import { text as textOf } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { runEpidemic } from '#src/lab/simulator/epidemic/epidemic.ts'
import { MAX_API_FLOOD_NODES, MAX_API_NODES } from '#src/lab/simulator/serve/bounded-runs.ts'
import {
  MAX_TARGET_LENGTH,
  type SimulatorServer,
  serveSimulator,
} from '#src/lab/simulator/serve/serve-simulator.ts'
import { MAX_LISTED_LINKS, MAX_LISTED_NODES } from '#src/lab/simulator/serve/topology-view.ts'

let server: SimulatorServer
const errors: unknown[] = []

beforeAll(async () => {
  server = await serveSimulator({
    host: '127.0.0.1',
    port: 0,
    simulation: { nodes: 12, seed: 7 },
    onError: (error) => errors.push(error),
  })
})

afterAll(async () => {
  await server.close()
  expect(errors).toEqual([])
})

const get = (path: string, init: RequestInit = {}) => fetch(new URL(path, server.url), init)

/** Sends a raw request target, which an HTTP client library would normalize. */
async function getRaw(target: string): Promise<string> {
  const socket = connect(Number(new URL(server.url).port), '127.0.0.1')
  socket.write(`GET ${target} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n`)
  return textOf(socket)
}

async function problemAt(path: string): Promise<{ status: number; code: string; detail: string }> {
  const response = await get(path)
  expect(response.headers.get('content-type')).toBe('application/problem+json; charset=utf-8')
  const document: { status: number; code: string; detail: string; request_id: string } = JSON.parse(
    await response.text(),
  )
  expect(document.status).toBe(response.status)
  expect(document.request_id).toBe(response.headers.get('x-request-id'))
  return document
}

describe('the Host header', () => {
  it('[SIMS-1] must be an address of this server, which prevents DNS rebinding', async () => {
    expect(await getRaw('http://evil.example/api/stats')).toMatch(/^HTTP\/1.1 421 /)
    for (const host of ['localhost:8090', '127.0.0.1', 'simulator:8090'])
      expect(await getRaw(`http://${host}/api/stats`)).toMatch(/^HTTP\/1.1 200 /)
  })
})

describe('/api/stats', () => {
  it("[SIMS-8] returns the report for the server's default options", async () => {
    const response = await get('/api/stats')
    expect(response.status).toBe(200)
    expect(response.headers.get('content-type')).toBe('application/json; charset=utf-8')
    const report = await response.json()
    expect(report).toMatchObject({ nodes: 12, seed: 7, converged: true })
    expect(await (await get('/api/stats')).json()).toEqual(report)
  })

  it("[SIMS-8] returns exactly the simulator's report for the options in the query", async () => {
    const query =
      'nodes=50&fanout=2&drop=0.2&latency=1ms..100ms&strategy=push-pull&topology=ring&seed=9&origin=3'
    const report = runEpidemic({
      nodes: 50,
      fanout: 2,
      drop: 0.2,
      latency: { kind: 'uniform', fromMs: 1, toMs: 100 },
      strategy: 'push-pull',
      topology: 'ring',
      seed: 9,
      origins: [3],
    })
    expect(await (await get(`/api/stats?${query}`)).text()).toBe(`${JSON.stringify(report)}\n`)
  })

  it('[SIMS-8] includes the five standard statistics', async () => {
    const report: Record<string, unknown> = JSON.parse(await (await get('/api/stats')).text())
    for (const name of [
      'totalMessages',
      'droppedMessages',
      'convergenceMs',
      'messagesByRound',
      'nodeStates',
      'averageHops',
    ])
      expect(report).toHaveProperty(name)
  })
})

interface Topology {
  readonly topology: string
  readonly nodeCount: number
  readonly nodes: readonly { id: string; state: string; informedMs: number | null; hops: number | null }[]
  readonly links: readonly (readonly [string, string])[]
  readonly truncated: boolean
}

const topologyAt = async (query: string): Promise<Topology> =>
  JSON.parse(await (await get(`/api/topology?${query}`)).text())

describe('/api/topology', () => {
  it("lists each node's final state, and each link once", async () => {
    const response = await get('/api/topology?nodes=3&drop=0&seed=1')
    expect(response.headers.get('content-type')).toBe('application/json; charset=utf-8')
    const { topology, nodeCount, nodes, links, truncated } = await topologyAt('nodes=3&drop=0&seed=1')
    expect({ topology, nodeCount, truncated }).toEqual({ topology: 'full', nodeCount: 3, truncated: false })
    expect(nodes[0]).toEqual({ id: 'node-0', state: 'informed', informedMs: 0, hops: 0 })
    expect(nodes.map(({ state }) => state)).toEqual(['informed', 'informed', 'informed'])
    expect(links).toEqual([
      ['node-0', 'node-1'],
      ['node-0', 'node-2'],
      ['node-1', 'node-2'],
    ])
  })

  it('includes nodes that were not reached', async () => {
    const { nodes } = await topologyAt('nodes=2&drop=1&fanout=1&strategy=relay-once')
    expect(nodes[1]).toEqual({ id: 'node-1', state: 'missing', informedMs: null, hops: null })
  })

  it('reports when the result is truncated', async () => {
    const many = await topologyAt('nodes=20000&topology=ring&drop=1&strategy=relay-once')
    expect(many.nodes).toHaveLength(MAX_LISTED_NODES)
    expect(many.truncated).toBe(true)
    const dense = await topologyAt('nodes=1000')
    expect(dense.links).toHaveLength(MAX_LISTED_LINKS)
    expect(dense.truncated).toBe(true)
  })
})

describe('the simulator API', () => {
  it.each([
    ['nodes=0', 'nodes is 0'],
    ['nodes=ten', 'nodes is ten'],
    ['nodes=1e3', 'nodes is 1e3'],
    ['nodes=', 'nodes is '],
    ['nodes=2.5', 'nodes is 2.5'],
    ['nodes=5&fanout=9', 'fanout is 9'],
    ['drop=1.5', 'drop is 1.5'],
    ['drop=NaN', 'drop is NaN'],
    ['latency=fast', 'latency is fast'],
    ['latency=9s..1s', 'latency'],
    ['strategy=shout', 'strategy is shout; allowed: push, pull'],
    ['topology=torus', 'topology is torus; allowed: full, ring'],
    ['seed=0.5', 'seed is 0.5'],
    ['origin=99', 'origin'],
    ['nodes=4&nodes=5', 'nodes is 4 and 5; allowed: one value'],
    ['colour=red', 'parameter is colour; allowed: nodes, fanout'],
    [`seed=${'1'.repeat(65)}`, 'seed is 1'],
    [`nodes=${MAX_API_NODES + 1}`, `allowed: at most ${MAX_API_NODES} over HTTP`],
    [
      `strategy=flood&nodes=${MAX_API_FLOOD_NODES + 1}`,
      `allowed: at most ${MAX_API_FLOOD_NODES} for a flood over HTTP`,
    ],
  ])('rejects %s and explains the error', async (query, detail) => {
    for (const path of ['/api/stats', '/api/topology']) {
      const problem = await problemAt(`${path}?${query}`)
      expect(problem).toMatchObject({ status: 400, code: 'invalid_request' })
      expect(problem.detail).toContain(detail)
    }
  })

  it.each(['/nothing', '/api', '/api/stats/', '/API/stats', '/index.html', '/favicon.ico', '//'])(
    'returns 404 for %s',
    async (path) => {
      expect(await getRaw(path)).toMatch(/^HTTP\/1.1 404 [^]*"code":"not_found"/)
    },
  )

  it.each(['POST', 'PUT', 'DELETE', 'OPTIONS'])(
    'rejects %s and lists the allowed methods',
    async (method) => {
      const response = await get('/api/stats', { method })
      expect(response.status).toBe(405)
      expect(response.headers.get('allow')).toBe('GET, HEAD')
    },
  )

  it('rejects a URI that is too long', async () => {
    const problem = await problemAt(`/api/stats?${'x'.repeat(MAX_TARGET_LENGTH)}`)
    expect(problem).toMatchObject({ status: 414, code: 'uri_too_long' })
  })
})

describe('static assets', () => {
  it('[SIMS-1] are served with the correct content type', async () => {
    const page = await get('/')
    expect(page.headers.get('content-type')).toBe('text/html; charset=utf-8')
    expect(page.headers.get('content-security-policy')).toContain("script-src 'self'")
    const text = await page.text()
    for (const [, file = '', type] of [
      [...(/src="([^"]+)"/.exec(text) ?? []), 'text/javascript; charset=utf-8'],
      [...(/href="([^"]+\.css)"/.exec(text) ?? []), 'text/css; charset=utf-8'],
    ])
      expect((await get(file)).headers.get('content-type')).toBe(type)
  })

  it.each([
    '/assets/',
    '/assets/../console.html',
    '/assets/%2e%2e/console.html',
    '/assets/..%2f..%2fpackage.json',
    '/assets//etc/passwd',
    '/lab.html',
    '/src/cli/main.ts',
  ])('[SIMS-1] do not expose %s', async (target) => {
    expect(await getRaw(target)).toMatch(/^HTTP\/1.1 404 /)
  })
})

describe('a run that exceeds its deadline', () => {
  it('[SIMS-1] is aborted', async () => {
    const shortTimeoutServer = await serveSimulator({
      host: '127.0.0.1',
      port: 0,
      responseTimeoutMs: 1,
      onError: (error) => errors.push(error),
    })
    const response = await fetch(new URL('/api/stats?nodes=20000&drop=0.9', shortTimeoutServer.url))
    expect(response.status).toBe(503)
    await shortTimeoutServer.close()
  })
})

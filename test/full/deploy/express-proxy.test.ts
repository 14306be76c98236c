import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { type OutgoingHttpHeaders, request, type Server } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { pathToFileURL } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import express, { type Express } from 'express'
import { connect, loginAsGuest } from '#src/client/index.ts'
import { clientNetwork } from '#src/platform/http/client-network.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'
import { readProjectFile } from '#support/project-files.ts'
import { installTool } from '../../../scripts/install-tool.ts'

const SETTINGS = {
  PLAYER_KEY: 'a-secret-of-32-characters-or-more',
  GUESTS: 'true',
  MATCH_QUEUES: { duel: { teams: 2, team_size: 1 } },
}
const FORGED = '192.0.2.1'
const HANDSHAKE = {
  connection: 'upgrade',
  upgrade: 'websocket',
  'sec-websocket-version': '13',
  'sec-websocket-key': 'dGhlIHNhbXBsZSBub25jZQ==',
}
const REQUESTS = [
  { kind: 'an HTTP request', headers: {} },
  // The proxy does not emit its `proxyReq` event for such a request.
  { kind: 'an HTTP request with an Expect header', headers: { expect: '100-continue' } },
  { kind: 'an HTTP request that marks it as hop-by-hop', headers: { connection: 'x-forwarded-for' } },
  { kind: 'a WebSocket handshake', headers: HANDSHAKE },
]

const cleanup = new AsyncDisposableStack()
let toolFolder: string

beforeAll(() => {
  const folder = mkdtempSync(join(tmpdir(), 'gamemesh-express-proxy-'))
  cleanup.defer(() => rmSync(folder, { recursive: true, force: true }))
  toolFolder = installTool('http-proxy-middleware', folder)
})

afterAll(() => cleanup.disposeAsync())

/** Reports the address that the limits on guests use. */
function routes(app: Express): void {
  app.get('/game/address', (req, res) => void res.send(clientNetwork(req.ip ?? '')))
}

/** Starts Gamemesh behind an Express app that runs the guide's code, and returns the app's URL. */
async function startBehindExpress(trustedProxies: number): Promise<string> {
  const cluster = cleanup.use(new InProcessCluster({ ...SETTINGS, TRUST_PROXY: String(trustedProxies) }))
  const gamemesh = await cluster.addServer({}, { routes })

  const port = await freePorts(1)
  const guide = readProjectFile('docs/build/hooks.md')
  const [, code = ''] = /^```ts\n(import \{ createProxyMiddleware.*?)^```/ms.exec(guide) ?? []
  const [imports, ...body] = code
    .replace('127.0.0.1:8080', `127.0.0.1:${gamemesh.port}`)
    .replace('listen(3000)', `listen(${port})`)
    .split('\n')
  const file = join(toolFolder, `app-${port}.ts`)
  writeFileSync(file, `${imports}\nexport async function start(app) {\n${body.join('\n')}\nreturn http\n}`)

  const { start } = await import(pathToFileURL(file).href)
  const server: Server = await start(express())
  cleanup.defer(() => server.close().closeAllConnections())
  await eventually('the app listens', () => server.listening)
  return `http://127.0.0.1:${port}`
}

async function get(url: string, path: string, headers: OutgoingHttpHeaders = {}) {
  const [response] = await once(request(url, { path, headers, agent: false }).end(), 'response')
  return { status: response.statusCode, body: await text(response) }
}

describe("the hooks guide's proxy", () => {
  let url: string
  beforeAll(async () => void (url = await startBehindExpress(1)))

  it.each(REQUESTS)('[DOC-2170, ACC-662] ignores a forged address in $kind', async ({ headers }) => {
    const response = await get(url, '/game/address', { ...headers, 'x-forwarded-for': FORGED })
    expect(response).toEqual({ status: 200, body: '127.0.0.1' })
  })

  it('[DOC-2170] serves a match', async () => {
    using sessions = new DisposableStack()
    const play = async (key: string) => {
      const guest = await loginAsGuest(url, { key })
      const session = await (await connect(url, { token: guest.token })).start(guest.userId)
      sessions.defer(() => session.disconnect())
      return session.play('duel')
    }

    const [annsMatch, bensMatch] = await Promise.all([play('ann'), play('ben')])
    await annsMatch.update(() => ({ turn: 1 }))
    await eventually('the opponent sees the move', () => {
      expect(bensMatch.state).toEqual({ turn: 1 })
      return true
    })
  })

  it.each(['/metrics', '/game/../metrics', '/game/%2e%2e/metrics'])('[DOC-2170] hides %s', async (path) => {
    expect(await get(url, path)).toMatchObject({ status: 404 })
  })
})

describe("the hooks guide's proxy, behind a TLS proxy", () => {
  const PLAYER = '203.0.113.7'
  let url: string
  beforeAll(async () => void (url = await startBehindExpress(2)))

  it.each(REQUESTS)("[DOC-2170, ACC-662] reports the player's address in $kind", async ({ headers }) => {
    // Some proxies replace the player's header, and others append to it.
    for (const addresses of [PLAYER, `${FORGED}, ${PLAYER}`]) {
      const response = await get(url, '/game/address', { ...headers, 'x-forwarded-for': addresses })
      expect(response).toEqual({ status: 200, body: PLAYER })
    }
  })
})

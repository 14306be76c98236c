import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { describe, expect, it } from '@jest/globals'
import { createSigner } from 'fast-jwt'
import { Lifecycle } from '#src/base/lifecycle.ts'
import { UndiciRegionClient } from '#src/backend/forwarding/undici-region-client.ts'
import { setProtected } from '#src/backend/regions/cluster-secret.ts'
import { tryLoadConfig } from '#src/backend/config/server-config.ts'
import { openAccess } from '#src/backend/startup/open-access.ts'
import { systemRuntime } from '#src/platform/system-runtime.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { MemoryValues } from '#support/memory-values.ts'
import { type LogLine, post, recordingLog } from '#support/backend/api-fixture.ts'
import { newMain } from '#support/backend/composed-main.ts'

const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
const key = privateKey.export({ type: 'pkcs8', format: 'pem' })
const token = createSigner({ key, algorithm: 'ES256', kid: 'k1', expiresIn: 3_600_000 })({
  sub: 'alice',
  aud: 'game',
})
const KEY_SET = JSON.stringify({ keys: [{ ...publicKey.export({ format: 'jwk' }), kid: 'k1' }] })

/** Verifies a token against a login service that responds with `handler`. */
async function checkWith(handler: RequestListener, environment = {}) {
  const service = createServer(handler).listen(0, '127.0.0.1')
  await once(service, 'listening')
  const address = `http://127.0.0.1:${(service.address() as AddressInfo).port}/keys`
  const loaded = tryLoadConfig({ PLAYER_KEY: address, PLAYER_AUDIENCE: 'game', ...environment })
  if (!loaded.ok) throw new Error(JSON.stringify(loaded.problems))
  const lines: LogLine[] = []
  const log = recordingLog(lines)
  const lifecycle = new Lifecycle(log)
  const client = new UndiciRegionClient()
  try {
    const deps = {
      values: new MemoryValues(),
      client,
      runtime: systemRuntime(),
      log,
      lifecycle,
      reportDiscard: () => {},
    }
    const { playerTokens } = await openAccess(loaded.config, deps)
    return {
      result: await Promise.resolve(playerTokens?.check(token)).catch((error: unknown) => error),
      warnings: lines.filter(({ level }) => level === 'warn'),
    }
  } finally {
    await lifecycle.close()
    await client.close()
    service.closeAllConnections()
    service.close()
  }
}

describe('a server with a login service', () => {
  it('[ACC-6] authenticates players with the keys that the service publishes', async () => {
    const { result, warnings } = await checkWith((_request, response) => response.end(KEY_SET))
    expect(result).toMatchObject({ ok: true, userId: 'alice' })
    expect(warnings).toEqual([])
  })

  it('[ACC-3] rejects tokens that lack the configured issuer', async () => {
    const environment = { PLAYER_ISSUER: 'https://login.example' }
    const { result } = await checkWith((_request, response) => response.end(KEY_SET), environment)
    expect(result).toEqual({ ok: false, reason: 'it has no issuer (iss)' })
  })

  it.each<[string, RequestListener]>([
    ['hangs', () => {}],
    [
      'redirects to its keys',
      ({ url }, response) =>
        response.writeHead(url === '/moved' ? 200 : 302, { location: '/moved' }).end(KEY_SET),
    ],
    ['returns an oversized key set', (_request, response) => response.end(KEY_SET.padEnd(1_000_000))],
  ])('[ACC-6] returns a retryable error and logs one line when the service %s', async (_what, handler) => {
    const { result, warnings } = await checkWith(handler)
    expect(result).toMatchObject({ code: 'login_unavailable' })
    expect(warnings).toHaveLength(1)
  })
})

/** Opens the access control of a server that has no PLAYER_KEY, in virtual time. */
async function openWithoutKey(variables: Record<string, string> = {}) {
  const loaded = tryLoadConfig(variables)
  if (!loaded.ok) throw new Error(JSON.stringify(loaded.problems))
  const { runtime, advance } = manualRuntime()
  const values = new MemoryValues()
  const lines: LogLine[] = []
  const log = recordingLog(lines)
  const client = { send: () => Promise.reject(new Error('there is no other server')), close: async () => {} }
  const deps = { values, client, runtime, log, lifecycle: new Lifecycle(log), reportDiscard: () => {} }
  return { access: await openAccess(loaded.config, deps), values, lines, advance }
}

describe('a server without PLAYER_KEY', () => {
  it('[ACC-8] warns once that it runs without authentication, and names the variable', async () => {
    const { lines, advance } = await openWithoutKey()
    await advance(60_000)
    expect(lines).toEqual([
      {
        level: 'warn',
        message: expect.stringContaining('anyone who can reach this server'),
        remedy: expect.stringContaining('set PLAYER_KEY'),
      },
    ])
  })

  it.each([
    ['0.0.0.0', true],
    ['127.0.0.1', false],
  ])(
    '[ACC-2120] names `gamemesh token` only if operator routes need a token: HOST=%s',
    async (HOST, isNamed) => {
      const { lines } = await openWithoutKey({ HOST })
      expect(lines.map(({ message }) => message.includes('gamemesh token NAME'))).toEqual([isNamed])
    },
  )

  it('[ACC-8] leaves that warning to the main server if it is a regional server', async () => {
    const { lines } = await openWithoutKey({
      IS_MAIN: 'false',
      REGION: 'eu',
      MAIN_SERVER_URL: 'http://main:8080',
    })
    expect(lines.filter(({ level }) => level !== 'debug')).toEqual([])
  })

  it('[ACC-13] stops serving players once another server has protected the cluster', async () => {
    const { access, values, advance } = await openWithoutKey()
    const { app } = newMain({}, undefined, access)
    const start = (userId: string) => post(app, '/game/start', { user_id: userId })
    expect((await start('alice')).status).toBe(201)
    await setProtected(values, true)
    await advance(2_000)
    expect(await start('bob')).toMatchObject({ status: 503, body: { code: 'player_key_missing' } })
  })
})

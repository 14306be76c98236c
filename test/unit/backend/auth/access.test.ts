import { generateKeyPairSync } from 'node:crypto'
import { describe, expect, it } from '@jest/globals'
import { createSigner } from 'fast-jwt'
import { ClusterCredentials } from '#src/backend/auth/cluster-credentials.ts'
import { Access } from '#src/backend/auth/access.ts'
import { hasTokenExpired } from '#src/platform/http/callers.ts'
import { LoginServiceKeys } from '#src/backend/auth/login-service-keys.ts'
import { PlayerTokens, sharedSecretKeys } from '#src/backend/auth/player-tokens.ts'
import { clusterCredentials } from '#support/cluster-credentials.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { type LogLine, recordingLog } from '#support/backend/api-fixture.ts'

const SECRET = 'a-secret-of-the-login-service-0123'
const clock = { wallNowMs: () => 0 }
const bytes = (text: string) => Buffer.from(text.padEnd(32, '.'))

describe('server and operator credentials', () => {
  const credentials = clusterCredentials()

  it('[ACC-1] are derived from the cluster secret and are valid for one role and name', () => {
    expect(credentials.verify(credentials.issue('register', 'eu'))).toEqual({ role: 'register', name: 'eu' })
    expect(credentials.verify(credentials.issue('operator', 'alice'))).toEqual({
      role: 'operator',
      name: 'alice',
    })
    const credential = credentials.issue('register', 'eu')
    for (const forged of [
      credential.replace('-eu', '-us'),
      credential.replace('register', 'forward'),
      credential.replace('register', 'operator'),
      clusterCredentials('another secret').issue('register', 'eu'),
      `${credential}A`,
      credential.slice(0, -1),
      '',
    ])
      expect(credentials.verify(forged)).toBeUndefined()
  })

  it('[ACC-2] stay valid under the previous secret until that secret is dropped', () => {
    const [old, renewed] = [bytes('old'), bytes('new')]
    const secrets = { current: old, accepted: [old] }
    const changing = new ClusterCredentials(secrets)
    const credential = changing.issue('reader', 'bob')
    Object.assign(secrets, { current: renewed, accepted: [renewed, old] })
    expect(changing.verify(credential)).toEqual({ role: 'reader', name: 'bob' })
    expect(changing.issue('reader', 'bob')).not.toBe(credential)
    secrets.accepted = [renewed]
    expect(changing.verify(credential)).toBeUndefined()
  })
})

describe('player tokens', () => {
  const { runtime, advance } = manualRuntime()
  const nowSeconds = () => Math.floor(runtime.wallNowMs() / 1000)
  const token = (claims: object, key = SECRET) =>
    createSigner({ key, algorithm: 'HS256', noTimestamp: true })({
      sub: 'alice',
      exp: nowSeconds() + 600,
      ...claims,
    })
  const tokens = (audience?: string) =>
    new PlayerTokens(sharedSecretKeys([SECRET, 'the-secret-before-this-one-456789'], audience), () =>
      runtime.wallNowMs(),
    )

  it('[ACC-3] are accepted when signed with the current or previous secret', () => {
    expect(tokens().check(token({}))).toMatchObject({ ok: true, userId: 'alice' })
    expect(tokens().check(token({}, 'the-secret-before-this-one-456789'))).toMatchObject({
      ok: true,
      userId: 'alice',
    })
  })

  it.each([
    ['has expired', () => token({ exp: nowSeconds() - 61 })],
    ['no expiration time', () => token({ exp: undefined })],
    ['not valid yet', () => token({ nbf: nowSeconds() + 61 })],
    ['not a valid user_id', () => token({ sub: '' })],
    ['not a valid user_id', () => token({ sub: 7 })],
    ['signature', () => token({}, 'another-secret-0123456789-0123456')],
    [
      'signature',
      () => token({}).replace(/\.[^.]*\./, `.${segment({ sub: 'bob', exp: nowSeconds() + 60 })}.`),
    ],
    ['not signed', () => `${segment({ alg: 'none' })}.${segment({ sub: 'bob', exp: nowSeconds() + 60 })}.`],
    ['malformed', () => 'nonsense'],
    ['characters', () => token({ pad: 'x'.repeat(9_000) })],
  ])('[ACC-3] are rejected with a reason: %s', (reason, make) => {
    expect(tokens().check(make())).toEqual({ ok: false, reason: expect.stringContaining(reason) })
  })

  it('[ACC-3] are rejected if they are for another audience', () => {
    expect(tokens('game').check(token({ aud: 'game' }))).toMatchObject({ ok: true })
    expect(tokens('game').check(token({ aud: 'shop' }))).toMatchObject({ ok: false })
    expect(tokens('game').check(token({}))).toMatchObject({ ok: false })
  })

  it.each([
    ['https://login.example', { ok: true }],
    ['https://login.example/', { reason: 'it has the wrong issuer (iss)' }],
    [['https://login.example'], { reason: 'it has the wrong issuer (iss)' }],
    [undefined, { reason: 'it has no issuer (iss)' }],
  ])('[ACC-3] are checked against the configured issuer: %j', (iss, result) => {
    const keys = sharedSecretKeys([SECRET], undefined)
    const withIssuer = new PlayerTokens(keys, () => runtime.wallNowMs(), 'https://login.example')
    expect(withIssuer.check(token({ iss }))).toMatchObject(result)
    expect(tokens().check(token({ iss }))).toMatchObject({ ok: true })
  })

  it('[ACC-5] expire on time, even if they were verified earlier', async () => {
    const checked = tokens()
    const short = token({ exp: nowSeconds() + 1 })
    expect(checked.check(short)).toMatchObject({ ok: true })
    await advance(61_000)
    expect(checked.check(short)).toMatchObject({ ok: false })
  })
})

describe('login service keys', () => {
  const pair = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const jwk = { ...pair.publicKey.export({ format: 'jwk' }), kid: 'k1', use: 'sig' }
  const privateKey = pair.privateKey.export({ type: 'pkcs8', format: 'pem' })

  function loginService(respond: () => Promise<string>) {
    const { runtime, advance } = manualRuntime()
    const lines: LogLine[] = []
    let fetches = 0
    const keys = new LoginServiceKeys({
      address: 'https://login.example/keys',
      audience: 'game',
      load: () => {
        fetches += 1
        return respond()
      },
      runtime,
      log: recordingLog(lines),
    })
    const tokens = new PlayerTokens(keys, () => runtime.wallNowMs())
    const exp = () => Math.floor(runtime.wallNowMs() / 1000) + 600
    const sign = (kid: string) =>
      createSigner({ key: privateKey, algorithm: 'ES256', kid })({ sub: 'alice', aud: 'game', exp: exp() })
    return { tokens, sign, exp, advance, lines, fetches: () => fetches }
  }

  it('[ACC-6] are fetched once and then refreshed in the background', async () => {
    const { tokens, sign, advance, fetches } = loginService(async () => JSON.stringify({ keys: [jwk] }))
    expect(await tokens.check(sign('k1'))).toMatchObject({ ok: true, userId: 'alice' })
    expect(tokens.check(sign('k1'))).toMatchObject({ ok: true, userId: 'alice' })
    expect(fetches()).toBe(1)
    await advance(61_000)
    expect(tokens.check(sign('k1'))).toMatchObject({ ok: true })
    expect(fetches()).toBe(2)
  })

  it('[ACC-5] invalidate cached tokens when the service withdraws the signing key', async () => {
    let kid = 'k1'
    const { tokens, sign, advance } = loginService(async () => JSON.stringify({ keys: [{ ...jwk, kid }] }))
    const token = sign('k1')
    expect(await tokens.check(token)).toMatchObject({ ok: true })
    kid = 'k2'
    await advance(61_000)
    await tokens.check(sign('k2'))
    expect(await tokens.check(token)).toMatchObject({ ok: false })
  })

  it('[ACC-6] are refetched at most every ten seconds for an unknown key ID', async () => {
    const { tokens, sign, advance, fetches } = loginService(async () => JSON.stringify({ keys: [jwk] }))
    for (let index = 0; index < 50; index++)
      expect(await tokens.check(sign(`x${index}`))).toMatchObject({ ok: false })
    expect(fetches()).toBe(1)
    await advance(10_000)
    await tokens.check(sign('y'))
    expect(fetches()).toBe(2)
  })

  it('[ACC-3] are never accepted as a shared secret', async () => {
    const { tokens, exp } = loginService(async () => JSON.stringify({ keys: [jwk] }))
    const pem = pair.publicKey.export({ type: 'spki', format: 'pem' })
    const { createHmac } = await import('node:crypto')
    const input = `${segment({ alg: 'HS256', kid: 'k1' })}.${segment({ sub: 'bob', aud: 'game', exp: exp() })}`
    const mac = createHmac('sha256', pem).update(input).digest('base64url')
    expect(await tokens.check(`${input}.${mac}`)).toMatchObject({ ok: false })
  })

  const failures: [string, () => Promise<string>][] = [
    ['lies', async () => '{"keys": "none"}'],
    ['has no keys', async () => '{"keys": []}'],
    ['has only a shared key', async () => '{"keys": [{"kty": "oct", "k": "AAAA"}]}'],
    ['is no JSON', async () => '<html>'],
    ['fails', () => Promise.reject(new Error('connection refused'))],
  ]

  it.each(failures)('[ACC-6] stay in use when the service %s', async (_what, failure) => {
    let respond = async () => JSON.stringify({ keys: [jwk] })
    const { tokens, sign, advance, lines, fetches } = loginService(() => respond())
    await tokens.check(sign('k1'))
    respond = failure
    await advance(61_000)
    for (const kid of ['unknown', 'forged']) await tokens.check(sign(kid))
    expect(fetches()).toBe(2)
    expect(await tokens.check(sign('k1'))).toMatchObject({ ok: true })
    expect(lines.filter(({ level }) => level === 'warn')).toHaveLength(1)
  })

  it.each(failures)(
    '[ACC-6] cause a retryable error and one log line when the service %s',
    async (_what, respond) => {
      const { tokens, sign, advance, lines } = loginService(respond)
      const check = async () => tokens.check(sign('k1'))
      await expect(check()).rejects.toMatchObject({ code: 'login_unavailable' })
      await expect(check()).rejects.toMatchObject({ code: 'login_unavailable' })
      await advance(10_000)
      await expect(check()).rejects.toMatchObject({ code: 'login_unavailable' })
      expect(lines.filter(({ level }) => level === 'warn')).toHaveLength(1)
    },
  )
})

describe('identifying callers', () => {
  const credentials = clusterCredentials()
  const players = new PlayerTokens(sharedSecretKeys([SECRET], undefined), () => 0)
  const player = createSigner({ key: SECRET, algorithm: 'HS256', noTimestamp: true })({
    sub: 'alice',
    exp: 600,
  })

  it('[ACC-8] ignores invalid tokens in an open cluster', () => {
    const open = new Access({ credentials, clock, region: 'eu' })
    expect(open.identify({ headers: {} })).toEqual({ kind: 'anonymous' })
    expect(open.identify({ headers: { authorization: 'Bearer nonsense' } })).toEqual({ kind: 'anonymous' })
    expect(
      open.identify({ headers: { authorization: `Bearer ${credentials.issue('operator', 'alice')}` } }),
    ).toMatchObject({
      kind: 'operator',
    })
  })

  it('[ACC-9] rejects invalid tokens in a protected cluster', () => {
    const protectedAccess = new Access({ credentials, players, clock, region: 'eu' })
    expect(protectedAccess.identify({ headers: {} })).toEqual({ kind: 'anonymous' })
    expect(protectedAccess.identify({ headers: { authorization: `bearer ${player}` } })).toMatchObject({
      kind: 'player',
      userId: 'alice',
    })
    for (const authorization of [
      'Bearer nonsense',
      player,
      `Basic ${player}`,
      `Bearer ${player}, Bearer ${player}`,
    ])
      expect(() => protectedAccess.identify({ headers: { authorization } })).toThrow(/token/i)
  })

  it.each(['operator', 'reader', 'register'] as const)(
    '[ACC-2] revokes the token of a connected %s when the secret is rotated, in both protected and open clusters',
    async (role) => {
      const secrets = { current: bytes('old'), accepted: [bytes('old')] }
      const changing = new ClusterCredentials(secrets)
      const headers = { authorization: `Bearer ${changing.issue(role, 'ann')}` }
      const caller = await new Access({ credentials: changing, players, clock, region: 'eu' }).identify({
        headers,
      })
      const inOpenCluster = await new Access({ credentials: changing, clock, region: 'eu' }).identify({
        headers,
      })
      expect(hasTokenExpired(caller, 0)).toBe(false)
      secrets.accepted = [bytes('new')]
      expect([hasTokenExpired(caller, 0), hasTokenExpired(inOpenCluster, 0)]).toEqual([true, true])
    },
  )

  it('[ACC-10] recognizes main only by its credential for this region', () => {
    const protectedAccess = new Access({ credentials, players, clock, region: 'eu' })
    const identify = (region: string) =>
      protectedAccess.identify({
        headers: { authorization: `Bearer ${credentials.issue('forward', region)}` },
      })
    expect(identify('eu')).toEqual({ kind: 'main' })
    expect(() => identify('us')).toThrow(/token/i)
  })
})

function segment(value: object): string {
  return Buffer.from(JSON.stringify(value)).toString('base64url')
}

import { describe, expect, it, jest } from '@jest/globals'
import { Access } from '#src/backend/auth/access.ts'
import { ClusterCredentials } from '#src/backend/auth/cluster-credentials.ts'
import { PlayerTokens, sharedSecretKeys } from '#src/backend/auth/player-tokens.ts'
import { MAX_TOKENS, type TokenRequest } from '#src/backend/auth/token-list.ts'
import { TokenCache, TokenStore } from '#src/backend/auth/token-store.ts'
import { generateSecret } from '#src/backend/startup/open-access.ts'
import { ClusterSecret, renewSecret } from '#src/backend/regions/cluster-secret.ts'
import { errorMessage } from '#src/base/errors.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { hasTokenExpired } from '#src/platform/http/callers.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { MemoryValues } from '#support/memory-values.ts'
import { type LogLine, recordingLog } from '#support/backend/api-fixture.ts'

const POLL_MS = 2_000
const DAY_MS = 86_400_000
const REVOKED = 'the token is invalid: it has been revoked'
const EXPIRED = 'the token is invalid: it has expired'
const players = new PlayerTokens(sharedSecretKeys(['the secret of the login service 01'], undefined), () => 0)

/** Creates a store on virtual time, with the commands that change it and the servers that poll it. */
function createCluster({ isOpen = false } = {}) {
  const values = new MemoryValues()
  const { runtime, advance } = manualRuntime()
  const readSecret = () => ClusterSecret.open(values, generateSecret(), runtime, silentLogger)
  const store = new TokenStore(values, readSecret, runtime)

  async function startServer() {
    const lines: LogLine[] = []
    const discards: string[] = []
    const secret = await readSecret()
    const tokens = await TokenCache.open({
      values,
      runtime,
      log: recordingLog(lines),
      reportDiscard: (kind) => void discards.push(kind),
    })
    secret.start()
    tokens.start()
    const credentials = new ClusterCredentials(secret)
    const access = new Access({
      credentials,
      tokens,
      clock: runtime,
      region: 'eu',
      ...(!isOpen && { players }),
    })
    const identify = async (token: string) =>
      access.identify({ headers: { authorization: `Bearer ${token}` } })
    /** Returns each token's role, or the reason why it is rejected. */
    async function check(...bearerTokens: string[]): Promise<string[]> {
      const results = bearerTokens.map((token) => identify(token).then(({ kind }) => kind, errorMessage))
      await advance(100)
      return Promise.all(results)
    }
    return { identify, check, lines, discards }
  }

  return {
    values,
    runtime,
    advance,
    store,
    startServer,
    credentials: async () => new ClusterCredentials(await readSecret()),
    renew: () => renewSecret(values, generateSecret(), runtime.wallNowMs()),
    names: async () => (await store.list()).map(({ name }) => name),
    issue: async (name: string, options: Partial<TokenRequest> = {}) =>
      (await store.issue({ name, role: 'game-server', ...options })).bearerToken,
  }
}

describe('issuing a token', () => {
  it('[ACC-30] makes the token valid immediately, before the next poll', async () => {
    const { startServer, issue } = createCluster()
    const server = await startServer()
    expect(await server.check(await issue('arena'))).toEqual(['game-server'])
    expect(await server.check(await issue('ann', { role: 'operator' }))).toEqual(['operator'])
  })

  it("[ACC-30] signs the token's role, name, ID and expiration time", async () => {
    const { startServer, issue } = createCluster()
    const token = await issue('arena', { lifetimeMs: 1_000 })
    const [claim, id, expiration, mac] = token.split('.')
    const forgeries = [
      token.replace('game-server', 'operator'),
      token.replace('arena', 'lobby'),
      [claim, 0, expiration, mac].join('.'),
      [claim, id, 0, mac].join('.'),
      [claim, mac].join('.'),
    ]
    for (const result of await (await startServer()).check(...forgeries))
      expect(result).toContain('issued for another cluster')
  })

  it('[ACC-30] is the only way to get an operator token that does not expire', async () => {
    const { startServer, credentials } = createCluster()
    const unlisted = (await credentials()).issue('operator', 'ann')
    expect(await (await startServer()).check(unlisted)).toEqual([REVOKED])
  })

  it('[ACC-30] keeps earlier tokens with the same name valid', async () => {
    const { startServer, issue, names } = createCluster()
    const first = await issue('arena')
    expect(await issue('arena')).toBe(first)
    const tokens = [
      first,
      await issue('arena', { lifetimeMs: DAY_MS }),
      await issue('arena', { role: 'reader' }),
    ]
    expect(await (await startServer()).check(...tokens)).toEqual(['game-server', 'game-server', 'operator'])
    expect(await names()).toHaveLength(3)
  })

  it('[ACC-30] preserves every change when commands run concurrently', async () => {
    const { store, issue, names, advance } = createCluster()
    await issue('old')
    const added = ['a', 'b', 'c', 'd', 'e', 'f']
    const commands = Promise.all([...added.map((name) => issue(name)), store.revoke('old')])
    await advance(5_000)
    await commands
    expect((await names()).toSorted()).toEqual(added)
  })

  it('[ACC-30] fails when the list is full, until a token expires or is revoked', async () => {
    const { store, issue, advance } = createCluster()
    await issue('short', { lifetimeMs: 1_000 })
    for (let count = 1; count < MAX_TOKENS; count++) await issue(`server-${count}`)
    await expect(issue('extra')).rejects.toThrow('limit of 500 tokens')
    await advance(1_000)
    await issue('extra')
    await expect(issue('another')).rejects.toThrow('limit of 500 tokens')
    await store.revoke('extra')
    await issue('another')
  })

  it('[ACC-30] removes tokens that expired more than a day ago', async () => {
    const { issue, names, advance } = createCluster()
    await issue('old', { lifetimeMs: 1_000 })
    await issue('recent', { lifetimeMs: 2_000 })
    await advance(DAY_MS + 1_500)
    await issue('new')
    expect(await names()).toEqual(['recent', 'new'])
  })
})

describe.each([
  ['a protected', false],
  ['an open', true],
])('in %s cluster', (_which, isOpen) => {
  it('[ACC-32] a token expires on time, even for a connected caller', async () => {
    const { startServer, issue, advance } = createCluster({ isOpen })
    const token = await issue('arena', { lifetimeMs: 10_000 })
    const server = await startServer()
    const caller = await server.identify(token)
    await advance(9_999)
    expect(hasTokenExpired(caller, 0)).toBe(false)
    await advance(1)
    expect(hasTokenExpired(caller, 0)).toBe(true)
    expect(await server.check(token)).toEqual([isOpen ? 'anonymous' : EXPIRED])
  })

  it('[ACC-32] a revocation applies after one poll, even to a connected caller', async () => {
    const { startServer, store, issue, advance } = createCluster({ isOpen })
    const [token, other] = [await issue('arena'), await issue('lobby')]
    const server = await startServer()
    const caller = await server.identify(token)
    await advance(1)
    await store.revoke('arena')
    await advance(POLL_MS)
    expect(hasTokenExpired(caller, 0)).toBe(true)
    expect(await server.check(token, other)).toEqual([isOpen ? 'anonymous' : REVOKED, 'game-server'])
  })
})

describe('revoking a token name', () => {
  it('[ACC-32] keeps the old tokens invalid after the name is reused and after a restart', async () => {
    const { startServer, store, issue } = createCluster()
    const old = [await issue('arena'), await issue('arena', { lifetimeMs: DAY_MS })]
    expect((await store.revoke('arena')).revoked).toHaveLength(2)
    const reissued = await issue('arena')
    expect(await (await startServer()).check(...old, reissued)).toEqual([REVOKED, REVOKED, 'game-server'])
  })

  it('[ACC-32] does not affect server credentials or temporary tokens with that name', async () => {
    const { startServer, store, credentials, advance, runtime } = createCluster()
    const signer = await credentials()
    const temporary = signer.issueTemporary('operator', 'eu', runtime.wallNowMs())
    await store.revoke('eu')
    const server = await startServer()
    const unaffected = [signer.issue('register', 'eu'), signer.issue('forward', 'eu'), temporary]
    expect(await server.check(...unaffected)).toEqual(['region', 'main', 'operator'])
    await advance(300_000)
    expect(await server.check(temporary)).toEqual([EXPIRED])
  })
})

describe('a server', () => {
  it('[ACC-34] does not read the store for valid, revoked or forged tokens', async () => {
    const { startServer, store, values, issue, advance } = createCluster()
    const [valid, revoked] = [await issue('arena'), await issue('lobby')]
    await store.revoke('lobby')
    const server = await startServer()
    await advance(1)
    const read = jest.spyOn(values, 'read')
    await server.check(valid, revoked, valid.replace(/\.\d/, '.9'))
    expect(read).not.toHaveBeenCalled()
  })

  it('[ACC-34] keeps its last token list while the store is unreachable, and warns once', async () => {
    const { startServer, store, values, issue, advance, runtime } = createCluster()
    const [valid, revoked] = [await issue('arena'), await issue('lobby')]
    await store.revoke('lobby')
    const server = await startServer()
    await advance(1)
    const unseen = await issue('new')
    await store.revoke('arena')
    const read = jest.spyOn(values, 'read').mockImplementation(async () => {
      await runtime.sleep(10_000)
      throw new Error('timed out')
    })
    const waiting = server.identify(unseen).catch((error: unknown) => error)
    await advance(3_000)
    expect(await waiting).toMatchObject({ code: 'store_unavailable' })
    await advance(60_000)
    expect(await server.check(valid, revoked)).toEqual(['game-server', REVOKED])
    read.mockRestore()
    await advance(15_000)
    expect(await server.check(valid, unseen)).toEqual([REVOKED, 'game-server'])
    expect(server.lines.map(({ level }) => level)).toEqual(['warn', 'info'])
  })

  it('[ACC-34] does not treat a corrupt token list as empty', async () => {
    const { startServer, values, issue, advance } = createCluster()
    const token = await issue('ann')
    const server = await startServer()
    await values.replace('tokens', await values.read('tokens'), '{"lastId":')
    await advance(POLL_MS)
    expect(await server.check(token)).toEqual(['game-server'])
    await expect(startServer()).rejects.toThrow('the token list is corrupt')
    await expect(issue('arena')).rejects.toThrow('the token list is corrupt')
  })

  it('[UPG-9] starts with a token of an unknown role, which grants nothing and survives a rewrite', async () => {
    const { startServer, values, store, issue } = createCluster()
    const [ann, bob] = [await issue('ann', { role: 'operator' }), await issue('bob')]
    const stored = await values.read('tokens')
    await values.replace('tokens', stored, stored?.replace('"operator"', '"auditor"'))

    const server = await startServer()
    expect(await server.check(ann, bob)).toEqual([REVOKED, 'game-server'])
    expect(server.discards).toEqual(['token'])

    await issue('cat')
    await store.revoke('bob')
    expect(await store.list()).toMatchObject([{ name: 'ann', role: 'auditor' }, { name: 'cat' }])
  })
})

describe('rotating the secret', () => {
  it('[ACC-35] empties the token list, with a one-minute grace period for deploying new tokens', async () => {
    const { startServer, renew, issue, names, advance } = createCluster()
    const old = await issue('arena')
    const server = await startServer()
    await renew()
    expect(await names()).toEqual([])
    const fresh = await issue('arena')
    await advance(50_000)
    expect(await server.check(old, fresh)).toEqual(['game-server', 'game-server'])
    await advance(15_000)
    expect(await server.check(old, fresh)).toEqual([expect.stringContaining('was renewed'), 'game-server'])
  })

  it('[ACC-35] keeps revoked tokens invalid during the grace period, and still allows revocations', async () => {
    const { startServer, store, renew, issue, advance } = createCluster()
    const tokens = [await issue('ann'), await issue('arena')]
    await store.revoke('ann')
    const server = await startServer()
    await renew()
    await store.revoke('arena')
    await advance(POLL_MS)
    expect(await server.check(...tokens)).toEqual([REVOKED, REVOKED])
  })
})

describe('restoring a backup', () => {
  it('[ACC-35] invalidates tokens issued after the backup, and limits the store reads that they trigger to ten per second', async () => {
    const { startServer, values, issue, advance } = createCluster()
    await issue('ann')
    const backup = await values.read('tokens')
    await advance(1_000)
    const lost = await issue('arena')
    await values.replace('tokens', await values.read('tokens'), backup)
    const server = await startServer()
    await advance(1)
    const read = jest.spyOn(values, 'read')
    for (let round = 0; round < 10; round++)
      expect(new Set(await server.check(...Array<string>(20).fill(lost)))).toEqual(new Set([REVOKED]))
    expect(read.mock.calls.length).toBeLessThanOrEqual(10)
    expect(await server.check(await issue('arena'), lost)).toEqual(['game-server', REVOKED])
  })
})

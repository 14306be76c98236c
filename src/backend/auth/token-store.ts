import { createHash } from 'node:crypto'
import type { ReportDiscard } from '../../base/discards.ts'
import { errorMessage } from '../../base/errors.ts'
import { tryParseJson } from '../../base/exact-json.ts'
import type { Logger } from '../../base/logger-port.ts'
import { every, type Runtime, withDeadline, within } from '../../base/runtime-port.ts'
import { RequestRejectedError } from '../../platform/http/problems.ts'
import type { ClusterValues } from '../regions/cluster-secret.ts'
import { type AuthenticatedClaim, ClusterCredentials, type CredentialSecrets } from './cluster-credentials.ts'
import {
  addToken,
  type AddResult,
  EMPTY_TOKEN_LIST,
  forSecret,
  hasKnownRole,
  type ListedToken,
  revocationCheck,
  type RevokeResult,
  revokeTokens,
  type TokenList,
  tokenListSchema,
  type TokenRequest,
} from './token-list.ts'

const TOKENS_NAME = 'tokens'
const MAX_WRITE_ATTEMPTS = 20
const MAX_WRITE_BACKOFF_MS = 200

function parseTokenList(stored: string | undefined): TokenList {
  if (stored === undefined) return EMPTY_TOKEN_LIST
  const list = tokenListSchema.safeParse(tryParseJson(stored)).data
  if (list) return list
  throw new Error(
    `the token list is corrupt; run \`gamemesh secret --renew\`, then delete the row "${TOKENS_NAME}" from the table cluster_values`,
  )
}

/** Issues, lists and revokes tokens. Concurrent commands are serialized with compare-and-set. */
export class TokenStore {
  readonly #values: ClusterValues
  readonly #readSecrets: () => Promise<CredentialSecrets>
  readonly #runtime: Runtime

  constructor(values: ClusterValues, readSecrets: () => Promise<CredentialSecrets>, runtime: Runtime) {
    this.#values = values
    this.#readSecrets = readSecrets
    this.#runtime = runtime
  }

  async issue(request: TokenRequest): Promise<AddResult & { readonly bearerToken: string }> {
    return this.#update((list, credentials) => {
      const added = addToken(list, request, this.#runtime.wallNowMs())
      return { ...added, bearerToken: credentials.issue(request.role, request.name, added.token) }
    })
  }

  async list(): Promise<readonly ListedToken[]> {
    return (await this.#read()).list.current.tokens
  }

  revoke(name: string): Promise<RevokeResult> {
    return this.#update((list) => revokeTokens(list, name))
  }

  async #read() {
    const stored = await this.#values.read(TOKENS_NAME)
    // Read the list first and the secret second. With this order, a renewal between the two reads cannot pair a new
    // list with an old secret.
    const secrets = await this.#readSecrets()
    const secretId = createHash('sha256').update(secrets.current).digest('base64url').slice(0, 12)
    return { stored, secrets, list: forSecret(parseTokenList(stored), secretId) }
  }

  /**
   * Applies `change` to the token list. The list is written even if it is unchanged, because the read may have been
   * stale and only the compare-and-set can detect that.
   */
  async #update<Result extends { readonly list: TokenList }>(
    change: (list: TokenList, credentials: ClusterCredentials) => Result,
  ): Promise<Result> {
    const random = this.#runtime.random('token list')
    for (let attempt = 0; attempt < MAX_WRITE_ATTEMPTS; attempt++) {
      const { stored, secrets, list } = await this.#read()
      const result = change(list, new ClusterCredentials(secrets))
      const next = JSON.stringify(result.list)
      if ((await this.#values.replace(TOKENS_NAME, stored, next)) === next) return result
      await this.#runtime.sleep(random.next() * MAX_WRITE_BACKOFF_MS)
    }
    throw new Error('too many commands are changing tokens at the same time; try again')
  }
}

const POLL_INTERVAL_MS = 2_000
/** The minimum time between reads, so that requests with unknown token IDs cannot overload the store. */
const MIN_READ_INTERVAL_MS = 100
const REFRESH_TIMEOUT_MS = 3_000

export interface TokenCacheDeps {
  readonly values: ClusterValues
  readonly reportDiscard: ReportDiscard
  readonly runtime: Runtime
  readonly log: Logger
}

/** A server's copy of the token list. If the store is unreachable, the last copy stays in use. */
export class TokenCache {
  readonly #deps: TokenCacheDeps
  readonly #stop = new AbortController()
  #loop: Promise<void> | undefined
  #stored: string | undefined
  #lastId = 0
  #isRevoked = revocationCheck(EMPTY_TOKEN_LIST)
  /** Resolves when the next read may start. */
  #readAllowed: Promise<void> = Promise.resolve()
  #nextRead: Promise<void> | undefined
  #hasFailed = false

  private constructor(deps: TokenCacheDeps) {
    this.#deps = deps
  }

  /** Loads the list before the server accepts requests, so that a restarted server never accepts a revoked token. */
  static async open(deps: TokenCacheDeps): Promise<TokenCache> {
    const cache = new TokenCache(deps)
    await cache.#read()
    return cache
  }

  start(): void {
    this.#loop = every(this.#deps.runtime, this.#stop.signal, () => this.#poll(), POLL_INTERVAL_MS)
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    await this.#loop
    await this.#readAllowed
  }

  isRevoked(claim: AuthenticatedClaim): boolean {
    return this.#isRevoked(claim)
  }

  /**
   * Reloads the list if the token was issued after the last read, so that a new token works immediately.
   * Returns undefined if the cached list is recent enough.
   */
  catchUp({ id = 0 }: AuthenticatedClaim): Promise<void> | undefined {
    if (id <= this.#lastId) return undefined
    return withDeadline(this.#deps.runtime, REFRESH_TIMEOUT_MS, (deadline) =>
      within(deadline, 'reading the token list', this.#refresh()),
    ).catch(() => {
      throw new RequestRejectedError(
        'store_unavailable',
        'the server cannot verify this token yet; try again',
      )
    })
  }

  async #poll(): Promise<void> {
    try {
      await this.#refresh()
      if (this.#hasFailed) this.#deps.log.info('the token list is readable again')
      this.#hasFailed = false
    } catch (error) {
      if (!this.#hasFailed)
        this.#deps.log.warn('failed to read the token list; revocations are delayed on this server', {
          error: errorMessage(error),
        })
      this.#hasFailed = true
    }
  }

  /** Schedules a new read and waits for it. Concurrent callers share one read, and reads never overlap. */
  #refresh(): Promise<void> {
    if (this.#nextRead) return this.#nextRead
    const read = this.#readAllowed.then(() => {
      this.#nextRead = undefined
      return this.#read()
    })
    const pause = () => this.#deps.runtime.sleep(MIN_READ_INTERVAL_MS, this.#stop.signal)
    this.#readAllowed = read.then(pause, pause)
    return (this.#nextRead = read)
  }

  async #read(): Promise<void> {
    const stored = await this.#deps.values.read(TOKENS_NAME)
    if (stored === this.#stored) return
    const list = parseTokenList(stored)
    this.#stored = stored
    this.#lastId = list.lastId
    this.#isRevoked = revocationCheck(list)
    for (const token of list.current.tokens)
      if (!hasKnownRole(token)) this.#deps.reportDiscard('token', { token_name: token.name })
  }
}

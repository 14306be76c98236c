import { headerText, type RawRequest } from '../../platform/http/messages.ts'
import { RequestRejectedError } from '../../platform/http/problems.ts'
import { ANONYMOUS, type Caller } from '../../platform/http/callers.ts'
import { type Authenticator, forbidden, unauthorized } from '../../platform/http/check-caller.ts'
import type { ClusterCredentials } from './cluster-credentials.ts'
import type { PlayerTokens, TokenResult } from './player-tokens.ts'
import { isFromForeignPage } from '../../platform/http/web-pages.ts'

const SCHEME = /^bearer +/i

export interface AccessDeps {
  readonly proofs: Pick<ClusterCredentials, 'claimOf'>
  /** The region of this server: only a proof for it may forward starts here. */
  readonly region: string
  /** Absent in an open cluster. */
  readonly players?: PlayerTokens
  /** The server listens on a loopback address. */
  readonly isLocal?: boolean
  /** Besides addresses and `localhost`. Pages of these hosts may use an open server. */
  readonly hostNames?: readonly string[]
  /** An open server of a cluster that has been protected since it started. It serves no more players. */
  readonly isLocked?: () => boolean
}

/** Identifies callers by their `Authorization` header. */
export class Access implements Authenticator {
  readonly isProtected: boolean
  readonly isLocal: boolean
  readonly #parts: AccessDeps

  constructor(parts: AccessDeps) {
    this.#parts = parts
    this.isProtected = parts.players !== undefined
    this.isLocal = parts.isLocal === true
  }

  /** Throws `unauthorized` for a token that proves nothing. An open cluster ignores such tokens, and refuses foreign web pages. */
  identify({ headers }: Pick<RawRequest, 'headers'>): Caller | Promise<Caller> {
    const { players, hostNames = [], isLocked } = this.#parts
    if (isLocked?.())
      throw new RequestRejectedError('player_key_missing', 'set PLAYER_KEY on this server, and restart it')
    if (!players && isFromForeignPage(headers, hostNames))
      throw forbidden('web pages of other hosts can use this server only once PLAYER_KEY is set')
    const authorization = headerText(headers, 'authorization')
    if (authorization === undefined) return ANONYMOUS
    const token = authorization.replace(SCHEME, '')
    const proven = this.#authenticatedCaller(token)
    if (proven) return proven
    if (!players) return ANONYMOUS
    // A comma joins the values of repeated headers; no token has one.
    if (token === authorization || token.includes(','))
      throw unauthorized('the request needs one header "Authorization: Bearer TOKEN"')
    const result = players.check(token)
    return result instanceof Promise ? result.then(playerOf) : playerOf(result)
  }

  /** Whether the `gamemesh-` headers of the caller count. In an open cluster they can only affect the caller's own start. */
  canForward({ headers, caller }: Pick<RawRequest, 'headers' | 'caller'>): boolean {
    if (!this.isProtected) return true
    const token = headerText(headers, 'authorization')?.replace(SCHEME, '') ?? ''
    return (caller ?? this.#authenticatedCaller(token))?.kind === 'main'
  }

  #authenticatedCaller(token: string): Caller | undefined {
    const { proofs, region } = this.#parts
    const claim = proofs.claimOf(token)
    if (!claim) return undefined
    const { role, name } = claim
    if (role === 'forward') return name === region ? { kind: 'main' } : undefined
    // An open cluster serves WebSockets without a token too.
    const isRevoked = () => this.isProtected && !proofs.claimOf(token)
    if (role === 'register') return { kind: 'region', region: name, isRevoked }
    return { kind: 'operator', name, readOnly: role === 'reader', isRevoked }
  }
}

function playerOf(result: TokenResult): Caller {
  if (result.ok) return { kind: 'player', userId: result.userId, untilMs: result.untilMs }
  throw unauthorized(`the token is refused: ${result.reason}`)
}

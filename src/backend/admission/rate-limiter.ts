import type { ByteBudget } from '../../base/byte-budget.ts'
import type { Logger } from '../../base/logger-port.ts'
import type { Runtime } from '../../base/runtime-port.ts'
import { type BucketLimits, TokenBuckets } from '../../base/token-buckets.ts'
import { type Caller, isGuest } from '../../platform/http/callers.ts'
import { clientNetwork } from '../../platform/http/client-network.ts'
import { RequestRejectedError } from '../../platform/http/problems.ts'
import type { ClientSocket } from '../../platform/http/sockets.ts'
import { ByteBudgets } from './byte-budgets.ts'

/** An ordinary request or WebSocket message costs one unit. A game client needs a few units per second. */
export const UNITS_PER_SECOND = 50
export const PLAYER_REQUESTS = { burstUnits: 100, msPerUnit: 1_000 / UNITS_PER_SECOND }

// The limits per address fit a school of 300 players who all arrive or reconnect at once.
export const NEW_GUESTS = { burstUnits: 300, msPerUnit: 3_000, maxKeys: 10_000 }
export const REQUESTS = { burstUnits: 10_000, msPerUnit: 1 }
export const MAX_SOCKETS = 1_000
export const MAX_SOCKET_SHARE = 1 / 4

/**
 * These have their own limits because they stay in the store. `perGuest` keeps one guest from using up `perNetwork`.
 */
export const STORED = {
  sessions: {
    perNetwork: { burstUnits: 1_200, msPerUnit: 3_000, maxKeys: 10_000 },
    perGuest: { burstUnits: 30, msPerUnit: 30_000, maxKeys: 10_000 },
  },
  tickets: {
    perNetwork: { burstUnits: 1_200, msPerUnit: 1_000, maxKeys: 10_000 },
    perGuest: { burstUnits: 30, msPerUnit: 5_000, maxKeys: 10_000 },
  },
}
export type StoredKind = keyof typeof STORED

/**
 * Each connected guest has these units for pings and moves, so an opponent who uses up the address's budget cannot make
 * the guest miss a turn. The limit on sockets bounds the sum of the reserves.
 */
export const RESERVE = { burstUnits: 30, msPerUnit: 500 }

/**
 * A first view is the match that a new socket starts with, or one that it opens.
 * This many are free, so a used-up byte budget does not prevent a reconnect.
 * Further ones are not, or a player could read a match 50 times per second by reconnecting.
 */
export const FREE_FIRST_VIEWS = { burstUnits: 3, msPerUnit: 5_000 }

/** The exact parsers take time for each value. Only the address pays for that, so that any move fits in a reserve. */
export const JSON_VALUES_PER_UNIT = 64
const VALUE_START = /[,:[{]/g

const WARNING_INTERVAL_MS = 60_000

const RATE_LIMIT_EXCEEDED = `rate limit exceeded: each player is limited to ${UNITS_PER_SECOND} requests or messages per second; expensive requests count extra`
const TOO_MANY_GUEST_REQUESTS = 'too many requests from guests at this address; try again later'
export const TOO_MANY_GUEST_SOCKETS = 'too many connections from guests at this address; try again later'

/** Returns the extra rate limit units charged for parsing a body or message of this length. */
export function parsingCost(length: number): number {
  return Math.floor(length / 1024)
}

/** Returns the extra rate limit units charged for reading this many players or sessions from the store. */
export function readingCost(rows: number): number {
  return Math.floor(rows / 5)
}

/**
 * This server's limits for each player, and for all guests at one address. Guests are free, so the limits per player do
 * not restrain them. Game servers and operators pass every check.
 */
export class RateLimiter {
  readonly #clock: Pick<Runtime, 'monotonicNowMs'>
  readonly #log: Logger
  readonly #players: TokenBuckets
  readonly #newGuests: TokenBuckets
  readonly #stored: Record<StoredKind, { perNetwork: TokenBuckets; perGuest: TokenBuckets }>
  readonly #requests: TokenBuckets
  readonly #reserves: TokenBuckets
  readonly #freeFirstViews: TokenBuckets
  readonly #bytes: ByteBudgets
  readonly #socketsByNetwork = new Map<string, number>()
  readonly #socketsByGuest = new Map<string, number>()
  readonly #pendingByNetwork = new Map<string, number>()
  readonly #pendingNetworks = new Map<ClientSocket, string>()
  #warnedAtMs = -Infinity

  constructor(clock: Pick<Runtime, 'monotonicNowMs'>, log: Logger) {
    this.#clock = clock
    this.#log = log
    this.#players = new TokenBuckets(clock, PLAYER_REQUESTS)
    this.#newGuests = new TokenBuckets(clock, NEW_GUESTS)
    this.#requests = new TokenBuckets(clock, REQUESTS)
    this.#reserves = new TokenBuckets(clock, RESERVE)
    this.#freeFirstViews = new TokenBuckets(clock, FREE_FIRST_VIEWS)
    this.#bytes = new ByteBudgets(clock, (network) => this.#warn('bytes', network))

    const bucketsFor = (kind: StoredKind) => ({
      perNetwork: new TokenBuckets(clock, STORED[kind].perNetwork),
      perGuest: new TokenBuckets(clock, STORED[kind].perGuest),
    })
    this.#stored = { sessions: bucketsFor('sessions'), tickets: bucketsFor('tickets') }
  }

  /** Counts one new guest, or throws `rate_limited`. */
  chargeNewGuest(address: string): void {
    const network = clientNetwork(address)
    if (this.#newGuests.tryCharge(network, 1)) return

    this.#warn('new guests', network)
    throw rateLimited('too many new guests from this address; try again later', NEW_GUESTS)
  }

  /**
   * Counts a request or a message, or throws `rate_limited`. A socket without a token passes its session's player.
   * Guests also pay for the values in `json`, because one person can have enough of them to stall the server.
   */
  charge(
    caller: Caller,
    units: number,
    { playerId, json = '' }: { playerId?: string | undefined; json?: string } = {},
  ): void {
    const userId = playerId ?? (caller.kind === 'player' ? caller.userId : undefined)
    if (userId === undefined) return
    // The player's own budget comes first, so that one guest cannot drain that of the address.
    if (!this.#players.tryCharge(userId, units)) throw rateLimited(RATE_LIMIT_EXCEEDED, PLAYER_REQUESTS)

    if (!isGuest(caller)) return
    if (this.#socketsByGuest.has(userId) && this.#reserves.tryCharge(userId, units)) return
    const total = units + Math.floor((json.match(VALUE_START)?.length ?? 0) / JSON_VALUES_PER_UNIT)
    if (this.#requests.tryCharge(caller.guestNetwork, total)) return

    this.#warn('requests', caller.guestNetwork)
    throw rateLimited(TOO_MANY_GUEST_REQUESTS, REQUESTS)
  }

  /** Returns the byte budget for one request or message. Only players have one. */
  openBudget(caller: Caller, { isSpectating = false } = {}): ByteBudget | undefined {
    if (caller.kind !== 'player') return undefined

    const { userId, guestNetwork } = caller
    return this.#bytes.open({
      userId,
      // An audience must not use up the budget of the players at its address.
      address: isSpectating && guestNetwork ? `${guestNetwork} (spectators)` : guestNetwork,
      // Guests are free, so only the connected ones have a reserve.
      hasReserve: !isGuest(caller) || this.#socketsByGuest.has(userId),
    })
  }

  /** Returns the budget for the reads that the server makes on its own for a player's socket. */
  openFreeBudget(caller: Caller): ByteBudget | undefined {
    if (caller.kind !== 'player') return undefined
    return this.#bytes.openFree({ userId: caller.userId, address: caller.guestNetwork })
  }

  openFirstViewBudget(caller: Caller): ByteBudget | undefined {
    const isFree = caller.kind === 'player' && this.#freeFirstViews.tryCharge(caller.userId, 1)
    return isFree ? this.openFreeBudget(caller) : this.openBudget(caller)
  }

  /** Counts the view that a new socket starts with, or throws `rate_limited`. */
  chargeFirstView(caller: Caller, bytes: number): void {
    if (bytes > 0) this.openFirstViewBudget(caller)?.admit('read').payForResponse(bytes)
  }

  /** Counts one new session or ticket, or throws `rate_limited`. */
  chargeStored(kind: StoredKind, caller: Caller): void {
    if (!isGuest(caller)) return

    const { userId, guestNetwork } = caller
    const { perGuest, perNetwork } = this.#stored[kind]
    if (!perGuest.tryCharge(userId, 1))
      throw rateLimited(`too many new ${kind} from this guest; try again later`, STORED[kind].perGuest)
    if (perNetwork.tryCharge(guestNetwork, 1)) return

    perGuest.refund(userId, 1)
    this.#warn(`new ${kind}`, guestNetwork)
    throw rateLimited(
      `too many new ${kind} from guests at this address; try again later`,
      STORED[kind].perNetwork,
    )
  }

  refundStored(kind: StoredKind, caller: Caller): void {
    if (!isGuest(caller)) return

    this.#stored[kind].perGuest.refund(caller.userId, 1)
    this.#stored[kind].perNetwork.refund(caller.guestNetwork, 1)
  }

  /**
   * Counts a socket until `removeSocket`. Returns false if the address already has its share of the server's sockets.
   */
  tryAddSocket(caller: Caller, maxServerSockets: number): boolean {
    if (!isGuest(caller)) return true

    const { userId, guestNetwork } = caller
    if ((this.#socketsByNetwork.get(guestNetwork) ?? 0) >= socketLimit(maxServerSockets)) {
      this.#warn('WebSockets', guestNetwork)
      return false
    }

    // A reserve starts empty. Otherwise, an attacker could connect many guests in turn and spend a full one each time.
    if (!this.#socketsByGuest.has(userId)) this.#reserves.drain(userId)
    addToCount(this.#socketsByGuest, userId, 1)
    addToCount(this.#socketsByNetwork, guestNetwork, 1)
    return true
  }

  removeSocket(caller: Caller): void {
    if (!isGuest(caller)) return

    addToCount(this.#socketsByGuest, caller.userId, -1)
    addToCount(this.#socketsByNetwork, caller.guestNetwork, -1)
  }

  /** Throws `rate_limited` if the address has too many pending sockets. A caller without a token may be a guest. */
  checkHandshake(caller: Caller, address: string, maxServerSockets: number): void {
    if (caller.kind !== 'anonymous' && !isGuest(caller)) return

    const network = clientNetwork(address)
    if ((this.#pendingByNetwork.get(network) ?? 0) < socketLimit(maxServerSockets)) return

    this.#warn('unauthenticated or closing WebSockets', network)
    throw rateLimited(TOO_MANY_GUEST_SOCKETS, REQUESTS)
  }

  /** A socket is pending while the server waits for its token or its closing handshake. Safe to repeat. */
  addPendingSocket(socket: ClientSocket, address: string): void {
    if (this.#pendingNetworks.has(socket)) return

    const network = clientNetwork(address)
    this.#pendingNetworks.set(socket, network)
    addToCount(this.#pendingByNetwork, network, 1)
  }

  removePendingSocket(socket: ClientSocket): void {
    const network = this.#pendingNetworks.get(socket)
    if (network === undefined) return

    this.#pendingNetworks.delete(socket)
    addToCount(this.#pendingByNetwork, network, -1)
  }

  #warn(limit: string, network: string): void {
    const nowMs = this.#clock.monotonicNowMs()
    if (nowMs - this.#warnedAtMs < WARNING_INTERVAL_MS) return

    this.#warnedAtMs = nowMs
    this.#log.warn('the guests at one address have reached a shared limit', {
      limit,
      network,
      remedy:
        "if this is your proxy's address, all guests share the limit until you set TRUST_PROXY; see docs/operate/reverse-proxies.md",
    })
  }
}

function socketLimit(maxServerSockets: number): number {
  return Math.min(MAX_SOCKETS, maxServerSockets * MAX_SOCKET_SHARE)
}

export function addToCount(counts: Map<string, number>, key: string, change: number): void {
  const count = (counts.get(key) ?? 0) + change
  if (count > 0) counts.set(key, count)
  else counts.delete(key)
}

function rateLimited(detail: string, { msPerUnit }: BucketLimits): RequestRejectedError {
  const headers = { 'retry-after': String(Math.ceil(msPerUnit / 1_000)) }
  return new RequestRejectedError('rate_limited', detail, { headers })
}

import type { ByteBudget } from '../../base/byte-budget.ts'
import type { Runtime } from '../../base/runtime-port.ts'
import { TokenBuckets } from '../../base/token-buckets.ts'
import { type Caller, isGuest } from '../../platform/http/callers.ts'
import { clientNetwork } from '../../platform/http/client-network.ts'
import type { ClientSocket } from '../../platform/http/sockets.ts'
import { LimitError } from './admission.ts'
import { Allowance, checkRate, type Rate, type Rates } from './allowance.ts'
import { ByteBudgets } from './byte-budgets.ts'

/** An ordinary request or WebSocket message costs one unit. A game client needs a few units per second. */
export const UNITS_PER_SECOND = 50

// The limits per address fit a school of 300 players who all arrive or reconnect at once.
export const REQUESTS = {
  player: {
    name: 'player_requests',
    message: `a player can send ${UNITS_PER_SECOND} requests or messages per second, and expensive ones count extra`,
    burstUnits: 100,
    msPerUnit: 1_000 / UNITS_PER_SECOND,
  },
  address: {
    name: 'address_requests',
    message: 'too many requests from guests at this address; try again later',
    burstUnits: 10_000,
    msPerUnit: 1,
  },
  /** Covers a connected guest's pings and moves. The limit on sockets bounds the sum of the reserves. */
  reserve: { burstUnits: 30, msPerUnit: 500 },
} satisfies Rates

/** Chat has its own allowance, or a talkative guest would use up the reserve that pays for their moves. */
export const CHAT = {
  player: {
    name: 'player_chat',
    message: 'a player can send 10 chat messages at once, and then 2 per second',
    burstUnits: 10,
    msPerUnit: 500,
  },
  address: REQUESTS.address,
} satisfies Rates

export const NEW_GUESTS = slowRate('address_guests', 'new guests from this address', 300, 3_000)

/** A guest's sessions and tickets have their own limits, because they stay in the store. */
export const STORED = {
  sessions: {
    player: slowRate('guest_sessions', 'new sessions from this guest', 30, 30_000),
    address: slowRate('address_sessions', 'new sessions from guests at this address', 1_200, 3_000),
  },
  tickets: {
    player: slowRate('guest_tickets', 'new tickets from this guest', 30, 5_000),
    address: slowRate('address_tickets', 'new tickets from guests at this address', 1_200, 1_000),
  },
}
export type StoredKind = keyof typeof STORED

export const MAX_SOCKETS = 1_000
export const MAX_SOCKET_SHARE = 1 / 4

/**
 * A first view is the match that a new socket starts with, or one that it opens. A few are free, so a used-up byte
 * budget does not prevent a reconnect. If all were, a player could read a match 50 times per second by reconnecting.
 */
export const FREE_FIRST_VIEWS = { burstUnits: 3, msPerUnit: 5_000 }

/** The exact parsers take time for each value. Only the address pays for that, so that any move fits in a reserve. */
export const JSON_VALUES_PER_UNIT = 64
const VALUE_START = /[,:[{]/g

const TOO_MANY_SOCKETS = new LimitError(
  'rate_limited',
  'address_sockets',
  'too many connections from guests at this address; try again later',
)

/** Returns the extra rate limit units charged for parsing a body or message of this length. */
export function parsingCost(length: number): number {
  return Math.floor(length / 1024)
}

/** Returns the extra rate limit units charged for reading this many players or sessions from the store. */
export function readingCost(rows: number): number {
  return Math.floor(rows / 5)
}

/**
 * This server's allowances for each player, and for all guests at one address. Its methods throw `rate_limited` if a
 * limit is reached. Game servers and operators pass every check.
 */
export class RateLimiter {
  readonly #requests: Allowance
  readonly #chat: Allowance
  readonly #stored: Record<StoredKind, Allowance>
  readonly #bytes: ByteBudgets
  readonly #newGuests: TokenBuckets
  readonly #freeFirstViews: TokenBuckets
  readonly #socketsByNetwork = new Map<string, number>()
  readonly #socketsByGuest = new Map<string, number>()
  readonly #pendingByNetwork = new Map<string, number>()
  readonly #pendingNetworks = new Map<ClientSocket, string>()

  constructor(clock: Pick<Runtime, 'monotonicNowMs'>) {
    this.#requests = new Allowance(clock, REQUESTS)
    this.#chat = new Allowance(clock, CHAT)
    this.#stored = {
      sessions: new Allowance(clock, STORED.sessions),
      tickets: new Allowance(clock, STORED.tickets),
    }
    this.#bytes = new ByteBudgets(clock)
    this.#newGuests = new TokenBuckets(clock, NEW_GUESTS)
    this.#freeFirstViews = new TokenBuckets(clock, FREE_FIRST_VIEWS)
  }

  chargeNewGuest(address: string): void {
    const network = clientNetwork(address)
    checkRate(NEW_GUESTS, this.#newGuests.waitMs(network, 1))
    this.#newGuests.charge(network, 1)
  }

  /**
   * Counts a request or a message. A socket without a token passes its session's player. Guests also pay for the values
   * in `json`, because one person can have enough of them to stall the server.
   */
  charge(
    caller: Caller,
    units: number,
    { playerId, json = '' }: { playerId?: string | undefined; json?: string } = {},
  ): void {
    const userId = playerId ?? (caller.kind === 'player' ? caller.userId : undefined)
    if (userId === undefined) return
    if (!isGuest(caller)) return void this.#requests.charge({ userId }, units)

    const payer = { userId, address: caller.guestNetwork, hasReserve: this.#socketsByGuest.has(userId) }
    if (this.#requests.charge(payer, units) === 'reserve') return

    // Counting the values takes time too, so a rejected request must not get this far.
    const valueUnits = Math.floor((json.match(VALUE_START)?.length ?? 0) / JSON_VALUES_PER_UNIT)
    this.#requests.chargeAddress(caller.guestNetwork, valueUnits)
  }

  /** Counts one chat message, instead of `charge`. */
  chargeChat(caller: Caller): void {
    if (caller.kind === 'player')
      this.#chat.charge({ userId: caller.userId, address: caller.guestNetwork }, 1)
  }

  /** Returns the byte budget for one request or message. Only players have one. */
  openBudget(caller: Caller, { isSpectating = false } = {}): ByteBudget | undefined {
    if (caller.kind !== 'player') return undefined

    const { userId, guestNetwork } = caller
    return this.#bytes.open({
      userId,
      // An audience must not use up the budget of the players at its address.
      address: isSpectating && guestNetwork ? `${guestNetwork} (spectators)` : guestNetwork,
      // Anyone can create many guests, so only the connected ones have a reserve.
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

  /** Counts the view that a new socket starts with. */
  chargeFirstView(caller: Caller, bytes: number): void {
    if (bytes > 0) this.openFirstViewBudget(caller)?.admit('read').payForResponse(bytes)
  }

  /** Counts one new session or ticket. */
  chargeStored(kind: StoredKind, caller: Caller): void {
    if (isGuest(caller)) this.#stored[kind].charge({ userId: caller.userId, address: caller.guestNetwork }, 1)
  }

  refundStored(kind: StoredKind, caller: Caller): void {
    if (isGuest(caller))
      this.#stored[kind].pay('player', { userId: caller.userId, address: caller.guestNetwork }, -1)
  }

  /** Counts a socket until `removeSocket`. An address can have only a share of the server's sockets. */
  addSocket(caller: Caller, maxServerSockets: number): void {
    if (!isGuest(caller)) return

    const { userId, guestNetwork } = caller
    checkSockets(this.#socketsByNetwork.get(guestNetwork), maxServerSockets)
    // A socket costs only a few units. An attacker could otherwise connect guests in turn, and spend each full reserve.
    if (!this.#socketsByGuest.has(userId)) this.#requests.emptyReserve(userId)
    addToCount(this.#socketsByGuest, userId, 1)
    addToCount(this.#socketsByNetwork, guestNetwork, 1)
  }

  removeSocket(caller: Caller): void {
    if (!isGuest(caller)) return

    addToCount(this.#socketsByGuest, caller.userId, -1)
    addToCount(this.#socketsByNetwork, caller.guestNetwork, -1)
  }

  /** Checks the pending sockets of an address. A caller without a token may be a guest. */
  checkHandshake(caller: Caller, address: string, maxServerSockets: number): void {
    if (caller.kind === 'anonymous' || isGuest(caller))
      checkSockets(this.#pendingByNetwork.get(clientNetwork(address)), maxServerSockets)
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
}

/** These buckets take minutes to refill, so their number is limited too. */
function slowRate(name: Rate['name'], what: string, burstUnits: number, msPerUnit: number): Rate {
  return { name, message: `too many ${what}; try again later`, burstUnits, msPerUnit, maxKeys: 10_000 }
}

function checkSockets(count: number | undefined, maxServerSockets: number): void {
  if ((count ?? 0) >= Math.min(MAX_SOCKETS, maxServerSockets * MAX_SOCKET_SHARE)) throw TOO_MANY_SOCKETS
}

export function addToCount(counts: Map<string, number>, key: string, change: number): void {
  const count = (counts.get(key) ?? 0) + change
  if (count > 0) counts.set(key, count)
  else counts.delete(key)
}

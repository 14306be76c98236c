// Limits on the number of requests do not protect the link to the store. One list of 70 large matches reads 10 MB, so a
// dozen guests could fill the link of a distant region, and everyone's moves there would wait behind their data.
//
// A player's request therefore costs the bytes that it reads from and writes to the store, or the size of its response
// if that is larger. An operation can start while the budget is above zero, and may overdraw it. Each call pays its
// expected size first, because a thousand calls could otherwise start before the size of the first row is known.
//
// What the server reads or sends on its own is free, such as the view that Ann receives after Bob's move. Ann's account
// pays only for what she has requested, so Bob cannot use up its budget by making moves.
import type { BudgetOperation, ByteBudget, Transfer, TransferDeadline } from '../../base/byte-budget.ts'
import type { Runtime } from '../../base/runtime-port.ts'
import { type BucketLimits, TokenBuckets } from '../../base/token-buckets.ts'
import { RequestRejectedError } from '../../platform/http/problems.ts'
import { TransferWindows } from './transfer-windows.ts'

/**
 * The buckets count whole KiB.
 * Otherwise, a player could time their rejections to learn the exact size of a secret state.
 */
const KIB = 1024

/** The burst covers a player who lists 70 matches of the largest size, fetches and watches 50, and reads a full log. */
export const ACCOUNT_KIB: BucketLimits = { burstUnits: 32 * 1_024, msPerUnit: 1_000 / 1_024 }
/** A quarter of a link of 100 Mbit/s. A guest who is alone at an address gets the same burst as any other player. */
export const ADDRESS_KIB: BucketLimits = { ...ACCOUNT_KIB, msPerUnit: 1_000 / (3 * 1_024) }
/**
 * Moves and other changes use this reserve first. Ann can therefore keep playing after an opponent on her network has
 * used up their address's budget, and a school's ordinary moves do not need that budget at all.
 *
 * Her moves still share a window with the other guests' reserves.
 * One move of the largest size overdraws a reserve, so 100 guests can put at most 100 such moves ahead of hers.
 */
export const RESERVE_KIB: BucketLimits = { burstUnits: 96, msPerUnit: 1_000 / 32 }

/**
 * A call that starts just before its deadline times out at once, and leaves the window while the store is still sending
 * its row. If every call waited for that long, the window would limit nothing.
 */
const MAX_WAIT_MS = 2_500
/**
 * One player can fill the small window for changes alone. If their second move could wait there for a second, they
 * could stop the match's clock.
 */
const MAX_CHANGE_WAIT_MS = 500

/**
 * Each kind of call has its own window, so that a move never waits behind the reads from its address.
 * Ordinary moves use the reserve.
 * The changes beyond it get a small window, because a write costs Cassandra several times as much as a read.
 *
 * A player's only move in flight waits until its deadline. It waits only behind the moves of other guests, so no player
 * can fill its window alone.
 */
export const WINDOWS = {
  read: { maxBytes: 1_024 * KIB, maxWaitMs: MAX_WAIT_MS },
  free: { maxBytes: 2_048 * KIB, maxWaitMs: MAX_WAIT_MS },
  reserve: { maxBytes: 2_048 * KIB, maxWaitMs: MAX_WAIT_MS },
  change: { maxBytes: 256 * KIB, maxWaitMs: MAX_CHANGE_WAIT_MS },
  reserveMove: { maxBytes: 2_048 * KIB, maxWaitMs: Infinity },
  move: { maxBytes: 256 * KIB, maxWaitMs: Infinity },
}

const ACCOUNT_EXHAUSTED =
  'rate limit exceeded: each player can read or write 1 MiB of matches and scores per second'
const ADDRESS_EXHAUSTED = 'the guests at this address have read or written too much data; try again later'

export interface Payer {
  readonly userId: string
  /** Names the budget that a guest shares with others. */
  readonly address: string | undefined
  readonly hasReserve: boolean
}

type Owner = Pick<Payer, 'userId' | 'address'>

/** What pays for an operation: the player's reserve, or their account together with their address. */
interface Source {
  readonly name: 'reserve' | 'account'
  pay(kib: number): void
}

/** This server's byte budgets of all accounts and addresses. */
export class ByteBudgets {
  readonly #accounts: TokenBuckets
  readonly #addresses: TokenBuckets
  readonly #reserves: TokenBuckets
  readonly #windows: Record<keyof typeof WINDOWS, TransferWindows>
  readonly #onAddressExhausted: (address: string) => void

  constructor(clock: Pick<Runtime, 'monotonicNowMs'>, onAddressExhausted: (address: string) => void) {
    this.#accounts = new TokenBuckets(clock, ACCOUNT_KIB)
    this.#addresses = new TokenBuckets(clock, ADDRESS_KIB)
    this.#reserves = new TokenBuckets(clock, RESERVE_KIB)
    this.#windows = {
      read: new TransferWindows(clock, WINDOWS.read),
      free: new TransferWindows(clock, WINDOWS.free),
      reserve: new TransferWindows(clock, WINDOWS.reserve),
      change: new TransferWindows(clock, WINDOWS.change),
      reserveMove: new TransferWindows(clock, WINDOWS.reserveMove),
      move: new TransferWindows(clock, WINDOWS.move),
    }
    this.#onAddressExhausted = onAddressExhausted
  }

  /** Returns the budget for one request. */
  open(payer: Payer): ByteBudget {
    let lastSource: Source | undefined
    let paidKib = 0
    const owner = ownerOf(payer)

    const pay = (source: Source, kib: number) => {
      paidKib += kib
      source.pay(kib)
    }
    const payForResponse = (bytes: number) => {
      const unpaidKib = Math.floor(bytes / KIB) - paidKib
      if (unpaidKib > 0) pay(lastSource ?? this.#account(payer), unpaidKib)
    }
    const admit = (operation: BudgetOperation) => {
      const source = (lastSource = this.#chooseSource(payer, operation))
      const reserveWindow = operation === 'move' ? 'reserveMove' : 'reserve'
      const windows = this.#windows[source.name === 'reserve' ? reserveWindow : operation]
      const admitted: ByteBudget = {
        owner,
        admit: () => admitted,
        mustWait: () => windows.isFull(owner),
        transfer: (transfer, deadline) =>
          this.#transfer(transfer, deadline, windows, owner, (kib) => pay(source, kib)),
        payForResponse,
      }
      return admitted
    }
    return {
      owner,
      admit,
      mustWait: () => this.#windows.read.isFull(owner),
      transfer: async (transfer, deadline) => admit('read').transfer(transfer, deadline),
      payForResponse,
    }
  }

  /**
   * Returns a budget for reads that cost the player nothing.
   * They have a window, because 100 guests can reconnect at once.
   */
  openFree(payer: Owner): ByteBudget {
    const owner = ownerOf(payer)
    const free: ByteBudget = {
      owner,
      admit: () => free,
      mustWait: () => this.#windows.free.isFull(owner),
      transfer: ({ call, expectedBytes }, deadline) =>
        this.#windows.free.run(owner, expectedBytes, deadline, call),
      payForResponse() {},
    }
    return free
  }

  /** Throws `rate_limited` if nothing can pay for the operation. */
  #chooseSource(payer: Payer, operation: BudgetOperation): Source {
    const { userId, address, hasReserve } = payer
    if (operation !== 'read' && hasReserve && this.#reserves.overdrawnForMs(userId) === 0)
      return this.#reserve(payer)

    const accountWaitMs = this.#accounts.overdrawnForMs(userId)
    if (accountWaitMs > 0) throw rateLimited(ACCOUNT_EXHAUSTED, accountWaitMs)

    const addressWaitMs = address === undefined ? 0 : this.#addresses.overdrawnForMs(address)
    if (address === undefined || addressWaitMs === 0) return this.#account(payer)

    this.#onAddressExhausted(address)
    // The reserve can recover long before the address does, so a change should be retried soon.
    throw rateLimited(ADDRESS_EXHAUSTED, operation === 'read' ? addressWaitMs : 1_000)
  }

  #reserve(payer: Payer): Source {
    return { name: 'reserve', pay: (kib) => this.#reserves.adjust(payer.userId, kib) }
  }

  #account(payer: Payer): Source {
    const { userId, address } = payer
    const pay = (kib: number) => {
      this.#accounts.adjust(userId, kib)
      if (address !== undefined) this.#addresses.adjust(address, kib)
    }
    return { name: 'account', pay }
  }

  async #transfer<T>(
    { call, expectedBytes, actualBytes }: Transfer<T>,
    deadline: TransferDeadline,
    windows: TransferWindows,
    owner: string,
    pay: (kib: number) => void,
  ): Promise<T> {
    const expectedKib = Math.ceil(expectedBytes() / KIB)
    pay(expectedKib)

    let hasStarted = false
    const start = () => {
      hasStarted = true
      return call()
    }
    try {
      const result = await windows.run(owner, expectedBytes, deadline, start)
      pay(Math.ceil(actualBytes(result) / KIB) - expectedKib)
      return result
    } catch (error) {
      // The store still sends the rows of a call that has timed out. Other failures, such as an outage, cost nothing.
      if (!hasStarted || !deadline.expired) pay(-expectedKib)
      throw error
    }
  }
}

function ownerOf({ userId, address }: Owner): string {
  return address === undefined ? `account ${userId}` : `address ${address}`
}

function rateLimited(detail: string, waitMs: number): RequestRejectedError {
  const headers = { 'retry-after': String(Math.ceil(waitMs / 1_000)) }
  return new RequestRejectedError('rate_limited', detail, { headers })
}

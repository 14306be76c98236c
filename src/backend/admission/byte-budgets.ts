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
import { Allowance, type Payer, type Rates, type Source } from './allowance.ts'
import { MAX_CHANGE_WAIT_MS, MAX_WINDOW_WAIT_MS } from './deadlines.ts'
import { TransferWindows } from './transfer-windows.ts'

/** The rates count whole KiB, or a player could time their rejections to learn the exact size of a secret state. */
const KIB = 1024

export const KIB_RATES = {
  /** The burst covers a player who lists 70 of the largest matches, fetches and watches 50, and reads a full log. */
  player: {
    name: 'player_bytes',
    message: 'a player can read or write 1 MiB of matches and scores per second',
    burstUnits: 32 * 1_024,
    msPerUnit: 1_000 / 1_024,
  },
  /** A quarter of a link of 100 Mbit/s. A guest who is alone at an address gets the same burst as any other player. */
  address: {
    name: 'address_bytes',
    message: 'the guests at this address have read or written too much data; try again later',
    burstUnits: 32 * 1_024,
    msPerUnit: 1_000 / (3 * 1_024),
  },
  /**
   * Only moves and other changes use the reserve, and a school's ordinary moves need nothing else. One move of the
   * largest size overdraws it, so 100 guests can put at most 100 such moves ahead of Ann's in their shared window.
   */
  reserve: { burstUnits: 96, msPerUnit: 1_000 / 32 },
} satisfies Rates

/**
 * Each kind of call has its own window, so that a move never waits behind the reads from its address. The changes
 * beyond the reserve get a small window, because a write costs Cassandra several times as much as a read.
 *
 * A player's only move in flight waits until its deadline. It waits only behind the moves of other guests, so no player
 * can fill its window alone.
 */
export const WINDOWS = {
  read: { maxBytes: 1_024 * KIB, maxWaitMs: MAX_WINDOW_WAIT_MS },
  free: { maxBytes: 2_048 * KIB, maxWaitMs: MAX_WINDOW_WAIT_MS },
  reserve: { maxBytes: 2_048 * KIB, maxWaitMs: MAX_WINDOW_WAIT_MS },
  change: { maxBytes: 256 * KIB, maxWaitMs: MAX_CHANGE_WAIT_MS },
  reserveMove: { maxBytes: 2_048 * KIB, maxWaitMs: Infinity },
  move: { maxBytes: 256 * KIB, maxWaitMs: Infinity },
}

/** This server's byte budgets of all players and addresses. */
export class ByteBudgets {
  readonly #allowance: Allowance
  readonly #windows: Record<keyof typeof WINDOWS, TransferWindows>

  constructor(clock: Pick<Runtime, 'monotonicNowMs'>) {
    this.#allowance = new Allowance(clock, KIB_RATES)
    this.#windows = {
      read: new TransferWindows(clock, WINDOWS.read),
      free: new TransferWindows(clock, WINDOWS.free),
      reserve: new TransferWindows(clock, WINDOWS.reserve),
      change: new TransferWindows(clock, WINDOWS.change),
      reserveMove: new TransferWindows(clock, WINDOWS.reserveMove),
      move: new TransferWindows(clock, WINDOWS.move),
    }
  }

  /** Returns the budget for one request. */
  open(payer: Payer): ByteBudget {
    let lastSource: Source = 'player'
    let paidKib = 0
    const owner = ownerOf(payer)

    const pay = (source: Source, kib: number) => {
      paidKib += kib
      this.#allowance.pay(source, payer, kib)
    }
    const payForResponse = (bytes: number) => {
      const unpaidKib = Math.floor(bytes / KIB) - paidKib
      if (unpaidKib > 0) pay(lastSource, unpaidKib)
    }
    const admit = (operation: BudgetOperation) => {
      const hasReserve = payer.hasReserve === true && operation !== 'read'
      const source = (lastSource = this.#allowance.findSource({ ...payer, hasReserve }, 0))
      const reserveWindow = operation === 'move' ? 'reserveMove' : 'reserve'
      const windows = this.#windows[source === 'reserve' ? reserveWindow : operation]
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

  /** Returns a budget for reads that cost nothing. They have a window, because 100 guests can reconnect at once. */
  openFree(payer: Payer): ByteBudget {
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

function ownerOf({ userId, address }: Payer): string {
  return address === undefined ? `account ${userId}` : `address ${address}`
}

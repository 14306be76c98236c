/** The part of a `Deadline` that a transfer needs. */
export interface TransferDeadline {
  readonly expired: boolean
  queuedMs: number
  onAbort(listener: () => void): () => void
}

/** A store call whose size is known only afterward. */
export interface Transfer<T> {
  readonly call: () => Promise<T>
  /** The estimate can improve while the call waits. */
  readonly expectedBytes: () => number
  readonly actualBytes: (result: T) => number
}

/** A `move` is a player's only move in flight. Any other move is a `change`. */
export type BudgetOperation = 'read' | 'change' | 'move'

/** Pays for one request of a player, by size. `backend/admission/byte-budgets.ts` explains the rules. */
export interface ByteBudget {
  /** Names the account, or the address of a guest. */
  readonly owner: string
  /**
   * Throws `rate_limited` if the budget is used up. Otherwise, returns a budget that pays for one operation without
   * rejecting any of its calls. A change or a move can use the player's reserve.
   */
  admit(operation: BudgetOperation): ByteBudget
  /** Returns true if a transfer would now have to wait for the owner's earlier ones. */
  mustWait(): boolean
  /** Makes the call and pays for it. Unless this budget has come from `admit`, the call is first admitted as a read. */
  transfer<T>(transfer: Transfer<T>, deadline: TransferDeadline): Promise<T>
  /** Pays for the part of a response that exceeds the request's transfers. Never throws, because the work is done. */
  payForResponse(bytes: number): void
}

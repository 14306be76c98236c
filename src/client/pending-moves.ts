export interface PendingMove<Move> {
  readonly move: Move
  /** The ID of the latest attempt. A move that waits for an earlier write has none. */
  updateId?: string
}

/** The server lists only short IDs as applied. It compares an ID only with the same player's last few. */
export function newMoveId(): string {
  return btoa(String.fromCharCode(...crypto.getRandomValues(new Uint8Array(6))))
}

/** This client's moves that its state does not include yet, in order. */
export class PendingMoves<Move> {
  /** Replaced only when its content changes, so that a UI framework can compare it by identity. */
  moves: readonly Move[] = []
  #pending: readonly PendingMove<Move>[] = []

  add(pending: PendingMove<Move>): void {
    this.#replace([...this.#pending, pending])
  }

  remove(isSettled: (pending: PendingMove<Move>) => unknown): void {
    this.#replace(this.#pending.filter((pending) => !isSettled(pending)))
  }

  #replace(pending: readonly PendingMove<Move>[]): void {
    if (pending.length === this.#pending.length) return
    this.#pending = pending
    this.moves = pending.map(({ move }) => move)
  }
}

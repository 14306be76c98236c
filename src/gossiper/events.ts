/** Events of a gossiper for metrics and traces. */
export interface GossiperEvents {
  /** `route` is a path of the gossiper, or `other`. */
  requestFinished(route: string, method: string, status: number, seconds: number): void
  /** An interval of the exchange loop has begun, with this number of chosen peers. */
  roundStarted(peers: number): void
  /** An exchange has succeeded. `same` means that both nodes had the same state before. */
  exchanged(peer: string, same: boolean, seconds: number): void
  /** An exchange has failed. The number of different reasons is bounded. */
  exchangeFailed(peer: string, reason: string, seconds: number): void
  /** A gossip body was sent or received, as a request or as an answer. */
  gossipBytes(direction: 'sent' | 'received', bytes: number): void
  /** New writes of other nodes have arrived. Ages are those of their timestamps. */
  merged(agesNanos: readonly bigint[]): void
  /** Players were left out because their timestamps lie too far ahead. */
  leftOut(players: number): void
}

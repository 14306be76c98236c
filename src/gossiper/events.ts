/** Events that feed the gossiper's metrics and traces. */
export interface GossiperEvents {
  /** `route` is the matched route, or `other` if none matched. */
  requestFinished(route: string, method: string, status: number, seconds: number): void
  roundStarted(): void
  /** An exchange succeeded. `same` is true if the two nodes were already in sync. */
  exchanged(peer: string, same: boolean, seconds: number): void
  /** An exchange failed. `reason` comes from a fixed set, so it is safe to use as a metric label. */
  exchangeFailed(peer: string, reason: string, seconds: number): void
  /** A gossip request or response body was sent or received. */
  gossipBytes(direction: 'sent' | 'received', bytes: number): void
  /** Called when new writes from other nodes are merged. Each write's age is measured from its timestamp. */
  merged(agesNanos: readonly bigint[]): void
  /** A merge skipped this many players because their timestamps were too far in the future. */
  leftOut(players: number): void
}

import { BoundedMap } from '../../base/bounded-map.ts'
import { isLive } from '../membership/member-table.ts'
import type { Ack, MemberRow } from '../wire/messages.ts'
import type { EngineDeps } from './deps.ts'

/** An ack for an evicted ping confirms nothing, which only delays the confirmation until the next ack. */
const MAX_TRACKED_PINGS = 64

/** Tracks how many of this node's own changes are known to be on a live peer. Ordinary acks carry that information. */
export class Confirmations {
  readonly #deps: Pick<EngineDeps, 'state' | 'table'>
  /** This node's version at the time of each recent ping, by sequence number. */
  readonly #pinged = new BoundedMap<number, number>(MAX_TRACKED_PINGS)
  /** The peer that has confirmed the highest version. */
  #best: { readonly peer: MemberRow; readonly version: number } | undefined

  constructor(deps: Pick<EngineDeps, 'state' | 'table'>) {
    this.#deps = deps
  }

  /** A live peer has all of this node's changes up to this version. */
  get version(): number {
    if (this.#best === undefined) return 0
    const { peer, version } = this.#best
    const current = this.#deps.table.get(peer.name)?.row
    return current?.generation === peer.generation && isLive(current.status) ? version : 0
  }

  recordPing(seq: number): void {
    const { state } = this.#deps
    this.#pinged.set(seq, state.version(state.self)?.max ?? 0)
  }

  recordAck(peer: MemberRow, { seq, digest }: Ack): void {
    const { self, generation } = this.#deps.state
    // An ack without a digest means that the peer had everything that this node had when it sent the ping.
    const version = digest
      ? digest.rows.find((row) => row.name === self && row.generation === generation)?.max
      : this.#pinged.get(seq)
    this.#pinged.delete(seq)
    if (version !== undefined && version >= this.version && isLive(peer.status))
      this.#best = { peer, version }
  }
}

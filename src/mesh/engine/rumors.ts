import { arcMembers, type Child, split, wholeRing } from '../broadcast/spread.ts'
import { sample } from '../membership/sample.ts'
import { MAX_HOPS } from '../wire/limits.ts'
import type { MemberRow, Piece, Rumor } from '../wire/messages.ts'
import type { EngineDeps } from './deps.ts'

/** The maximum number of member rows per push. Any remaining rows are sent in the next push. */
const MAX_ROWS = 64

interface SentBroadcast {
  readonly id: string
  readonly version: number
}

/**
 * Pushes updates along the broadcast tree (see `broadcast/spread.ts`). Local changes are briefly batched and then sent
 * to the whole ring. Updates from other nodes are forwarded immediately to this node's arc of the ring.
 */
export class Rumors {
  readonly #deps: EngineDeps
  readonly #rows = new Map<string, MemberRow>()
  readonly #broadcasts: SentBroadcast[] = []
  #pushedVersion = 0
  #hasKeys = false
  #notBeforeMs = Number.NEGATIVE_INFINITY

  constructor(deps: EngineDeps) {
    this.#deps = deps
  }

  addMember(row: MemberRow): void {
    this.#rows.set(row.name, row)
  }

  markKeysChanged(): void {
    this.#hasKeys = true
  }

  /** Queues a `broadcast-sent` event, which is emitted after the next push. */
  addBroadcast(sent: SentBroadcast): void {
    this.#broadcasts.push(sent)
    this.#hasKeys = true
  }

  nextWakeMs(): number {
    return this.#hasKeys || this.#rows.size > 0 ? this.#notBeforeMs : Number.POSITIVE_INFINITY
  }

  /** Pushes pending changes. Returns false if they are too large to push, in which case peers must pull them. */
  push(nowMs: number): boolean {
    if (nowMs < this.nextWakeMs()) return true
    const { config, state, table } = this.#deps
    this.#notBeforeMs = nowMs + config.pushGapMs
    const members = [...this.#rows.values()].slice(0, MAX_ROWS)
    for (const { name } of members) this.#rows.delete(name)
    const version = state.version(state.self)?.max ?? 0
    const piece = this.#hasKeys ? state.freshPiece(this.#pushedVersion, config.eagerBytes) : undefined
    const wasPushed = !this.#hasKeys || piece !== undefined || version === this.#pushedVersion
    this.#pushedVersion = version
    this.#hasKeys = false
    const pieces = piece ? [piece] : []
    if (members.length > 0 || pieces.length > 0) {
      this.#send(
        split(wholeRing(table.ring, table.self.place), config.fanout, this.#isSuspect),
        members,
        pieces,
        0,
        [],
      )
    }
    this.#reportSent()
    return wasPushed
  }

  forward({ arcEnd, hops, spread, members, pieces }: Rumor, from: string): void {
    const { config, table } = this.#deps
    if (!spread || hops >= MAX_HOPS) return
    const arc = arcMembers(table.ring, table.self.place, arcEnd, from)
    this.#send(split(arc, config.fanout, this.#isSuspect), members, pieces, hops + 1, [from])
  }

  #send(
    children: readonly Child[],
    members: readonly MemberRow[],
    pieces: readonly Piece[],
    hops: number,
    excluded: readonly string[],
  ): void {
    const { config, table, random, outbox } = this.#deps
    const known = new Set([
      ...excluded,
      ...children.map(({ name }) => name),
      ...pieces.map(({ owner }) => owner),
    ])
    const others = table.others().filter((name) => !known.has(name))
    const extras = sample(random, others, config.extraPeers)
    for (const child of [...children, ...extras.map(asLeaf)]) {
      const address = table.get(child.name)?.row.address
      if (address === undefined) continue
      const { arcEnd, spread } = child
      outbox.send(address, { type: 'rumor', arcEnd, spread, hops, members, pieces })
    }
  }

  /** A suspect member may be dead. It still receives updates, but is never asked to forward them. */
  readonly #isSuspect = (name: string) => this.#deps.table.get(name)?.row.status === 'suspect'

  #reportSent(): void {
    for (const { id, version } of this.#broadcasts.splice(0))
      this.#deps.outbox.event({ kind: 'broadcast-sent', id, version })
  }
}

function asLeaf(name: string): Child {
  return { name, arcEnd: 0, spread: false }
}

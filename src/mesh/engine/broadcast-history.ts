import type { Version } from '../state/versions.ts'
import type { Digest, DigestRow, MemberRow, Piece } from '../wire/messages.ts'

interface History {
  readonly generation: number
  /** The last version before the join; undefined until a digest has shown it. */
  readonly to: number | undefined
}

/**
 * Separates broadcasts from before a node joined, which it stores for other nodes but does not report. An owner's history ends at
 * the version in the first digest after the join. Pushed events are always new.
 */
export class BroadcastHistory {
  readonly #histories = new Map<string, History>()
  /** Owners whose end of history is not known yet. */
  readonly #open = new Set<string>()
  /** The first complete digest during the join. If the seed's response is lost, it can arrive before its owners are known. */
  #firstDigest: ReadonlyMap<string, DigestRow> | undefined

  /** true while this node joins. Members that it learns of now were there before. */
  joining = false

  addMember({ name, generation }: MemberRow): void {
    if (!this.joining) return
    const row = this.#firstDigest?.get(name)
    const to = row?.generation === generation ? row.max : undefined
    this.#histories.set(name, { generation, to })
    if (to === undefined) this.#open.add(name)
  }

  /** An owner that is missing in a complete digest has no history. */
  applyDigest({ rows, partial }: Digest): void {
    if (!this.joining) this.#firstDigest = undefined
    else if (!partial) this.#firstDigest ??= new Map(rows.map((row) => [row.name, row]))
    if (this.#open.size === 0) return
    for (const { name, generation, max } of rows) {
      const history = this.#open.has(name) ? this.#histories.get(name) : undefined
      if (!history || generation < history.generation) continue
      this.#histories.set(name, { generation, to: max })
      this.#open.delete(name)
    }
    if (!partial) this.endUnknown()
  }

  /** A peer has the same digest as this node, so everything else is new. */
  endUnknown(): void {
    for (const name of this.#open) this.#histories.delete(name)
    this.#open.clear()
  }

  /** The version up to which events of a piece are not reported. */
  historyTo({ owner, generation, from }: Piece, isPushed: boolean): number {
    const history = this.#histories.get(owner)
    // An owner that has restarted since the join has no history.
    if (!history || generation > history.generation) return 0
    return history.to ?? (isPushed ? from : Number.POSITIVE_INFINITY)
  }

  /** Ends an owner's history once this node knows the owner up to it. */
  recordProgress(owner: string, known: Version | undefined): void {
    const history = this.#histories.get(owner)
    if (!history || !known) return
    if (known.generation <= history.generation && known.max < (history.to ?? Number.POSITIVE_INFINITY)) return
    this.#histories.delete(owner)
    this.#open.delete(owner)
  }
}

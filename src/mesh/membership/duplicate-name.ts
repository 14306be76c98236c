import type { JoinRejection, MemberRow } from '../wire/messages.ts'
import { isLive, type MemberTable } from './member-table.ts'
import { earliestDeadlineMs } from './timing.ts'

/**
 * The maximum number of joins that can wait for a name conflict to be resolved. Additional joins are ignored, so those
 * nodes must retry.
 */
export const MAX_CONTESTED_NAMES = 64

export type JoinVerdict =
  | { readonly kind: 'accept' }
  /** A live member at another address has the same name. Ping that member to see whether it is still running. */
  | { readonly kind: 'probe-holder'; readonly holder: MemberRow }
  | { readonly kind: 'reject'; readonly code: JoinRejection; readonly knownGeneration: number }
  /** The join must wait. Either the name's current holder is already being probed, or too many joins are waiting. */
  | { readonly kind: 'wait' }

export type DecidedJoin = { readonly row: MemberRow; readonly verdict: JoinVerdict }

/**
 * Keeps member names unique. If a joining node's name is already in use, the name's current holder is probed before the
 * join is decided.
 */
export class DuplicateNames {
  readonly #contested = new Map<string, { readonly row: MemberRow; readonly deadlineMs: number }>()

  get nextMs(): number {
    return earliestDeadlineMs(this.#contested.values())
  }

  evaluateJoin(table: MemberTable, row: MemberRow, nowMs: number, waitMs: number): JoinVerdict {
    const holder = table.get(row.name)?.row
    if (!holder) return { kind: 'accept' }
    if (row.name === table.self.row.name) return this.#reject('name_taken', holder)
    if (!isLive(holder.status) || holder.address === row.address) return this.#byGeneration(holder, row)
    if (this.#contested.has(row.name) || this.#contested.size >= MAX_CONTESTED_NAMES) return { kind: 'wait' }
    this.#contested.set(row.name, { row, deadlineMs: nowMs + waitMs })
    return { kind: 'probe-holder', holder }
  }

  /** Called when the name's current holder responds to the probe. Rejects the pending join for that name. */
  confirmHolder(table: MemberTable, name: string): DecidedJoin | undefined {
    const contest = this.#contested.get(name)
    const holder = table.get(name)?.row
    if (!contest || !holder) return undefined
    this.#contested.delete(name)
    const { row } = contest
    // Another member may have accepted the join in the meantime, so the name may now belong to the joining node.
    const isHolder = holder.address === row.address
    return { row, verdict: isHolder ? this.#byGeneration(holder, row) : this.#reject('name_taken', holder) }
  }

  /**
   * Decides the pending joins whose probe of the name's current holder has timed out. A join is accepted if its
   * generation is higher than the holder's.
   */
  takeExpired(table: MemberTable, nowMs: number): DecidedJoin[] {
    const decided: DecidedJoin[] = []
    for (const [name, { row, deadlineMs }] of this.#contested) {
      if (deadlineMs > nowMs) continue
      this.#contested.delete(name)
      const holder = table.get(name)?.row
      decided.push({ row, verdict: holder ? this.#byGeneration(holder, row) : { kind: 'accept' } })
    }
    return decided
  }

  shift(byMs: number): void {
    for (const [name, { row, deadlineMs }] of this.#contested)
      this.#contested.set(name, { row, deadlineMs: deadlineMs + byMs })
  }

  /**
   * Accepts the join if its generation is higher than the holder's. Also accepts a retry from the holder itself (same
   * generation and address).
   */
  #byGeneration(holder: MemberRow, row: MemberRow): JoinVerdict {
    if (row.generation > holder.generation) return { kind: 'accept' }
    const isRetry = row.generation === holder.generation && row.address === holder.address
    return isRetry ? { kind: 'accept' } : this.#reject('generation_behind', holder)
  }

  #reject(code: JoinRejection, holder: MemberRow): JoinVerdict {
    return { kind: 'reject', code, knownGeneration: holder.generation }
  }
}

import type { MemberRow, MemberStatus } from '../wire/messages.ts'
import { isLive, type MemberTable } from './member-table.ts'

/** The result of merging a claim about a member. `row` is the new entry, and `before` is the previous entry. */
export type MergeOutcome =
  /** If the table was full, `evicted` is the departed member that was removed to make room. */
  | { readonly kind: 'joined'; readonly row: MemberRow; readonly evicted?: MemberRow }
  /** A known member has a new generation. */
  | { readonly kind: 'restarted'; readonly row: MemberRow }
  /** The member is still alive but has a new address or incarnation. */
  | { readonly kind: 'updated'; readonly row: MemberRow; readonly before: MemberRow }
  /** The member was `suspect`, `dead` or `left`, and is now alive again. */
  | { readonly kind: 'refuted'; readonly row: MemberRow; readonly before: MemberRow }
  /**
   * A member became suspect. `short` is true if another node has already declared the member dead, which shortens the
   * suspicion timeout.
   */
  | { readonly kind: 'suspected'; readonly row: MemberRow; readonly short: boolean }
  | { readonly kind: 'died'; readonly row: MemberRow }
  | { readonly kind: 'left'; readonly row: MemberRow }
  /** A departed member's entry was updated. No event is emitted. */
  | { readonly kind: 'noted'; readonly row: MemberRow }
  /** Another node claims that this node is suspect or dead. This node must refute the claim with `incarnation`. */
  | { readonly kind: 'must-refute'; readonly incarnation: number }
  /** Another process is using this node's name and takes precedence. */
  | { readonly kind: 'displaced'; readonly row: MemberRow }
  | { readonly kind: 'ignored'; readonly reason: 'known' | 'older' | 'unknown_gone' | 'full' | 'absurd' }

/**
 * The maximum incarnation number in a claim. Claims with higher numbers are rejected, so that a node always has a
 * higher number with which to refute a claim.
 */
const MAX_INCARNATION = 2 ** 48

const SEVERITY: Readonly<Record<MemberStatus, number>> = { alive: 0, suspect: 1, dead: 2, left: 3 }

/** Returns a positive number if `a` overrides `b`. Compares generation, then incarnation, then status severity. */
export function compareClaims(
  a: Pick<MemberRow, 'generation' | 'incarnation' | 'status'>,
  b: Pick<MemberRow, 'generation' | 'incarnation' | 'status'>,
): number {
  if (a.generation !== b.generation) return a.generation - b.generation
  if (a.incarnation !== b.incarnation) return a.incarnation - b.incarnation
  return SEVERITY[a.status] - SEVERITY[b.status]
}

/**
 * Merges a claim about a member. Merging is idempotent and order-independent, with one exception. If an alive member is
 * reported dead, it first becomes suspect. This delay lets members refute stale death reports after a partition heals.
 */
export function merge(table: MemberTable, claim: MemberRow, nowMs: number): MergeOutcome {
  if (claim.incarnation > MAX_INCARNATION) return { kind: 'ignored', reason: 'absurd' }
  if (claim.name === table.self.row.name) return mergeSelf(table.self.row, claim)
  const before = table.get(claim.name)?.row
  if (!before) return mergeUnknown(table, claim, nowMs)
  const order = compareClaims(claim, before)
  if (order < 0) return { kind: 'ignored', reason: 'older' }
  if (order === 0 && claim.address <= before.address) return { kind: 'ignored', reason: 'known' }
  if (claim.status === 'dead' && before.status === 'alive') {
    const row = table.put({ ...claim, status: 'suspect' }, nowMs).row
    return { kind: 'suspected', row, short: true }
  }
  const row = table.put(claim, nowMs).row
  return classifyChange(row, before)
}

function classifyChange(row: MemberRow, before: MemberRow): MergeOutcome {
  const wasLive = isLive(before.status)
  if (!isLive(row.status)) {
    if (!wasLive) return { kind: 'noted', row }
    return { kind: row.status === 'left' ? 'left' : 'died', row }
  }
  if (row.generation > before.generation) return { kind: 'restarted', row }
  if (row.status === 'suspect') return { kind: 'suspected', row, short: false }
  return before.status === 'alive' ? { kind: 'updated', row, before } : { kind: 'refuted', row, before }
}

function mergeUnknown(table: MemberTable, claim: MemberRow, nowMs: number): MergeOutcome {
  if (!isLive(claim.status)) return { kind: 'ignored', reason: 'unknown_gone' }
  if (!table.isFull) return { kind: 'joined', row: table.put(claim, nowMs).row }
  const evicted = table.oldestDeparted()
  if (!evicted) return { kind: 'ignored', reason: 'full' }
  table.remove(evicted.name)
  return { kind: 'joined', row: table.put(claim, nowMs).row, evicted }
}

/** If two processes have the same name and generation, the one with the higher address wins. */
function mergeSelf(self: MemberRow, claim: MemberRow): MergeOutcome {
  if (claim.generation > self.generation) return { kind: 'displaced', row: claim }
  if (self.status === 'left' || claim.generation < self.generation)
    return { kind: 'ignored', reason: 'older' }
  if (compareClaims(claim, self) < 0) return { kind: 'ignored', reason: 'older' }
  if (claim.address !== self.address && claim.status === 'alive') {
    if (claim.address > self.address) return { kind: 'displaced', row: claim }
    return { kind: 'must-refute', incarnation: claim.incarnation + 1 }
  }
  if (compareClaims(claim, self) === 0) return { kind: 'ignored', reason: 'known' }
  return { kind: 'must-refute', incarnation: claim.incarnation + 1 }
}

import type { OffsetsByKey } from './kafka-history.ts'
import { toVerdict, problem } from './verdict.ts'

/** A `commit_offsets` or `list_committed_offsets` request, with the offsets that it committed or listed. */
export interface CommitEvent {
  readonly kind: 'commit' | 'listing'
  readonly process: number
  readonly node: string
  readonly offsets: OffsetsByKey
  readonly invokedOrder: number
  /** Undefined if the outcome is unknown. */
  readonly completedOrder: number | undefined
  /** True if the request was sent at the end of the run. By then, every node must have received every commit. */
  readonly final: boolean
}

interface CommitAnomaly {
  readonly key: string
  readonly node: string
  readonly listed: number | null
  readonly expected: number | null
}

const MAX_LISTED = 8

/**
 * Checks the offsets that `list_committed_offsets` returns. Each offset must have been committed, must not decrease
 * without a new commit, and must survive until the end of the run. The protocol does not specify whether the latest
 * commit or the highest commit wins, so both are accepted.
 */
export function checkCommits(events: readonly CommitEvent[]) {
  const commits = events.filter(({ kind }) => kind === 'commit')
  const listings = events.filter(
    ({ kind, completedOrder }) => kind === 'listing' && completedOrder !== undefined,
  )
  const invented = findInvented(listings, commits)
  const backwards = findBackwards(listings, commits)
  const lost = listings.filter(({ final }) => final).flatMap((listing) => findLost(listing, commits))
  return {
    ...toVerdict(
      [
        ...problem('offsets that were listed but never committed', invented.map(formatCommitAnomaly)),
        ...problem('committed offsets that decreased', backwards.map(formatCommitAnomaly)),
        ...problem('committed offsets that were lost', lost.map(formatCommitAnomaly)),
      ],
      (commits.length === 0 && 'no offset was committed') ||
        (listings.length === 0 && 'committed offsets were never listed'),
    ),
    /** Offsets that were listed before any client committed them. */
    invented: invented.slice(0, MAX_LISTED),
    /**
     * Offsets that decreased between two reads, although no client committed the lower offset in between. Both reads
     * must come from the same client and go to the same node.
     */
    backwards: backwards.slice(0, MAX_LISTED),
    /** Offsets that were missing at the end of the run, or that did not reflect a later acknowledged commit. */
    lost: lost.slice(0, MAX_LISTED),
  }
}

function formatCommitAnomaly({ key, node, listed, expected }: CommitAnomaly): string {
  const instead = expected === null ? '' : ` instead of ${expected}`
  return `${listed ?? 'none'}${instead} for key ${key} at ${node}`
}

function findInvented(listings: readonly CommitEvent[], commits: readonly CommitEvent[]): CommitAnomaly[] {
  const firstBy = new Map<string, number>()
  for (const { offsets, invokedOrder } of commits) {
    for (const [key, offset] of Object.entries(offsets)) {
      const name = `${key} ${offset}`
      firstBy.set(name, Math.min(invokedOrder, firstBy.get(name) ?? Infinity))
    }
  }
  return listings.flatMap(({ node, offsets, completedOrder }) =>
    Object.entries(offsets).flatMap(([key, listed]) =>
      (firstBy.get(`${key} ${listed}`) ?? Infinity) > (completedOrder ?? 0)
        ? [{ key, node, listed, expected: null }]
        : [],
    ),
  )
}

function findBackwards(listings: readonly CommitEvent[], commits: readonly CommitEvent[]): CommitAnomaly[] {
  const highest = new Map<string, { readonly offset: number; readonly seenOrder: number }>()
  return listings.flatMap(({ process, node, offsets, invokedOrder: seenOrder }) =>
    Object.entries(offsets).flatMap(([key, listed]) => {
      const name = `${process} ${node} ${key}`
      const before = highest.get(name)
      if (!before || listed >= before.offset) {
        highest.set(name, { offset: listed, seenOrder })
        return []
      }
      if (findLastCommit(commits, key, listed) > before.seenOrder) return []
      return [{ key, node, listed, expected: before.offset }]
    }),
  )
}

function findLost({ node, offsets }: CommitEvent, commits: readonly CommitEvent[]): CommitAnomaly[] {
  const expected = new Map<string, number>()
  for (const commit of commits) {
    if (commit.completedOrder === undefined) continue
    for (const [key, offset] of Object.entries(commit.offsets)) {
      const listed = offsets[key] ?? -1
      if (offset <= listed || commit.invokedOrder < findLastCommit(commits, key, listed)) continue
      expected.set(key, Math.max(offset, expected.get(key) ?? -1))
    }
  }
  return [...expected].map(([key, offset]) => ({ key, node, listed: offsets[key] ?? null, expected: offset }))
}

/**
 * Returns when this exact offset was last committed. Commits are not monotonic, because a slow consumer can commit an
 * old offset.
 */
function findLastCommit(commits: readonly CommitEvent[], key: string, offset: number): number {
  return commits.reduce(
    (last, commit) =>
      commit.offsets[key] === offset ? Math.max(last, commit.completedOrder ?? Infinity) : last,
    -1,
  )
}

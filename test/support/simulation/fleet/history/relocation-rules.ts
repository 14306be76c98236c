import { type Tolerance, describe, type Findings, mustBeCurrent, type Operation } from './history.ts'
import type { HistoryIndex } from './history-index.ts'

/**
 * Checks that every relocation has a cause. Also checks that no response shows a session in its old region after a
 * relocation.
 */
export function* checkRelocations(history: HistoryIndex): Findings {
  yield* checkLostRegion(history)
  for (const sessionId of history.sessionIds) {
    yield* checkReasons(history, sessionId)
    yield* checkRegions(history, sessionId)
  }
}

/** Servers may act on a cached drain status for this long. */
const DRAIN_CACHE_MS = 15_000

/**
 * Every relocation needs one of these causes:
 * - An operator requested the relocation or drained the region.
 * - The region had a fault at the time, and its lease lapsed.
 * - The region had a fault while the user had a start request in flight or a feed open.
 * - The session had a feed open, and returned to a region that a failover or drain may have taken it from.
 */
function* checkReasons(history: HistoryIndex, sessionId: string): Findings {
  const { tolerance, operations } = history
  const userId = history.final.get(sessionId)?.userId ?? ''
  const homes = new Set<string>()
  for (const relocation of history.relocations.get(sessionId)?.toReversed() ?? []) {
    const isRequested = operations.some(
      ({ input, startedMs }) =>
        input.kind === 'relocate' &&
        input.sessionId === sessionId &&
        input.to === relocation.to &&
        startedMs <= relocation.atMs + tolerance.skewMs,
    )
    const hasFault = tolerance.unavailableRegions(relocation.atMs).has(relocation.from)
    const isRescued =
      hasFault &&
      (history.mayHaveFeed(sessionId, relocation.atMs, tolerance.skewMs) ||
        history.findStarts(userId).some((start) => mayBeInFlight(start, relocation.atMs, tolerance)))
    const isEvacuated =
      (hasFault && tolerance.lapsedRegions.has(relocation.from)) ||
      wasDrained(history, relocation.from, relocation.atMs, tolerance.skewMs)
    const isReturn =
      homes.has(relocation.to) && history.mayHaveFeed(sessionId, relocation.atMs, tolerance.skewMs)
    if (isRescued || isEvacuated) homes.add(relocation.from)
    else if (!isRequested && !isReturn)
      yield ['a session relocated without a reason', `${sessionId}: ${JSON.stringify(relocation)}`]
  }
}

/** A server can keep handling a request after the client has timed out, and can receive a request twice. */
function mayBeInFlight(start: Operation, atMs: number, { skewMs, requestMs }: Tolerance): boolean {
  const maxDurationMs = start.output.kind === 'unknown' ? requestMs : 0
  const hasEnded = !start.isRepeated && start.endedMs + maxDurationMs < atMs - skewMs
  return start.startedMs <= atMs + skewMs && !hasEnded
}

/** Whether the region may have been drained at this time. */
export function wasDrained(
  { operations }: Pick<HistoryIndex, 'operations'>,
  region: string,
  atMs: number,
  clockMs: number,
): boolean {
  const ofRegion = operations.filter(({ input }) => input.kind === 'drain' && input.region === region)
  const drains = ofRegion.filter(({ input }) => input.kind === 'drain' && input.isDrained)
  const releases = ofRegion.filter(
    ({ input, output }) => input.kind === 'drain' && !input.isDrained && output.kind === 'done',
  )
  return drains.some(
    ({ startedMs, endedMs }) =>
      startedMs <= atMs + clockMs &&
      !releases.some(
        (release) => release.startedMs > endedMs && release.endedMs + DRAIN_CACHE_MS < atMs - clockMs,
      ),
  )
}

function* checkRegions(history: HistoryIndex, sessionId: string): Findings {
  const stays = history.regionHistory(sessionId)
  const observations = history.observations(sessionId)
  for (const { operation, session } of observations) {
    if (session.region === undefined || !mustBeCurrent(operation, history.tolerance)) continue
    const before = observations.filter((other) => other.operation.endedMs < operation.startedMs)
    const minEpoch = Math.max(0, ...before.map((other) => other.session.epoch ?? 0))
    const isPossible = stays.some(({ region, epoch }) => region === session.region && epoch >= minEpoch)
    if (!isPossible)
      yield ['a response showed a session in a region that it had already left', describe(operation)]
  }
}

/** If a user's session is in a lost region, the user's next start request must relocate the session. */
function* checkLostRegion({ tolerance, operations }: HistoryIndex): Findings {
  const { lost } = tolerance
  for (const operation of operations) {
    const { input, output, startedMs } = operation
    if (!lost || input.kind !== 'start' || output.kind !== 'session' || startedMs < lost.knownFromMs) continue
    if (output.session.status === 'active' && output.session.region === lost.region)
      yield ['a start returned a session in a lost region', describe(operation)]
  }
}

import { type Allowance, describe, type Findings, type HistoryIndex, type Operation } from './history.ts'

/** A session moves for a reason, and no answer shows it in a region that it had left. */
export function* checkMoves(history: HistoryIndex): Findings {
  yield* checkLostRegion(history)
  for (const sessionId of history.sessionIds) {
    yield* checkReasons(history, sessionId)
    yield* checkRegions(history, sessionId)
  }
}

/** Servers go by what they have last read for so long. */
const DRAIN_BELIEVED_MS = 15_000

/**
 * An operator has asked for the move or drained the region, its servers were away for long, or the user has started again
 * or had a live feed while the region seemed to be gone.
 */
function* checkReasons(history: HistoryIndex, sessionId: string): Findings {
  const { allowance, operations } = history
  const userId = history.final.get(sessionId)?.userId ?? ''
  const clockMs = allowance.skewMs + allowance.jumpMs
  for (const move of history.moves.get(sessionId) ?? []) {
    const isAsked = operations.some(
      ({ input, beganMs }) =>
        input.kind === 'move' &&
        input.sessionId === sessionId &&
        input.to === move.to &&
        beganMs <= move.atMs + clockMs,
    )
    const isRescued =
      allowance.awayRegions.has(move.from) &&
      (history.mayBeFollowed(sessionId, move.atMs, clockMs) ||
        history.startsOf(userId).some((start) => mayBeUnderWay(start, move.atMs, allowance)))
    const isEvacuated =
      allowance.unsignedRegions.has(move.from) || wasDrained(history, move.from, move.atMs, clockMs)
    if (!isAsked && !isRescued && !isEvacuated)
      yield ['a session moved without a reason', `${sessionId}: ${JSON.stringify(move)}`]
  }
}

/** A server may go on after its client has given up, and may get a request twice. */
function mayBeUnderWay(start: Operation, atMs: number, { skewMs, jumpMs, requestMs }: Allowance): boolean {
  const clockMs = skewMs + jumpMs
  const goesOnMs = start.output.kind === 'unknown' ? requestMs : 0
  const hasEnded = !start.isRepeated && start.endedMs + goesOnMs < atMs - clockMs
  return start.beganMs <= atMs + clockMs && !hasEnded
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
    ({ beganMs, endedMs }) =>
      beganMs <= atMs + clockMs &&
      !releases.some(
        (release) => release.beganMs > endedMs && release.endedMs + DRAIN_BELIEVED_MS < atMs - clockMs,
      ),
  )
}

function* checkRegions(history: HistoryIndex, sessionId: string): Findings {
  const places = history.regionsOf(sessionId)
  const sightings = history.sightings(sessionId)
  for (const { operation, session } of sightings) {
    const isFresh = ['start', 'move'].includes(operation.input.kind) || !history.allowance.areReadsStale
    if (session.region === undefined || !isFresh) continue
    const before = sightings.filter((other) => other.operation.endedMs < operation.beganMs)
    const leastEpoch = Math.max(0, ...before.map((other) => other.session.epoch ?? 0))
    const isPossible = places.some(({ region, epoch }) => region === session.region && epoch >= leastEpoch)
    if (!isPossible) yield ['a session was told to be in a region that it had left', describe(operation)]
  }
}

/** A start takes the session out of a region without a server. */
function* checkLostRegion({ allowance, operations }: HistoryIndex): Findings {
  const { lost } = allowance
  for (const operation of operations) {
    const { input, output, beganMs } = operation
    if (!lost || input.kind !== 'start' || output.kind !== 'session' || beganMs < lost.knownFromMs) continue
    if (output.session.status === 'active' && output.session.region === lost.region)
      yield ['a start told a region without a server', describe(operation)]
  }
}

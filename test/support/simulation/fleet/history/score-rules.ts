import { msToNanos } from '#src/mesh/crdt/hlc.ts'
import { erasureEndMs, findErasures } from './deletions.ts'
import type { SentScore, StoredScore } from './feeds.ts'
import type { Findings } from './history.ts'
import type { HistoryIndex } from './history-index.ts'

/** Checks that no saved score is lost, that a client's scores stay in order, and that removed scores stay removed. */
export function* checkScores(history: HistoryIndex): Findings {
  const { live, players } = history
  const sentScores = new Map<bigint | undefined, SentScore>(live.scores.map((sent) => [sent.score, sent]))
  for (const [id, { scores, final }] of players) {
    const newest = new Map<SentScore['writer'], number>()
    for (const { score } of scores) {
      const sent = sentScores.get(score)
      if (score !== undefined && !sent) yield ['a player has a score that was not sent', `${id}: ${score}`]
      if (!sent) continue
      if (sent.count < (newest.get(sent.writer) ?? 0))
        yield ['an older score replaced a newer one', describe(sent)]
      newest.set(sent.writer, sent.count)
    }
    yield* checkDeleted(history, id, scores)
    const stored = sentScores.get(final?.score)
    if (stored && wasErased(history, stored)) yield ['an erased user has a score', describe(stored)]
  }
  for (const sent of live.scores) {
    if (sent.savedMs === Infinity) continue
    const final = players.get(sent.userId)?.final
    const stored = sentScores.get(final?.score)
    const isLost = final
      ? final.timestamp < msToNanos(sent.stampMs ?? 0) || (stored && isBefore(stored, sent))
      : !mayBeRemoved(history, sent)
    if (isLost) yield ['a saved score was lost', `${describe(sent)}; stored: ${stored && describe(stored)}`]
  }
}

/** Scores from two writers are ordered, whatever the clocks say, if one was saved before the other writer began. */
function isBefore(stored: SentScore, sent: SentScore): boolean {
  return stored.writer === sent.writer ? stored.count < sent.count : stored.savedMs < sent.writer.sinceMs
}

/** The score that was stored when a successful deletion began must never be the player's score again. */
function* checkDeleted({ live }: HistoryIndex, id: string, scores: readonly StoredScore[]): Findings {
  for (const { userId, startedMs, doneMs } of live.deletions) {
    const deleted = scores.findLast(({ fromMs }) => fromMs < startedMs)
    if (userId !== id || doneMs === Infinity || !deleted || deleted.durableMs >= startedMs) continue
    const afterward = scores.slice(scores.findLastIndex(({ fromMs }) => fromMs <= doneMs))
    if (afterward.some(({ score }) => score === deleted.score))
      yield ['a deleted score came back', `${id}: ${deleted.score}, deleted from ${startedMs} to ${doneMs}`]
  }
}

/** Returns true if a successful erasure deleted the session that sent the score. */
function wasErased({ operations, stored }: HistoryIndex, { userId, sessionId }: SentScore): boolean {
  const sessions = stored?.get(sessionId) ?? []
  // If the session's ID was reused, the client's feed may have followed any of the sessions.
  const session = sessions.at(-1)
  return findErasures(operations, userId).some(
    ({ output, startedMs, endedMs }) =>
      output.kind === 'done' && session && session.insertedMs < startedMs && session.deletedMs < endedMs,
  )
}

/** Returns true if a removal may explain a missing score, because it had not finished when the writer began. */
function mayBeRemoved({ operations, live }: HistoryIndex, { userId, writer }: SentScore): boolean {
  return (
    live.deletions.some((deletion) => deletion.userId === userId && writer.sinceMs < deletion.doneMs) ||
    findErasures(operations, userId).some(
      (erasure) => erasure.output.kind !== 'done' || writer.sinceMs < erasureEndMs(erasure),
    )
  )
}

function describe(sent: SentScore): string {
  return JSON.stringify({ ...sent, score: String(sent.score) })
}

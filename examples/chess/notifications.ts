import type { MatchEvent } from 'gamemesh'
import { readString } from './shared/json.ts'
import { DAILY_QUEUES } from './shared/time-controls.ts'

interface Push {
  id: string
  userId: string
  text: string
  link: string
}

/** Gamemesh calls this function when a turn has been open for a few seconds, and when a game has ended. */
export function notifyPlayers({ type, id, data }: MatchEvent) {
  // The players of a live game are already looking at it.
  if (!DAILY_QUEUES.has(data.queue)) return
  const link = `/?game=${data.match_id}`

  if (type === 'match.turn') {
    const lastMove = readString(data.summary, 'lastMove')
    const text = lastMove ? `Your move after ${lastMove}` : 'Your game has started, and you move first'
    for (const userId of data.user_ids) sendPush({ id, userId, text, link })
  } else if (readString(data.result, 'reason') === 'canceled') {
    const text = 'Your opponent left before moving. Open the game to find another'
    for (const { user_id: userId } of data.teams.flat())
      if (!data.left.includes(userId)) sendPush({ id, userId, text, link })
  } else {
    for (const { user_id: userId } of data.teams.flat())
      sendPush({ id, userId, text: describeResult(data.result, userId), link })
  }
}

function describeResult(result: unknown, userId: string): string {
  const winner = readString(result, 'winner')
  if (winner) return winner === userId ? 'You won your game' : 'You lost your game'
  return result === null ? 'Your game has ended' : 'Your game is a draw'
}

/**
 * Call Web Push, APNs or FCM here, and await it in `notifyPlayers`, which Gamemesh retries if it throws. An event can
 * arrive twice, so use `id` as the message's collapse key.
 */
function sendPush({ id, userId, text, link }: Push) {
  console.log(`Push message for ${userId}: "${text}" ${link} (event ${id})`)
}

import type { EndReason } from '../../src/backend/matches/match.ts'
import type { SessionEvents } from '../../src/client/session.ts'
import { isProblemCode, problemKind } from '../../src/platform/http/problems.ts'
import { ADVICE, CLIENT_ADVICE } from './error-advice.ts'
import { blocks, code, table } from './markdown.ts'

const SESSION_END_REASONS: Readonly<Record<SessionEvents['ended']['reason'], string>> = {
  exited: 'The game called `exit()`, an operator ended the session, or the player started one elsewhere.',
  expired: 'The session had no heartbeat or WebSocket for `SESSION_TTL_SECONDS`. Call `start()` again.',
  not_found: 'The session no longer exists. Call `start()` again.',
  rejected:
    "The server rejected the player's token. The session is still active, so log in and call `start()` again.",
  replaced: 'The player opened too many newer connections, as in other tabs. The session is still active.',
  restored:
    'The cluster was restored from a backup. Call `start()` again to continue from the restored state.',
}

const MATCH_END_REASONS: Readonly<Record<EndReason | 'left' | 'other', string>> = {
  finished:
    'A member, the rules, the game server or an operator ended the match. Only this reason has a `result`.',
  abandoned: 'Every member left.',
  expired:
    "The match reached its queue's `max_minutes`, or a [time limit](limits.md) of a lobby or an asynchronous match.",
  server_lost: 'No game server could take over the match.',
  rules_failed: "A live match's timer kept failing in your rules.",
  left: 'Only in the clients: this player left or was removed. The match can continue for the others.',
  other: 'Only in the clients: a newer server sent a reason that this client does not know.',
}

export function errors(): string {
  const serverErrors = Object.entries(ADVICE).map(([name, [meaning, action]]) => {
    if (!isProblemCode(name)) throw new Error(`${name} is not a problem code`)
    const { status, title } = problemKind(name)
    return describe(name, `**${status} ${title}.** ${meaning}`, action)
  })
  const reasons = (meanings: Readonly<Record<string, string>>) =>
    table(
      ['Reason', 'Meaning'],
      Object.entries(meanings).map(([reason, meaning]) => [code(reason), meaning]),
    )
  return blocks(
    '## Server errors',
    ...serverErrors,
    '## Client and WebSocket errors',
    'These codes have no HTTP status.',
    ...Object.entries(CLIENT_ADVICE).map(([name, [meaning, action]]) => describe(name, meaning, action)),
    '## Why a session ended',
    "The session's `ended` event has one of these reasons. The client has stopped, and does not reconnect.",
    reasons(SESSION_END_REASONS),
    '## Why a match ended',
    "A match's `end_reason` and its `ended` event have one of these reasons.",
    reasons(MATCH_END_REASONS),
  )
}

function describe(name: string, meaning: string, action: string): string {
  return blocks(`### ${code(name)}`, meaning, `**What to do:** ${action}`)
}

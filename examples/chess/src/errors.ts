import { GamemeshError } from '@gamemesh/client'
import { formatTime } from './format-time.ts'

/** What to show for each error code. */
export type Messages = Record<string, string>

const MESSAGES: Messages = {
  lobby_not_found: 'This invitation has expired, or the link is incomplete. Ask your friend for a new one.',
  lobby_full: 'Someone else has already accepted this invitation.',
  lobby_closed: 'This invitation is no longer open. Ask your friend for a new one.',
  match_not_found: 'This game no longer exists, or the link is incomplete.',
  // This means a malformed match ID, which the page takes from a link.
  invalid_argument: 'It looks like the link is incomplete. Ask your friend for a new one.',
  ticket_open: 'Finish your live game first.',
  too_many_matches:
    'You have too many games. Make your first move in a new one, cancel one whose opponent has not started for an hour, or finish one.',
  ticket_timed_out: 'The game could not be started. Try again.',
  unreachable: 'The server cannot be reached. Check your connection, and try again.',
}

export function errorCode(error: unknown): string | undefined {
  return error instanceof GamemeshError ? error.code : undefined
}

export function isTemporary(error: unknown): boolean {
  if (!(error instanceof GamemeshError)) return false

  const { code, status = 0 } = error
  return code === 'unreachable' || status === 429 || status >= 500
}

/** Other errors, such as an illegal move, keep their own message. */
export function describeError(error: unknown, messages: Messages = {}): string {
  if (!(error instanceof GamemeshError)) return error instanceof Error ? error.message : String(error)
  if (error.code === 'cooldown')
    return `You left or did not start a game, or started too many. Try again in ${formatTime(error.retryAfterMs ?? 0)}.`
  return messages[error.code] ?? MESSAGES[error.code] ?? error.message
}

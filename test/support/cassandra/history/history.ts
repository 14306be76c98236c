import type { OperatingError } from '#src/base/errors.ts'
import type { Session } from '#src/backend/sessions/session.ts'

export type CallResult =
  | {
      readonly kind: 'session'
      readonly session: Session
      readonly outcome?: string
      readonly expiresAtMs?: number
    }
  | { readonly kind: 'none' }
  | { readonly kind: 'failed'; readonly error: OperatingError }

/** One call by one player, with its result. */
export interface Entry {
  readonly call: 'start' | 'exit' | 'find' | 'keepAlive' | 'list'
  readonly userId: string
  readonly sessionId: string
  readonly result: CallResult
}

/** The final state of a user's sessions. */
export interface FinalState {
  readonly sessions: ReadonlyMap<string, Session>
  /** True if the policy allows only one active session per user. */
  readonly isSingleSession: boolean
}

/** Returns one line for each response that the final state contradicts. */
export function violations(history: readonly Entry[], { sessions, isSingleSession }: FinalState): string[] {
  const found: string[] = []
  const created = new Map<string, number>()
  for (const entry of history) {
    const { result } = entry
    if (result.kind !== 'session') continue
    const { session, expiresAtMs, outcome } = result
    const name = `${entry.call} of ${entry.sessionId}`
    if (outcome === 'created') created.set(session.sessionId, (created.get(session.sessionId) ?? 0) + 1)
    const now = sessions.get(session.sessionId)
    if (!now) found.push(`${name}: the answered session ${session.sessionId} is lost`)
    else found.push(...differences(session, now).map((what) => `${name}: ${what}`))
    if (expiresAtMs === undefined || now?.status !== 'expired' || session.status !== 'active') continue
    if (now.exitedAtMs < expiresAtMs)
      found.push(`${name}: kept alive to ${expiresAtMs}, ended at ${now.exitedAtMs}`)
  }
  for (const [id, times] of created) if (times > 1) found.push(`${id} was created ${times} times`)
  found.push(...nothingStored(history, sessions))
  const active = [...sessions.values()].filter(({ status }) => status === 'active')
  if (isSingleSession && active.length > 1) {
    found.push(`active at once: ${active.map(({ sessionId }) => sessionId).join(', ')}`)
  }
  return found
}

function differences(returned: Session, now: Session): string[] {
  const fields = ['userId', 'region', 'startedAtMs'] as const
  const changed = fields.filter((field) => returned[field] !== now[field])
  const found = changed.map((field) => `${field} was ${returned[field]} and is ${now[field]}`)
  if (returned.status === 'active') return found
  if (now.status === 'active') return [...found, 'it had ended and is active']
  if (returned.exitedAtMs !== now.exitedAtMs || returned.status !== now.status) {
    found.push(
      `it had ${returned.status} at ${returned.exitedAtMs} and has ${now.status} at ${now.exitedAtMs}`,
    )
  }
  return found
}

/** A start whose error ruled out a write must never appear in the store. */
function nothingStored(history: readonly Entry[], sessions: ReadonlyMap<string, Session>): string[] {
  const starts = history.filter(({ call }) => call === 'start')
  const ids = new Set(starts.map(({ sessionId }) => sessionId))
  const reported = (id: string) =>
    starts
      .filter(({ sessionId }) => sessionId === id)
      .map(({ result }) => (result.kind === 'failed' ? String(result.error) : result.kind))
      .join('; ')
  const storedNothing = ({ result }: Entry) => {
    if (result.kind === 'failed') return result.error.stateChanged === 'no'
    return result.kind === 'session' && result.outcome === 'resumed'
  }
  return [...ids]
    .filter((id) => starts.filter(({ sessionId }) => sessionId === id).every(storedNothing))
    .filter((id) => sessions.has(id))
    .map((id) => `a start of ${id} was told to have stored nothing (${reported(id)}), and it is there`)
}

import { errorMessage } from '#src/base/errors.ts'
import type { IncomingResponse } from '#src/backend/regions/ports.ts'
import { SESSION_STATUSES } from '#src/backend/sessions/session.ts'
import type { Input, Output, ObservedSession } from './history/history.ts'

/** An HTTP request from a game client. */
export interface ClientRequest {
  readonly method: 'GET' | 'POST' | 'DELETE'
  readonly path: string
  readonly headers: Readonly<Record<string, string>>
  readonly body?: string
}

export function requestFor(input: Input, userId: string, region: string | undefined): ClientRequest {
  switch (input.kind) {
    case 'start':
      return postJson('/game/start', { user_id: userId, region }, input.key)
    case 'exit':
      return postJson('/game/exit', { session_id: input.sessionId })
    case 'heartbeat':
      return { method: 'POST', path: `/game/sessions/${input.sessionId}/heartbeat`, headers: {} }
    case 'relocate':
      return postJson(`/game/sessions/${input.sessionId}/relocate`, { region: input.to })
    case 'drain': {
      const method = input.isDrained ? 'POST' : 'DELETE'
      return { method, path: `/api/regions/${input.region}/drain`, headers: {} }
    }
    case 'erase':
      return { method: 'DELETE', path: `/api/users/${input.userId}`, headers: {} }
    case 'find':
      return get(`/game/sessions/${input.sessionId}`)
    case 'user list':
      return get(`/game/sessions?user_id=${userId}&limit=200`)
    default:
      return get(`/game/sessions?region=${input.region}&status=active&limit=200`)
  }
}

function get(path: string): ClientRequest {
  return { method: 'GET', path, headers: {} }
}

function postJson(path: string, body: object, idempotencyKey?: string): ClientRequest {
  const key = idempotencyKey === undefined ? {} : { 'idempotency-key': idempotencyKey }
  const headers = { 'content-type': 'application/json', ...key }
  return { method: 'POST', path, headers, body: JSON.stringify(body) }
}

/** The HTTP status for an unknown outcome. Any other 5xx status is a server bug. */
const UNKNOWN_OUTCOME = 503

export function toOutput({ status, body }: IncomingResponse): Output {
  if (status === 204) return { kind: 'done' }
  let json: Record<string, unknown>
  try {
    json = JSON.parse(body)
  } catch (error) {
    return { kind: 'unknown', why: `invalid JSON: ${errorMessage(error)}` }
  }
  const code = asString(json['code']) ?? 'no code'
  // Treat `region_draining` like a 503, because in both cases the client retries at another server.
  if (status === UNKNOWN_OUTCOME || code === 'region_draining') return { kind: 'unknown', why: code }
  if (status === 200 || status === 201) return sessionOutput(status, json)
  return {
    kind: 'rejected',
    status,
    code,
    sessionId: asString(json['session_id']),
    region: asString(json['region']),
  }
}

function sessionOutput(status: 200 | 201, json: Record<string, unknown>): Output {
  if ('drained' in json) return { kind: 'done' }
  const list = json['sessions']
  if (Array.isArray(list)) {
    const sessions = list.flatMap((one: Record<string, unknown>) => parseSession(one) ?? [])
    return { kind: 'sessions', sessions, isWhole: json['next_cursor'] === undefined }
  }
  const session = parseSession(json)
  if (!session) return { kind: 'rejected', status, code: 'no session in the response' }
  return { kind: 'session', status, session, expiresAtMs: timestamp(json['expires_at']) }
}

function parseSession(json: Record<string, unknown>): ObservedSession | undefined {
  const [sessionId, userId] = [asString(json['session_id']), asString(json['user_id'])]
  const status = SESSION_STATUSES.find((known) => known === json['status'])
  if (sessionId === undefined || userId === undefined || !status) return undefined
  return {
    sessionId,
    userId,
    status,
    region: asString(json['region']),
    startedAtMs: timestamp(json['started_at']),
    exitedAtMs: timestamp(json['exited_at']),
    epoch: typeof json['epoch'] === 'number' ? json['epoch'] : undefined,
  }
}

function asString(value: unknown): string | undefined {
  return typeof value === 'string' ? value : undefined
}

function timestamp(value: unknown): number | undefined {
  return typeof value === 'string' ? Date.parse(value) : undefined
}

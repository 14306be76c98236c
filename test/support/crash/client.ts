import { eventually } from '../eventually.ts'
import type { Call, ExitOutcome, ReportedSession, StartOutcome } from './history.ts'

/** Much longer than any server response takes, so a timeout means that the connection has hung. */
const CLIENT_TIMEOUT_MS = 60_000
const PAGE_SIZE = 200
const MAX_PAGES = 100

export interface StartRequest {
  readonly userId: string
  readonly key?: string
  readonly region?: string
}

type HttpResponse =
  | { readonly status: number; readonly body: Readonly<Record<string, unknown>> }
  | { readonly status: 'none'; readonly reason: string }

/** A game client that records every request and response. */
export class Client {
  readonly calls: Call[] = []
  readonly #urlOf: (server: string) => string

  constructor(urlOf: (server: string) => string) {
    this.#urlOf = urlOf
  }

  async start(server: string, { userId, key, region }: StartRequest): Promise<StartOutcome> {
    const startedMs = performance.now()
    const body = { user_id: userId, ...(region !== undefined && { region }) }
    const reply = await this.#send(server, '/game/start', body, key)
    const outcome = startOutcome(reply)
    const endedMs = performance.now()
    this.calls.push({
      kind: 'start',
      userId,
      server,
      startedMs,
      endedMs,
      outcome,
      ...(key !== undefined && { key }),
    })
    return outcome
  }

  async exit(server: string, userId: string, sessionId: string): Promise<ExitOutcome> {
    const startedMs = performance.now()
    const outcome = exitOutcome(await this.#send(server, '/game/exit', { session_id: sessionId }))
    this.calls.push({
      kind: 'exit',
      userId,
      sessionId,
      server,
      startedMs,
      endedMs: performance.now(),
      outcome,
    })
    return outcome
  }

  async lookUp(server: string, sessionId: string): Promise<ReportedSession | undefined> {
    const reply = await this.#read(server, `/game/sessions/${sessionId}`)
    if (reply.status === 404) return undefined
    if (reply.status !== 200)
      throw new Error(`${server} does not show session ${sessionId}: ${describeResponse(reply)}`)
    return parseSession(reply.body)
  }

  async list(server: string, userId: string): Promise<ReportedSession[]> {
    const sessions: ReportedSession[] = []
    let cursor: string | undefined
    for (let page = 0; page < MAX_PAGES; page++) {
      const query = new URLSearchParams({
        user_id: userId,
        limit: String(PAGE_SIZE),
        ...(cursor && { cursor }),
      })
      const reply = await this.#read(server, `/game/sessions?${query.toString()}`)
      if (reply.status !== 200)
        throw new Error(`${server} does not list ${userId}: ${describeResponse(reply)}`)
      sessions.push(...(reply.body['sessions'] as Record<string, unknown>[]).map(parseSession))
      const next = reply.body['next_cursor']
      if (typeof next !== 'string') return sessions
      cursor = next
    }
    throw new Error(`the list of ${userId} does not end within ${MAX_PAGES} pages`)
  }

  /** Retries, because a server on a busy machine can shed a read. */
  #read(server: string, path: string): Promise<HttpResponse> {
    return eventually(`${server} serves ${path}`, async () => {
      const reply = await this.#send(server, path)
      return reply.status !== 503 && reply
    })
  }

  async #send(server: string, path: string, body?: object, key?: string): Promise<HttpResponse> {
    try {
      const response = await fetch(`${this.#urlOf(server)}${path}`, {
        ...(body && { method: 'POST', body: JSON.stringify(body) }),
        headers: { 'content-type': 'application/json', ...(key !== undefined && { 'idempotency-key': key }) },
        signal: AbortSignal.timeout(CLIENT_TIMEOUT_MS),
      })
      return { status: response.status, body: (await response.json()) as Record<string, unknown> }
    } catch (error) {
      return { status: 'none', reason: describeError(error) }
    }
  }
}

/** `fetch` hides why a connection failed. */
function describeError(error: unknown): string {
  if (!(error instanceof Error)) return String(error)
  const { cause } = error
  return cause instanceof Error && 'code' in cause ? String(cause.code) : error.name
}

function startOutcome(reply: HttpResponse): StartOutcome {
  if (reply.status === 200 || reply.status === 201)
    return { kind: 'answered', created: reply.status === 201, session: parseSession(reply.body) }
  return toFailedOutcome(reply)
}

function exitOutcome(reply: HttpResponse): ExitOutcome {
  if (reply.status === 404) return { kind: 'unknown' }
  if (reply.status !== 200) return toFailedOutcome(reply)
  return {
    kind: 'answered',
    userId: stringField(reply.body, 'user_id'),
    exitedAt: stringField(reply.body, 'exited_at'),
  }
}

/** A timeout on an open connection is a violation, because every server must respond within its deadline. */
function toFailedOutcome(reply: HttpResponse): StartOutcome & ExitOutcome {
  if (reply.status === 503) return { kind: 'unanswered', reason: stringField(reply.body, 'code') }
  if (reply.status === 'none' && reply.reason !== 'TimeoutError')
    return { kind: 'unanswered', reason: reply.reason }
  return { kind: 'wrong', what: describeResponse(reply) }
}

function parseSession(body: Readonly<Record<string, unknown>>): ReportedSession {
  const exitedAt = body['exited_at']
  return {
    sessionId: stringField(body, 'session_id'),
    userId: stringField(body, 'user_id'),
    region: stringField(body, 'region'),
    startedAt: stringField(body, 'started_at'),
    status: stringField(body, 'status'),
    ...(typeof exitedAt === 'string' && { exitedAt }),
    ...(body['epoch'] !== undefined && { hasRelocated: true }),
  }
}

function stringField(body: Readonly<Record<string, unknown>>, field: string): string {
  return String(body[field])
}

function describeResponse(reply: HttpResponse): string {
  return reply.status === 'none' ? reply.reason : `${reply.status} ${JSON.stringify(reply.body)}`
}

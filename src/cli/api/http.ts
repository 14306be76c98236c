import { Agent, request } from 'undici'
import { z } from 'zod'
import { errorMessage } from '../../base/errors.ts'
import { tryParseJson } from '../../base/exact-json.ts'
import {
  CommandError,
  EXIT_FAILED,
  EXIT_NOT_FOUND,
  EXIT_UNAUTHORIZED,
  printable,
  SHELL_COMMAND,
} from '../terminal.ts'

/** The server that a command calls, and the token to send. */
export interface Target {
  readonly url: string
  /**
   * Returns the token. The function is called for each request, because the CLI's temporary tokens expire within
   * minutes.
   */
  readonly token?: () => string
}

export interface ApiRequest {
  readonly method?: 'GET' | 'POST' | 'DELETE'
  readonly path: string
  readonly body?: object
  readonly timeoutMs?: number
}

/**
 * This timeout is longer than the server's default request timeout, so that the server's error response arrives first.
 */
export const REQUEST_TIMEOUT_MS = 15_000
const MAX_RESPONSE_BYTES = 4 * 1024 * 1024

/** This HTTP agent does not follow redirects, so the token is never sent to another server. */
const dispatcher = new Agent({ maxResponseSize: MAX_RESPONSE_BYTES })

const problemDocument = z.object({ code: z.string(), detail: z.string() })
type Problem = z.infer<typeof problemDocument>

export const TOKEN_HINT = `issue an operator token with "${SHELL_COMMAND} token NAME", and pass it in GAMEMESH_TOKEN or --token`

/** The server responded with an error. */
export class ApiError extends CommandError {
  /** The problem code, such as `session_not_found`. */
  readonly code: string

  constructor(url: string, httpStatus: number, problem: Problem) {
    const [message, status] = explainProblem(url, httpStatus, problem)
    super(printable(message), status)
    this.code = problem.code
  }
}

function explainProblem(
  url: string,
  httpStatus: number,
  { code, detail }: Problem,
): [message: string, status: number] {
  const response = `${url} responded with ${httpStatus} ${code}: ${detail.replace(/\.$/, '')}`
  switch (code) {
    case 'unauthorized':
      return [`${url} requires a valid token; ${TOKEN_HINT}`, EXIT_UNAUTHORIZED]
    case 'forbidden':
      return [`${response}; ${TOKEN_HINT}`, EXIT_UNAUTHORIZED]
    case 'session_not_found':
    case 'match_not_found':
    case 'region_not_found':
      return [detail, EXIT_NOT_FOUND]
    case 'not_found':
      return [`${response}; check the URL`, EXIT_FAILED]
    default:
      return [response, EXIT_FAILED]
  }
}

/** Sends one request and validates the response. Every failure is a `CommandError`. */
export async function callApi<T>(target: Target, call: ApiRequest, schema: z.ZodType<T>): Promise<T> {
  const { status, body } = await send(target, call)
  const parsed = status === 200 ? schema.safeParse(body) : undefined
  if (parsed?.success) return parsed.data
  const problem = problemDocument.safeParse(body)
  if (problem.success) throw new ApiError(target.url, status, problem.data)
  throw new CommandError(
    `unexpected response from ${target.url} (status ${status}); check that this URL leads to a Gamemesh server, and that no proxy blocks ${call.path.replace(/\?.*/, '')}`,
  )
}

async function send({ url, token }: Target, call: ApiRequest): Promise<{ status: number; body: unknown }> {
  const { method = 'GET', path, body, timeoutMs = REQUEST_TIMEOUT_MS } = call
  const signal = AbortSignal.timeout(timeoutMs)
  try {
    const response = await request(url + path, {
      method,
      headers: {
        ...(token && { authorization: `Bearer ${token()}` }),
        ...(body && { 'content-type': 'application/json' }),
      },
      ...(body && { body: JSON.stringify(body) }),
      dispatcher,
      signal,
    })
    return { status: response.statusCode, body: tryParseJson(await response.body.text()) }
  } catch (error) {
    const reason = signal.aborted ? `timed out after ${timeoutMs / 1000} s` : describeFailure(error)
    const hint = method === 'GET' ? 'check the URL and that the server is running' : 'it is safe to retry'
    throw new CommandError(`the request to ${url} failed (${printable(reason)}); ${hint}`)
  }
}

/**
 * Describes a connection error. If a host has several addresses, the error is an `AggregateError` without a message.
 */
function describeFailure(error: unknown): string {
  return errorMessage(error instanceof AggregateError ? error.errors[0] : error).trim()
}

const serverList = z.object({
  servers: z.array(
    z.object({
      status: z.string(),
      is_self: z.boolean(),
      mesh_address: z.string(),
      role: z.string().optional(),
      region: z.string().optional(),
      problem: z.string().optional(),
      base_url: z.string().optional(),
    }),
  ),
})

export async function listServers(target: Target, timeoutMs = REQUEST_TIMEOUT_MS) {
  return (await callApi(target, { path: '/api/servers', timeoutMs }, serverList)).servers
}

const regionList = z.object({
  regions: z.array(
    z.looseObject({
      region: z.string(),
      status: z.string(),
      drained: z.boolean(),
      servers: z.number(),
      active_sessions: z.number(),
      capacity: z.number().optional(),
    }),
  ),
})

export async function listRegions(target: Target) {
  return (await callApi(target, { path: '/api/regions/status' }, regionList)).regions
}

import { isObject } from '../../base/exact-json.ts'
import type { IncomingResponse } from '../regions/ports.ts'
import { RequestRejectedError } from '../../platform/http/problems.ts'

/**
 * The format in which the main server forwards a batch of session start requests to a regional server. Both
 * directions use newline-delimited JSON with two lines per entry: the headers, then the body.
 *
 *     {"x-request-id":"…","gamemesh-session-id":"…","gamemesh-deadline-ms":"2500"}
 *     {"user_id":"ann"}
 *
 * Each response is sent as soon as it is ready, so the order varies. `start` is the zero-based index of the
 * request within the batch.
 *
 *     {"start":0,"status":201,"headers":{"content-type":"application/json"}}
 *     {"session_id":"…",…}
 */

export const START_BATCH_PATH = '/game/starts'
export const NDJSON_TYPE = 'application/x-ndjson'
/** The maximum number of requests in a batch. */
export const MAX_BATCH_STARTS = 128
/** A typical request in a batch takes about 300 bytes. */
export const MAX_BATCH_BYTES = 128 * 1024

export interface BatchedStart {
  readonly headers: Readonly<Record<string, string>>
  readonly body: Uint8Array
}

const NEWLINE = 0x0a

/**
 * Parses a batch of session start requests. Throws if a header line is malformed, or if the batch is incomplete or too
 * long. In that case, no request in the batch runs.
 */
export function parseStartBatch(bytes: Uint8Array): BatchedStart[] {
  const starts: BatchedStart[] = []
  let offset = 0
  while (offset < bytes.length) {
    const headersEnd = bytes.indexOf(NEWLINE, offset)
    const bodyEnd = bytes.indexOf(NEWLINE, headersEnd + 1)
    if (headersEnd < 0 || bodyEnd < 0) throw malformedBatchError('its last entry is incomplete')
    if (starts.length === MAX_BATCH_STARTS)
      throw malformedBatchError(`it has more than ${MAX_BATCH_STARTS} starts`)
    starts.push({
      headers: parseHeaders(bytes.subarray(offset, headersEnd)),
      body: bytes.subarray(headersEnd + 1, bodyEnd),
    })
    offset = bodyEnd + 1
  }
  return starts
}

const utf8 = new TextDecoder()

function parseHeaders(line: Uint8Array): Record<string, string> {
  const headers = parseLine(utf8.decode(line))
  if (typeof headers !== 'object' || headers === null)
    throw malformedBatchError('a header line is not a JSON object')
  for (const value of Object.values(headers))
    if (typeof value !== 'string') throw malformedBatchError('a header value is not a string')
  return headers as Record<string, string>
}

function malformedBatchError(reason: string): RequestRejectedError {
  return new RequestRejectedError('invalid_request', `the batch of session starts is malformed: ${reason}`)
}

/** The only response headers that the main server uses. */
const RELAYED_HEADERS = ['content-type', 'retry-after'] as const

/** Encodes one response as two lines. `body` must not contain a newline. */
export function encodeBatchResponse(start: number, { status, headers, body }: IncomingResponse): string {
  const relayedHeaders: Record<string, string> = {}
  for (const name of RELAYED_HEADERS) {
    const value = headers[name]
    if (value !== undefined) relayedHeaders[name] = value
  }
  return `${JSON.stringify({ start, status, headers: relayedHeaders })}\n${body}\n`
}

/** Parses a streamed batch response. A chunk can end in the middle of a line. */
export class BatchResponseParser {
  readonly #onResponse: (start: number, response: IncomingResponse) => void
  #buffer = ''

  constructor(onResponse: (start: number, response: IncomingResponse) => void) {
    this.#onResponse = onResponse
  }

  /** Calls `onResponse` for each response that this chunk completes. Malformed responses are skipped. */
  add(chunk: string): void {
    const data = this.#buffer + chunk
    let offset = 0
    for (;;) {
      const headEnd = data.indexOf('\n', offset)
      const bodyEnd = headEnd < 0 ? -1 : data.indexOf('\n', headEnd + 1)
      if (bodyEnd < 0) break
      this.#parseResponse(data.slice(offset, headEnd), data.slice(headEnd + 1, bodyEnd))
      offset = bodyEnd + 1
    }
    this.#buffer = data.slice(offset)
  }

  #parseResponse(head: string, body: string): void {
    const { start, status, headers } = (parseLine(head) ?? {}) as Record<string, unknown>
    if (typeof start !== 'number' || typeof status !== 'number') return
    if (!isObject(headers) || Object.values(headers).some((value) => typeof value !== 'string')) return
    this.#onResponse(start, { status, headers: headers as Record<string, string>, body })
  }
}

function parseLine(line: string): unknown {
  try {
    return JSON.parse(line)
  } catch {
    return undefined
  }
}

import { isObject } from '../../../base/exact-json.ts'
import type { IncomingAnswer } from '../../regions/ports.ts'
import { RequestRejectedError } from '../../../platform/http/problems.ts'

/**
 * Several starts in one request, as a main server sends them to a regional one. Both directions are lines of JSON, two for each
 * start: first what HTTP says in headers, then the body that a request of its own would have.
 *
 *     {"x-request-id":"…","gamemesh-session-id":"…","gamemesh-deadline-ms":"2500"}
 *     {"user_id":"ann"}
 *
 * The answers come in any order, each as soon as it is there; `start` counts from 0.
 *
 *     {"start":0,"status":201,"headers":{"content-type":"application/json"}}
 *     {"session_id":"…",…}
 */

export const START_BATCH_PATH = '/game/starts'
export const LINES_TYPE = 'application/x-ndjson'
/** A regional server says at its registration that it takes so many. */
export const MAX_BATCH_STARTS = 128
/** Some 300 bytes for each start are usual. */
export const MAX_BATCH_BYTES = 128 * 1024

export interface BatchedStart {
  readonly headers: Readonly<Record<string, string>>
  readonly body: Uint8Array
}

const LINE_END = 0x0a

/** Refuses the whole batch if any part of it is malformed: then none of its starts has run. */
export function readStartBatch(bytes: Uint8Array): BatchedStart[] {
  const starts: BatchedStart[] = []
  let at = 0
  while (at < bytes.length) {
    const headersEnd = bytes.indexOf(LINE_END, at)
    const bodyEnd = bytes.indexOf(LINE_END, headersEnd + 1)
    if (headersEnd < 0 || bodyEnd < 0) throw malformed('its last line has no end')
    if (starts.length === MAX_BATCH_STARTS) throw malformed(`it has more than ${MAX_BATCH_STARTS} starts`)
    starts.push({
      headers: readHeaders(bytes.subarray(at, headersEnd)),
      body: bytes.subarray(headersEnd + 1, bodyEnd),
    })
    at = bodyEnd + 1
  }
  return starts
}

const utf8 = new TextDecoder()

function readHeaders(line: Uint8Array): Record<string, string> {
  const headers = parseLine(utf8.decode(line))
  if (typeof headers !== 'object' || headers === null) throw malformed('a line of headers is no JSON object')
  for (const value of Object.values(headers))
    if (typeof value !== 'string') throw malformed('a header is no text')
  return headers as Record<string, string>
}

function malformed(why: string): RequestRejectedError {
  return new RequestRejectedError('invalid_request', `the batch of starts is malformed: ${why}`)
}

/** The headers of an answer that mean something to main. */
const PASSED_HEADERS = ['content-type', 'retry-after'] as const

/** The lines of one answer. `body` is JSON on one line. */
export function answerLines(start: number, { status, headers, body }: IncomingAnswer): string {
  const passed: Record<string, string> = {}
  for (const name of PASSED_HEADERS) {
    const value = headers[name]
    if (value !== undefined) passed[name] = value
  }
  return `${JSON.stringify({ start, status, headers: passed })}\n${body}\n`
}

/** Reads the answers of a batch from pieces of text that end anywhere. */
export class BatchAnswers {
  readonly #onAnswer: (start: number, answer: IncomingAnswer) => void
  #rest = ''

  constructor(onAnswer: (start: number, answer: IncomingAnswer) => void) {
    this.#onAnswer = onAnswer
  }

  /** Drops lines that are no answer: the starts that they were for stay without one. */
  add(piece: string): void {
    const text = this.#rest + piece
    let at = 0
    for (;;) {
      const headEnd = text.indexOf('\n', at)
      const bodyEnd = headEnd < 0 ? -1 : text.indexOf('\n', headEnd + 1)
      if (bodyEnd < 0) break
      this.#read(text.slice(at, headEnd), text.slice(headEnd + 1, bodyEnd))
      at = bodyEnd + 1
    }
    this.#rest = text.slice(at)
  }

  #read(head: string, body: string): void {
    const { start, status, headers } = (parseLine(head) ?? {}) as Record<string, unknown>
    if (typeof start !== 'number' || typeof status !== 'number') return
    if (!isObject(headers) || Object.values(headers).some((value) => typeof value !== 'string')) return
    this.#onAnswer(start, { status, headers: headers as Record<string, string>, body })
  }
}

function parseLine(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

import { isUtf8 } from 'node:buffer'
import express, { type Request, type RequestHandler, type Response } from 'express'
import { InexactNumberError, isDeeperThan, isObject } from '../../../base/exact-json.ts'
import { hasBody } from '../headers.ts'
import { RequestRejectedError } from '../problems.ts'

/** Limits JSON nesting, so that a malicious body cannot cause a stack overflow. Valid bodies never reach this depth. */
export const MAX_BODY_DEPTH = 32

export interface BodyOptions {
  readonly maxBytes: number
  /** Runs before the body is parsed. The callback can throw to reject the request. */
  readonly onRead?: (res: Response, body: Buffer) => void
}

/** Wraps `express.json`, and requires the body to be a JSON object in valid UTF-8. */
export function jsonBody(options: BodyOptions): RequestHandler {
  const parser = express.json({
    ...parserOptions(options),
    strict: false,
    verify(_req, res, bytes) {
      options.onRead?.(res as Response, bytes)
      // The parser would turn an empty body into `{}`.
      if (bytes.length === 0) throw notAnObject()
      if (!isUtf8(bytes)) throw invalidJson()
    },
  })
  return async (req, res, next) => {
    checkJsonHeaders(req)
    await read(parser, req, res, options)
    checkJsonObject(req.body)
    next()
  }
}

/**
 * Parses the body with `parse`, because `JSON.parse` rounds large integers and can corrupt user-supplied keys (see
 * `exact-json.ts`). The body can be any JSON value. If the request has no body, `req.body` is undefined.
 */
export function exactJsonBody(parse: (json: string) => unknown, options: BodyOptions): RequestHandler {
  const readBytes = jsonBytes(options)
  return async (req, res, next) => {
    await readBytes(req, res, () => {})
    req.body = req.body.length === 0 ? undefined : parseJsonBytes(req.body, parse)
    next()
  }
}

/**
 * Reads a JSON body into `req.body` as bytes, for the handler to parse. Parsed JSON can use 40 times as much memory as
 * its bytes, so a request that waits should not hold a parsed value whose shape the caller chose.
 */
export function jsonBytes(options: BodyOptions): RequestHandler {
  const parser = express.raw(parserOptions(options))
  return async (req, res, next) => {
    checkJsonHeaders(req)
    await read(parser, req, res, options)
    req.body ??= Buffer.alloc(0)
    options.onRead?.(res, req.body)
    next()
  }
}

/**
 * Wraps `express.raw` for large bodies of any content type. `maxTotalBytes` limits the combined size of concurrent
 * uploads. Without a body, `req.body` is an empty buffer.
 */
export function rawBody(options: {
  readonly maxBytes: number
  readonly maxTotalBytes: number
}): RequestHandler {
  const parser = express.raw(parserOptions(options))
  const budget = { maxTotalBytes: options.maxTotalBytes, totalBytes: 0 }
  return async (req, res, next) => {
    await read(parser, req, res, options, budget)
    req.body ??= Buffer.alloc(0)
    next()
  }
}

const utf8 = new TextDecoder('utf-8', { fatal: true })

/** `parse` reports invalid JSON by throwing or by returning undefined. */
function parseJsonBytes(bytes: Uint8Array, parse: (json: string) => unknown): unknown {
  let value: unknown
  try {
    value = parse(utf8.decode(bytes))
  } catch (error) {
    if (error instanceof InexactNumberError) throw new RequestRejectedError('invalid_request', error.message)
    // `JSON.parse` applies a reviver recursively, so a deeply nested body can overflow the stack.
    if (error instanceof RangeError) throw tooDeep()
  }
  if (value === undefined) throw invalidJson()
  return value
}

/** An empty body is treated as an empty object. */
export function parseJsonObject(bytes: Uint8Array, parse: (json: string) => unknown): object {
  const body = bytes.length === 0 ? {} : parseJsonBytes(bytes, parse)
  checkJsonObject(body)
  return body
}

function checkJsonObject(body: unknown): asserts body is object {
  if (!isObject(body)) throw notAnObject()
  if (isDeeperThan(body, MAX_BODY_DEPTH)) throw tooDeep()
}

function parserOptions({ maxBytes }: BodyOptions) {
  return { limit: maxBytes, inflate: false, type: () => true }
}

const JSON_CONTENT_TYPE = /^application\/json[\t ]*(;[\t ]*charset[\t ]*=[\t ]*"?utf-8"?[\t ]*;?[\t ]*)?$/i

function checkJsonHeaders(req: Request): void {
  const type = req.headers['content-type']
  if (type === undefined ? hasBody(req) : !JSON_CONTENT_TYPE.test(type))
    throw new RequestRejectedError('unsupported_media_type', 'send the body as application/json in UTF-8')
}

/**
 * Runs an Express body parser with two extra protections. An oversized body is rejected immediately, whereas Express
 * would read all of it first. `budget` limits the combined size of concurrent uploads.
 */
function read(
  parser: RequestHandler,
  req: Request,
  res: Response,
  { maxBytes }: BodyOptions,
  budget = { maxTotalBytes: Infinity, totalBytes: 0 },
): Promise<void> {
  if (Number(req.headers['content-length']) > maxBytes) throw tooLarge(maxBytes)
  return new Promise((resolve, reject) => {
    let bytes = 0
    const release = () => {
      req.off('data', count)
      budget.totalBytes -= bytes
      bytes = 0
    }
    const count = (chunk: Buffer) => {
      bytes += chunk.length
      budget.totalBytes += chunk.length
      if (bytes > maxBytes) {
        release()
        reject(tooLarge(maxBytes))
      } else if (budget.totalBytes > budget.maxTotalBytes) {
        // Release the budget when the response closes, because the parser's callback will never run. Node does not
        // abort a request after its response is sent.
        res.once('close', release)
        reject(overBudget(req))
      }
    }
    req.on('data', count)
    void parser(req, res, (error?: unknown) => {
      release()
      if (error) reject(toRejection(error))
      // If the client has already disconnected, the parser skips the body without reporting an error.
      else if (req.body === undefined && hasBody(req)) reject(endedEarly())
      else resolve()
    })
  })
}

/**
 * Pauses the request and returns a `too_many_uploads` error.
 * The parser keeps its buffer until the connection closes, so pausing is necessary to stop the buffer from growing.
 */
function overBudget(req: Request): RequestRejectedError {
  req.pause()
  return new RequestRejectedError(
    'too_many_uploads',
    'the server is receiving too many request bodies at once; try again',
    {
      headers: { connection: 'close' },
    },
  )
}

function toRejection(error: unknown): unknown {
  if (error instanceof RequestRejectedError) return error
  switch ((error as { readonly type?: string }).type) {
    case 'entity.parse.failed':
      return invalidJson()
    case 'encoding.unsupported':
      return new RequestRejectedError(
        'unsupported_encoding',
        'send the body uncompressed, without a Content-Encoding header',
      )
    case 'request.aborted':
    case 'request.size.invalid':
      return endedEarly()
    default:
      return error
  }
}

/** Uses a fixed message, because the parser's error message quotes the body and could expose sensitive data. */
function invalidJson(): RequestRejectedError {
  return new RequestRejectedError('invalid_json', 'the body is not valid JSON in UTF-8')
}

function notAnObject(): RequestRejectedError {
  return new RequestRejectedError('invalid_request', 'the body must be a JSON object')
}

function tooDeep(): RequestRejectedError {
  return new RequestRejectedError(
    'invalid_request',
    `the body is nested more than ${MAX_BODY_DEPTH} levels deep`,
  )
}

function endedEarly(): RequestRejectedError {
  return new RequestRejectedError('invalid_request', 'the request body is incomplete')
}

function tooLarge(maxBytes: number): RequestRejectedError {
  return new RequestRejectedError('payload_too_large', `the body must be at most ${maxBytes} bytes long`)
}

import {
  type BigIntJson,
  InexactNumberError,
  isDeeperThan,
  type Json,
  parseBigIntJson,
  parseJson,
} from '../../base/exact-json.ts'
import { headerText, type RequestHeaders } from './messages.ts'
import { RequestRejectedError } from './problems.ts'

/** Deeper than any body that a route reads; keeps every walk over a body bounded. */
export const MAX_BODY_DEPTH = 32

const JSON_TYPE = /^application\/json[\t ]*(;[\t ]*charset[\t ]*=[\t ]*"?utf-8"?[\t ]*;?[\t ]*)?$/i

/** Takes off a byte order mark. Each call of `decode` is on its own, so that one decoder serves all. */
const utf8 = new TextDecoder('utf-8', { fatal: true })

/** Refuses a body by its headers, before it is read. */
export function checkBodyHeaders(headers: RequestHeaders): void {
  const encoding = headerText(headers, 'content-encoding')
  if (encoding !== undefined && encoding.toLowerCase() !== 'identity') {
    throw new RequestRejectedError('unsupported_encoding', 'send the body without a Content-Encoding')
  }
  const type = headerText(headers, 'content-type')
  if (type !== undefined && type !== 'application/json' && !JSON_TYPE.test(type)) {
    throw new RequestRejectedError('unsupported_media_type', 'send the body as application/json in UTF-8')
  }
}

/** The JSON object that the bytes hold. */
export function readJsonObject(
  bytes: Uint8Array,
  headers: RequestHeaders,
  parse: (text: string) => unknown = JSON.parse,
): object {
  if (bytes.length === 0) {
    throw new RequestRejectedError('invalid_request', 'the request needs a JSON object as its body')
  }
  const value = parseBody(bytes, headers, parse)
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw new RequestRejectedError('invalid_request', 'the body must be a JSON object')
  }
  if (isDeeperThan(value, MAX_BODY_DEPTH)) {
    throw new RequestRejectedError(
      'invalid_request',
      `the body is nested more than ${MAX_BODY_DEPTH} levels deep`,
    )
  }
  return value
}

/** Integers are bigints. */
export function parseExact(text: string): BigIntJson {
  const value = parseBigIntJson(text)
  if (value === undefined) throw new SyntaxError('not JSON')
  return value
}

/** Any JSON value; undefined without a body. Numbers that would be rounded are refused. */
export function readJsonValue(bytes: Uint8Array, headers: RequestHeaders): Json | undefined {
  return bytes.length === 0 ? undefined : parseBody(bytes, headers, parseJson)
}

function parseBody<T>(bytes: Uint8Array, headers: RequestHeaders, parse: (text: string) => T): T {
  if (headerText(headers, 'content-type') === undefined) {
    throw new RequestRejectedError(
      'unsupported_media_type',
      'the request needs Content-Type: application/json',
    )
  }
  try {
    return parse(utf8.decode(bytes))
  } catch (error) {
    if (error instanceof InexactNumberError) throw new RequestRejectedError('invalid_request', error.message)
    // The parser's own message quotes the body, which may hold what does not belong into a log.
    throw new RequestRejectedError('invalid_json', 'the body is not JSON in UTF-8')
  }
}

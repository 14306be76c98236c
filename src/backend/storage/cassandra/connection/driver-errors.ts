import cassandra from 'cassandra-driver'
import { errorMessage, isError } from '../../../../base/errors.ts'
import { StoreUnavailableError } from '../../errors.ts'
import type { DecisionOutcome } from '../sessions/table-port.ts'

const { errors, types } = cassandra
const SERIAL_LEVELS: readonly unknown[] = [types.consistencies.serial, types.consistencies.localSerial]

/** Returns a one-line description of the error. The description omits the CQL statement that the driver appends. */
export function describeError(error: unknown): string {
  if (!(error instanceof errors.NoHostAvailableError)) return errorMessage(error)
  return hostReasons(error).join('; ') || 'no host is available'
}

/** Returns `host: reason` for each host that was tried. */
export function hostReasons(error: cassandra.errors.NoHostAvailableError): string[] {
  return innerErrors(error).map(
    ([host, inner]) => `${host}: ${inner ? readableMessage(inner) : 'no connection'}`,
  )
}

/** OpenSSL errors have a more readable message in their `reason` field. */
function readableMessage(error: unknown): string {
  const reason: unknown = isError(error) && 'reason' in error ? error.reason : undefined
  return typeof reason === 'string' ? `TLS: ${reason}` : errorMessage(error)
}

export function innerErrors(error: unknown): [host: string, error: unknown][] {
  return error instanceof errors.NoHostAvailableError ? Object.entries(error.innerErrors ?? {}) : []
}

export function responseCode(error: unknown): number | undefined {
  return error instanceof errors.ResponseError ? error.code : undefined
}

/** Cassandra returns only a generic read failure when a read scans too many tombstones. */
export function mayHaveTooManyTombstones(error: unknown): boolean {
  const driverError = error instanceof StoreUnavailableError ? error.cause : error
  return responseCode(driverError) === types.responseErrorCodes.readFailure
}

export function toUnavailableError(error: unknown): StoreUnavailableError {
  return new StoreUnavailableError(`Cassandra cannot serve the request: ${describeError(error)}`, {
    cause: error,
  })
}

/**
 * Determines whether a failed conditional batch may have been applied. The batch is sent to at most one host,
 * so `NoHostAvailableError` means that no host received it.
 *
 * An "unavailable" error at a serial consistency level occurs before the Paxos proposal, so nothing was
 * written. At any other level, the error occurs after the proposal, so the outcome is unknown.
 */
export function classifyWriteFailure(error: unknown): DecisionOutcome {
  const reason = describeError(error)
  if (error instanceof errors.NoHostAvailableError) return { kind: 'not-sent', reason }
  if (responseCode(error) === types.responseErrorCodes.unavailableException) {
    const level: unknown = Reflect.get(Object(error), 'consistencies')
    if (SERIAL_LEVELS.includes(level)) return { kind: 'not-sent', reason }
  }
  return { kind: 'unknown', reason }
}

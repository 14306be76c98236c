import { OperatingError } from '../../base/errors.ts'

/** The store is unreachable or rejected the operation. Nothing was written. */
export class StoreUnavailableError extends OperatingError {
  readonly code = 'store_unavailable'
}

/**
 * A write was sent but not acknowledged. A retry with the same idempotency key reveals whether it succeeded.
 */
export class OutcomeUnknownError extends OperatingError {
  readonly code = 'outcome_unknown'
  override readonly stateChanged = 'unknown'
}

/** A caller sent a cursor that this store cannot have returned. */
export class InvalidCursorError extends OperatingError {
  readonly code = 'invalid_request'

  constructor() {
    super('cursor must be the next_cursor value from a previous page')
  }
}

import { OperatingError } from '../../base/errors.ts'

/** Thrown when a node is used after it has closed or left the mesh. */
export class NodeClosedError extends OperatingError {
  readonly code = 'node_closed'
}

/** Thrown when the node restarts with a higher generation while an operation is in flight. */
export class NodeRebornError extends OperatingError {
  readonly code = 'node_reborn'
  override readonly stateChanged = 'unknown'
}

/** Thrown when a write would exceed the amount of data that one node can replicate. The write changes nothing. */
export class NodeFullError extends OperatingError {
  readonly code = 'node_full'
}

export class AddressInUseError extends OperatingError {
  readonly code = 'address_in_use'
}

/** Thrown when a query targets a member that is unknown or not live. */
export class UnknownMemberError extends OperatingError {
  readonly code = 'unknown_member'
}

export type JoinFailureCode =
  /** Every seed was unreachable or timed out. */
  | 'no_seed_responded'
  | 'name_taken'
  | 'other_cluster'
  | 'generation_behind'
  | 'no_common_version'
  | 'bad_address'
  | 'address_taken'
  | 'wrong_network'
  | 'wrong_secret'
  | 'wrong_cluster'
  | 'no_certificate'
  | 'foreign_certificate'

export interface SeedFailure {
  readonly address: string
  readonly code: JoinFailureCode
  readonly detail: string
}

/**
 * Thrown when no seed accepts this node. `code` is the first rejection reason, and `failures` has one entry per seed.
 */
export class JoinError extends OperatingError {
  readonly code: JoinFailureCode
  readonly failures: readonly SeedFailure[]

  constructor(failures: readonly SeedFailure[]) {
    const reasons = failures.map(({ address, detail }) => `${address} ${detail}`)
    super(`could not join the mesh: ${reasons.join('; ')}`)
    const rejection = failures.find(({ code }) => code !== 'no_seed_responded')
    this.code = rejection?.code ?? 'no_seed_responded'
    this.failures = failures
  }
}

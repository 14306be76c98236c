import { errorMessage } from '../../base/errors.ts'
import type { Logger } from '../../base/logger-port.ts'
import { every, type Runtime } from '../../base/runtime-port.ts'

/** A small key-value table shared by all servers that use the same store. */
export interface ClusterValues {
  read(name: string): Promise<string | undefined>
  /**
   * Stores `value` if the current value equals `expected` (compare-and-set). `undefined` represents a missing value.
   * Returns the resulting stored value, which may come from a concurrent writer.
   */
  replace(name: string, expected: string | undefined, value: string | undefined): Promise<string | undefined>
}

const SECRET_NAME = 'secret'
/**
 * The key of the secret renewal record, whose format is `PREVIOUS NEXT TIMESTAMP`. A server that starts during a
 * renewal reads the previous secret from this record. The record is deleted when the previous secret expires.
 */
const RENEWAL_NAME = 'secret_renewal'
/**
 * This key is set when the first server with a PLAYER_KEY starts. From then on, every server needs a
 * PLAYER_KEY.
 */
const PROTECTED_NAME = 'protected'

/** Returns the stored value. If there is none yet, stores `generated`. */
export async function openValue(values: ClusterValues, name: string, generated: string): Promise<string> {
  return (await values.read(name)) ?? (await values.replace(name, undefined, generated)) ?? generated
}

export async function hasSecret(values: ClusterValues): Promise<boolean> {
  return (await values.read(SECRET_NAME)) !== undefined
}

export async function isProtected(values: ClusterValues): Promise<boolean> {
  return (await values.read(PROTECTED_NAME)) !== undefined
}

export async function setProtected(values: ClusterValues, enabled: boolean): Promise<void> {
  const current = await values.read(PROTECTED_NAME)
  if ((current !== undefined) !== enabled)
    await values.replace(PROTECTED_NAME, current, enabled ? 'true' : undefined)
}

/** Replaces the cluster secret. Running servers load the new secret on their next poll. */
export async function renewSecret(values: ClusterValues, generated: string, nowMs: number): Promise<void> {
  const current = await values.read(SECRET_NAME)
  // Write the renewal record first, so that a server that reads the new secret also finds the record.
  if (current !== undefined)
    await values.replace(RENEWAL_NAME, await values.read(RENEWAL_NAME), `${current} ${generated} ${nowMs}`)
  await swapSecret(values, current, generated)
}

/**
 * Replaces the cluster secret while no server is running. Unlike `renewSecret`, this function writes no renewal record,
 * so a server that starts afterward never accepts the previous secret.
 */
export async function replaceSecret(values: ClusterValues, generated: string): Promise<void> {
  await swapSecret(values, await values.read(SECRET_NAME), generated)
}

async function swapSecret(
  values: ClusterValues,
  current: string | undefined,
  generated: string,
): Promise<void> {
  const stored = await values.replace(SECRET_NAME, current, generated)
  if (stored !== generated) throw new Error('another command renewed the cluster secret at the same time')
}

const POLL_INTERVAL_MS = 2_000
/**
 * How long a server keeps signing with the previous secret, so that its peers have time to load the new
 * secret.
 */
const SIGN_WITH_PREVIOUS_MS = 5 * POLL_INTERVAL_MS
/** How long the previous secret is accepted after a renewal. */
const ACCEPT_PREVIOUS_MS = 60_000
/**
 * A server that starts after a renewal accepts the previous secret only for this long. Such a server must compare the
 * renewal's timestamp with its own wall clock, so this period is shorter to allow for clock skew.
 */
const ACCEPT_PREVIOUS_AFTER_STARTUP_MS = ACCEPT_PREVIOUS_MS - 30_000

/**
 * Servers and operators derive their credentials from the cluster secret. The first server that opens a store generates
 * the secret, so no configuration is needed.
 */
export class ClusterSecret {
  readonly #values: ClusterValues
  readonly #runtime: Runtime
  readonly #log: Logger
  readonly #stop = new AbortController()
  #loop: Promise<void> | undefined
  #current: Uint8Array
  #previous: Uint8Array | undefined
  #renewedAtMs = Number.NEGATIVE_INFINITY
  #acceptPreviousMs = ACCEPT_PREVIOUS_MS
  #hasRenewalRecord = false
  /**
   * The previous secret if this server started after the renewal, and undefined otherwise. This secret verifies only
   * server credentials, because a new server needs it only to talk to its peers.
   */
  serverOnlySecret: Uint8Array | undefined
  /** Whether the cluster requires every server to have a PLAYER_KEY. */
  isProtected = false

  constructor(values: ClusterValues, secret: string, runtime: Runtime, log: Logger) {
    this.#values = values
    this.#current = decodeSecret(secret)
    this.#runtime = runtime
    this.#log = log
  }

  /** Loads the cluster secret. If the store has no secret yet, `generated` is saved as the secret. */
  static async open(
    values: ClusterValues,
    generated: string,
    runtime: Runtime,
    log: Logger,
  ): Promise<ClusterSecret> {
    return new ClusterSecret(values, await openValue(values, SECRET_NAME, generated), runtime, log)
  }

  /**
   * Loads the previous secret if a renewal is in progress, because running servers still use that secret. Only servers
   * may call this method, because operator tokens must always be derived from the new secret.
   */
  async joinRenewal(): Promise<void> {
    const renewal = parseRenewal(await this.#values.read(RENEWAL_NAME), encodeSecret(this.#current))
    if (!renewal) return
    // Use the absolute value, so that a timestamp in the future cannot extend the previous secret's lifetime.
    const ageMs = Math.abs(this.#runtime.wallNowMs() - renewal.atMs)
    this.serverOnlySecret = decodeSecret(renewal.previous)
    this.#keepPrevious(this.serverOnlySecret, ageMs, ACCEPT_PREVIOUS_AFTER_STARTUP_MS)
  }

  /** The secret used to create credentials. */
  get current(): Uint8Array {
    return this.#previous && this.#ageMs() < SIGN_WITH_PREVIOUS_MS ? this.#previous : this.#current
  }

  /** The secrets used to verify credentials. */
  get accepted(): readonly Uint8Array[] {
    if (this.#previous && this.#ageMs() >= this.#acceptPreviousMs) this.#previous = undefined
    return this.#previous ? [this.#current, this.#previous] : [this.#current]
  }

  start(): void {
    this.#loop = every(this.#runtime, this.#stop.signal, () => this.#pollSecret(), POLL_INTERVAL_MS)
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    await this.#loop
  }

  async #pollSecret(): Promise<void> {
    try {
      const stored = await this.#values.read(SECRET_NAME)
      this.isProtected = await isProtected(this.#values)
      if (stored === undefined || stored === encodeSecret(this.#current))
        return await this.#deleteExpiredRenewal()
      // After two quick renewals, only some servers have seen the middle secret. Every server takes the previous
      // secret from the record, so that the servers agree on which secrets are valid.
      const renewal = parseRenewal(await this.#values.read(RENEWAL_NAME), stored)
      this.#keepPrevious(renewal ? decodeSecret(renewal.previous) : this.#current, 0, ACCEPT_PREVIOUS_MS)
      this.#current = decodeSecret(stored)
      this.#log.info('cluster secret renewed; the previous secret stays valid for one minute')
    } catch (error) {
      // Keep using the current secret. The debug level is enough, because store outages are already logged elsewhere.
      this.#log.debug('failed to read the cluster secret', { error: errorMessage(error) })
    }
  }

  #keepPrevious(previous: Uint8Array, ageMs: number, acceptPreviousMs: number): void {
    this.#previous = previous
    this.#renewedAtMs = this.#runtime.monotonicNowMs() - ageMs
    this.#acceptPreviousMs = acceptPreviousMs
    this.#hasRenewalRecord = true
  }

  /**
   * Deletes the renewal record after the previous secret has expired. Otherwise, a server that starts with a wrong
   * clock could accept that secret again.
   */
  async #deleteExpiredRenewal(): Promise<void> {
    if (!this.#hasRenewalRecord || this.#ageMs() < this.#acceptPreviousMs) return
    const record = await this.#values.read(RENEWAL_NAME)
    if (parseRenewal(record, encodeSecret(this.#current)))
      await this.#values.replace(RENEWAL_NAME, record, undefined)
    this.#hasRenewalRecord = false
  }

  #ageMs(): number {
    return this.#runtime.monotonicNowMs() - this.#renewedAtMs
  }
}

/** Parses a renewal record. Returns undefined if the record's new secret is not `current`. */
function parseRenewal(
  record: string | undefined,
  current: string,
): { previous: string; atMs: number } | undefined {
  const [, previous = '', next, atMs] = /^(\S+) (\S+) (\d+)$/.exec(record ?? '') ?? []
  return next === current ? { previous, atMs: Number(atMs) } : undefined
}

function decodeSecret(secret: string): Uint8Array {
  return Buffer.from(secret, 'base64url')
}

function encodeSecret(secret: Uint8Array): string {
  return Buffer.from(secret).toString('base64url')
}

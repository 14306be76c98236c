import { errorMessage } from '../../base/errors.ts'
import type { Logger } from '../../base/logger-port.ts'
import { every, type Runtime } from '../../base/runtime-port.ts'

/** A small key-value table shared by all servers that use the same store. */
export interface ClusterValues {
  read(name: string): Promise<string | undefined>
  /**
   * Compare-and-set: stores `value` if the current value is `expected`, where `undefined` means no value.
   * Returns the value that is stored afterward, which may come from a concurrent writer.
   */
  replace(name: string, expected: string | undefined, value: string | undefined): Promise<string | undefined>
}

export interface HasClusterValues {
  readonly clusterValues: ClusterValues
}

const SECRET_NAME = 'secret'
/**
 * Holds `PREVIOUS NEXT TIMESTAMP` for servers that start during a renewal. It is deleted when the previous
 * secret expires.
 */
const RENEWAL_NAME = 'secret_renewal'
/** Set when the first server with a PLAYER_KEY starts. From then on, every server needs one. */
const PROTECTED_NAME = 'protected'

export async function isProtected(values: ClusterValues): Promise<boolean> {
  return (await values.read(PROTECTED_NAME)) !== undefined
}

export async function setProtected(values: ClusterValues, enabled: boolean): Promise<void> {
  const current = await values.read(PROTECTED_NAME)
  if ((current !== undefined) !== enabled)
    await values.replace(PROTECTED_NAME, current, enabled ? 'true' : undefined)
}

/** Replaces the cluster secret. Running servers pick up the new one on their next poll. */
export async function renewSecret(values: ClusterValues, generated: string, nowMs: number): Promise<void> {
  const current = await values.read(SECRET_NAME)
  // Write the renewal record first, so that a server that reads the new secret also finds the record.
  if (current !== undefined)
    await values.replace(RENEWAL_NAME, await values.read(RENEWAL_NAME), `${current} ${generated} ${nowMs}`)
  const stored = await values.replace(SECRET_NAME, current, generated)
  if (stored !== generated) throw new Error('another command renewed the cluster secret at the same time')
}

const POLL_INTERVAL_MS = 2_000
/** How long a server keeps signing with the previous secret, so that all servers can learn the new one first. */
const SIGN_WITH_PREVIOUS_MS = 10_000
/** How long the previous secret is accepted after a renewal. */
const ACCEPT_PREVIOUS_MS = 60_000
/**
 * The shorter period for a server that starts after the renewal. That server relies on wall clocks, so this
 * leaves 30 seconds for clock skew.
 */
const ACCEPT_PREVIOUS_AFTER_STARTUP_MS = 30_000

/**
 * The secret from which servers and operators derive their credentials. The first server to open a store
 * creates it, so it needs no configuration.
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
  #hasFailed = false
  /**
   * The previous secret, if this server started after the renewal. It is valid for server credentials only,
   * so that restoring a backup cannot make old operator tokens valid again.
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

  /** Loads the secret. If the cluster has none yet, `generated` becomes the secret. */
  static async open(
    values: ClusterValues,
    generated: string,
    runtime: Runtime,
    log: Logger,
  ): Promise<ClusterSecret> {
    const stored =
      (await values.read(SECRET_NAME)) ?? (await values.replace(SECRET_NAME, undefined, generated))
    return new ClusterSecret(values, stored ?? generated, runtime, log)
  }

  /**
   * Loads the previous secret if a renewal is in progress, because the running servers still use it. Only
   * servers call this method: operator tokens must always be derived from the new secret.
   */
  async joinRenewal(): Promise<void> {
    const renewal = this.#parseRenewal(await this.#values.read(RENEWAL_NAME))
    if (!renewal) return
    // A timestamp in the future means that a clock is wrong. That must not extend the previous secret's life.
    const ageMs = Math.abs(this.#runtime.wallNowMs() - renewal.atMs)
    this.serverOnlySecret = decodeSecret(renewal.previous)
    this.#keepPrevious(this.serverOnlySecret, ageMs, ACCEPT_PREVIOUS_AFTER_STARTUP_MS)
  }

  /** The secret used to create credentials. */
  get proving(): Uint8Array {
    return this.#previous && this.#ageMs() < SIGN_WITH_PREVIOUS_MS ? this.#previous : this.#current
  }

  /** The secrets used to verify credentials. */
  get accepted(): readonly Uint8Array[] {
    if (this.#previous && this.#ageMs() >= this.#acceptPreviousMs) this.#previous = undefined
    return this.#previous ? [this.#current, this.#previous] : [this.#current]
  }

  start(): void {
    this.#loop = every(
      this.#runtime,
      this.#stop.signal,
      () => this.#poll(),
      () => POLL_INTERVAL_MS,
    )
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    await this.#loop
  }

  async #poll(): Promise<void> {
    try {
      const stored = await this.#values.read(SECRET_NAME)
      this.isProtected = await isProtected(this.#values)
      this.#hasFailed = false
      if (stored === undefined || stored === encodeSecret(this.#current))
        return await this.#deleteExpiredRenewal()
      this.#keepPrevious(this.#current, 0, ACCEPT_PREVIOUS_MS)
      this.#current = decodeSecret(stored)
      this.#log.info('cluster secret renewed; the previous secret stays valid for one minute')
    } catch (error) {
      // The store reports its own failures. Keep using the current secret.
      if (!this.#hasFailed)
        this.#log.debug('failed to read the cluster secret', { error: errorMessage(error) })
      this.#hasFailed = true
    }
  }

  #keepPrevious(previous: Uint8Array, ageMs: number, acceptPreviousMs: number): void {
    this.#previous = previous
    this.#renewedAtMs = this.#runtime.monotonicNowMs() - ageMs
    this.#acceptPreviousMs = acceptPreviousMs
    this.#hasRenewalRecord = true
  }

  /** Once the record is deleted, even a server with a wrong clock cannot accept the previous secret again. */
  async #deleteExpiredRenewal(): Promise<void> {
    if (!this.#hasRenewalRecord || this.#ageMs() < this.#acceptPreviousMs) return
    const record = await this.#values.read(RENEWAL_NAME)
    if (this.#parseRenewal(record)) await this.#values.replace(RENEWAL_NAME, record, undefined)
    this.#hasRenewalRecord = false
  }

  /** Returns undefined unless the record describes the renewal that produced the current secret. */
  #parseRenewal(record: string | undefined): { previous: string; atMs: number } | undefined {
    const [, previous = '', next, atMs] = /^(\S+) (\S+) (\d+)$/.exec(record ?? '') ?? []
    return next === encodeSecret(this.#current) ? { previous, atMs: Number(atMs) } : undefined
  }

  #ageMs(): number {
    return this.#runtime.monotonicNowMs() - this.#renewedAtMs
  }
}

function decodeSecret(secret: string): Uint8Array {
  return Buffer.from(secret, 'base64url')
}

function encodeSecret(secret: Uint8Array): string {
  return Buffer.from(secret).toString('base64url')
}

import { errorMessage } from '../../base/errors.ts'
import type { Logger } from '../../base/logger-port.ts'
import { every, type Runtime } from '../../base/runtime-port.ts'

/** Small values that all servers of one store share. */
export interface ClusterValues {
  read(name: string): Promise<string | undefined>
  /**
   * Stores `value` if the present one is `expected`; `undefined` stands for none. Returns the value that is stored then:
   * of several writers one wins.
   */
  replace(name: string, expected: string | undefined, value: string | undefined): Promise<string | undefined>
}

/** What an opened store has besides its sessions. */
export interface HasClusterValues {
  readonly clusterValues: ClusterValues
}

const SECRET = 'secret'
/** `PREVIOUS NEXT TIMESTAMP`, for servers that start during a renewal. Deleted once the previous secret has expired. */
const RENEWAL = 'secret_renewal'
/** Present when a server with a player key has started: from then on all servers need one. */
const PROTECTED = 'protected'

export async function isProtected(values: ClusterValues): Promise<boolean> {
  return (await values.read(PROTECTED)) !== undefined
}

export async function setProtected(values: ClusterValues, isOn: boolean): Promise<void> {
  const present = await values.read(PROTECTED)
  if ((present !== undefined) !== isOn) await values.replace(PROTECTED, present, isOn ? 'true' : undefined)
}

/** Replaces the secret of the cluster. Running servers notice it by themselves. */
export async function renewSecret(values: ClusterValues, drawn: string, nowMs: number): Promise<void> {
  const present = await values.read(SECRET)
  // Written first, so that a server that reads the new secret also finds the record.
  if (present !== undefined)
    await values.replace(RENEWAL, await values.read(RENEWAL), `${present} ${drawn} ${nowMs}`)
  const stored = await values.replace(SECRET, present, drawn)
  if (stored !== drawn) throw new Error('the secret was renewed by another command at the same time')
}

const LOOK_INTERVAL_MS = 2_000
/** By then every server has noticed a renewal, so that proofs made with the new secret are accepted. */
const PROVE_WITH_NEW_MS = 10_000
/** For so long the previous secret is accepted. */
const ACCEPT_OLD_MS = 60_000
/** The same for a server that starts after the renewal. It relies on wall clocks, so this leaves 30 s for clock skew. */
const ACCEPT_OLD_AFTER_START_MS = 30_000

/** Servers and operators derive their proofs from it. The first server of a store creates it, so nothing is configured. */
export class ClusterSecret {
  readonly #values: ClusterValues
  readonly #runtime: Runtime
  readonly #log: Logger
  readonly #stop = new AbortController()
  #loop: Promise<void> | undefined
  #present: Uint8Array
  #previous: Uint8Array | undefined
  #renewedAtMs = Number.NEGATIVE_INFINITY
  #acceptOldMs = ACCEPT_OLD_MS
  #hasRenewalRecord = false
  #hasFailed = false
  /** The previous secret of a server that started after the renewal. A restored backup must not revive operators' old tokens. */
  serversOnly: Uint8Array | undefined
  /** Some server of the cluster has a player key. */
  isProtected = false

  constructor(values: ClusterValues, secret: string, runtime: Runtime, log: Logger) {
    this.#values = values
    this.#present = bytesOf(secret)
    this.#runtime = runtime
    this.#log = log
  }

  /** `drawn` becomes the secret of a cluster that has none yet. */
  static async open(
    values: ClusterValues,
    drawn: string,
    runtime: Runtime,
    log: Logger,
  ): Promise<ClusterSecret> {
    const stored = (await values.read(SECRET)) ?? (await values.replace(SECRET, undefined, drawn))
    return new ClusterSecret(values, stored ?? drawn, runtime, log)
  }

  /**
   * Joins a renewal that is in progress, during which the running servers still use the previous secret. Only servers call
   * this: a token must always be derived from the new secret.
   */
  async joinRenewal(): Promise<void> {
    const renewal = this.#parseRenewal(await this.#values.read(RENEWAL))
    if (!renewal) return
    // A timestamp in the future means that a clock is wrong, which must not extend the life of the previous secret.
    const ageMs = Math.abs(this.#runtime.wallNowMs() - renewal.atMs)
    this.serversOnly = bytesOf(renewal.previous)
    this.#keepPrevious(this.serversOnly, ageMs, ACCEPT_OLD_AFTER_START_MS)
  }

  /** The secret to make proofs with. */
  get proving(): Uint8Array {
    return this.#previous && this.#ageMs() < PROVE_WITH_NEW_MS ? this.#previous : this.#present
  }

  /** The secrets whose proofs are accepted. */
  get accepted(): readonly Uint8Array[] {
    if (this.#previous && this.#ageMs() >= this.#acceptOldMs) this.#previous = undefined
    return this.#previous ? [this.#present, this.#previous] : [this.#present]
  }

  start(): void {
    this.#loop = every(
      this.#runtime,
      this.#stop.signal,
      () => this.#look(),
      () => LOOK_INTERVAL_MS,
    )
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    await this.#loop
  }

  async #look(): Promise<void> {
    try {
      const stored = await this.#values.read(SECRET)
      this.isProtected = await isProtected(this.#values)
      this.#hasFailed = false
      if (stored === undefined || stored === textOf(this.#present)) return await this.#deleteExpiredRenewal()
      this.#keepPrevious(this.#present, 0, ACCEPT_OLD_MS)
      this.#present = bytesOf(stored)
      this.#log.info('the secret of the cluster was renewed; the previous one is accepted for a minute')
    } catch (error) {
      // The store reports its own failures. The present secret stays in use.
      if (!this.#hasFailed)
        this.#log.debug('the secret of the cluster could not be read', { error: errorMessage(error) })
      this.#hasFailed = true
    }
  }

  #keepPrevious(previous: Uint8Array, ageMs: number, acceptOldMs: number): void {
    this.#previous = previous
    this.#renewedAtMs = this.#runtime.monotonicNowMs() - ageMs
    this.#acceptOldMs = acceptOldMs
    this.#hasRenewalRecord = true
  }

  /** Without the record, not even a server with a wrong clock can accept the previous secret again. */
  async #deleteExpiredRenewal(): Promise<void> {
    if (!this.#hasRenewalRecord || this.#ageMs() < this.#acceptOldMs) return
    const record = await this.#values.read(RENEWAL)
    if (this.#parseRenewal(record)) await this.#values.replace(RENEWAL, record, undefined)
    this.#hasRenewalRecord = false
  }

  /** Ignores the record of a renewal that did not produce the current secret. */
  #parseRenewal(record: string | undefined): { previous: string; atMs: number } | undefined {
    const [, previous = '', next, atMs] = /^(\S+) (\S+) (\d+)$/.exec(record ?? '') ?? []
    return next === textOf(this.#present) ? { previous, atMs: Number(atMs) } : undefined
  }

  #ageMs(): number {
    return this.#runtime.monotonicNowMs() - this.#renewedAtMs
  }
}

function bytesOf(secret: string): Uint8Array {
  return Buffer.from(secret, 'base64url')
}

function textOf(secret: Uint8Array): string {
  return Buffer.from(secret).toString('base64url')
}

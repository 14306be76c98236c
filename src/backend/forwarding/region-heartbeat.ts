import { errorMessage } from '../../base/errors.ts'
import { isObject, tryParseJson } from '../../base/exact-json.ts'
import type { Logger } from '../../base/logger-port.ts'
import { type RandomStream, jittered } from '../../base/rng.ts'
import { every, type Runtime, withDeadline } from '../../base/runtime-port.ts'
import type { Credentials } from '../auth/cluster-credentials.ts'
import { REQUEST_ID_HEADER } from '../../platform/http/headers.ts'
import type { IncomingResponse, RegionClient } from '../regions/ports.ts'
import type { RegionRegistration } from '../regions/region.ts'

/** Jitter keeps the heartbeats of different servers from arriving at the same time. */
const JITTER_RATIO = 0.1
/** Retries back off exponentially from this delay, up to the heartbeat interval. */
const FIRST_RETRY_MS = 500
const HEARTBEAT_TIMEOUT_MS = 5_000
/** The final heartbeat has a short timeout, because the main server may be shutting down too. */
const FINAL_HEARTBEAT_TIMEOUT_MS = 1_000
const MAX_RESPONSE_BYTES = 16 * 1024

export interface RegionHeartbeatDeps {
  readonly mainServerUrl: string
  /**
   * Returns this server's current registration. This server detects its public URL by connecting to the main server, so
   * the promise can reject while the main server is unreachable.
   */
  readonly describe: () => Promise<RegionRegistration>
  readonly client: RegionClient
  readonly credentials: Credentials
  readonly runtime: Runtime
  readonly log: Logger
}

/**
 * Keeps this server registered with the main server. If the main server is unavailable, this server keeps
 * serving requests and registers again later.
 */
export class RegionHeartbeat {
  readonly #deps: RegionHeartbeatDeps
  readonly #random: RandomStream
  readonly #stop = new AbortController()
  #loop: Promise<void> | undefined
  #consecutiveFailures = 0
  #hasRegistered = false
  #isCredentialRejected = false

  constructor(deps: RegionHeartbeatDeps) {
    this.#deps = deps
    this.#random = deps.runtime.random('heartbeat')
  }

  start(): void {
    this.#loop = every(
      this.#deps.runtime,
      this.#stop.signal,
      () => this.#sendHeartbeat({}, HEARTBEAT_TIMEOUT_MS),
      (intervalMs) => jittered(this.#random, this.#nextDelayMs(intervalMs), JITTER_RATIO),
    )
  }

  /** Stops the heartbeats and notifies the main server that this server is draining. */
  async stop(): Promise<void> {
    this.#stop.abort()
    await this.#loop
    if (this.#hasRegistered) await this.#sendHeartbeat({ draining: true }, FINAL_HEARTBEAT_TIMEOUT_MS)
  }

  #nextDelayMs(intervalMs: number): number {
    if (this.#consecutiveFailures === 0) return intervalMs
    return Math.min(intervalMs, FIRST_RETRY_MS * 2 ** Math.min(this.#consecutiveFailures - 1, 16))
  }

  /** Sends one heartbeat and returns the heartbeat interval. Failures are logged, not thrown. */
  async #sendHeartbeat(change: { draining?: boolean }, timeoutMs: number): Promise<number> {
    let intervalMs = HEARTBEAT_TIMEOUT_MS
    try {
      const registration = { ...(await this.#deps.describe()), ...change }
      intervalMs = registration.intervalMs
      await this.#register(registration, timeoutMs)
      this.#onSuccess(registration)
    } catch (error) {
      this.#onFailure(error)
    }
    return intervalMs
  }

  async #register(registration: RegionRegistration, timeoutMs: number): Promise<void> {
    const { client, runtime, mainServerUrl, credentials } = this.#deps
    const response = await withDeadline(runtime, timeoutMs, ({ signal }) =>
      client.send({
        method: 'POST',
        url: `${mainServerUrl}/api/regions/register`,
        headers: {
          'content-type': 'application/json',
          authorization: `Bearer ${credentials.issue('register', registration.region)}`,
          [REQUEST_ID_HEADER]: runtime.newId(),
        },
        body: JSON.stringify(toWire(registration)),
        signal,
        maxResponseBytes: MAX_RESPONSE_BYTES,
      }),
    )
    this.#checkSharedStore(response)
    if (response.status !== 200)
      throw new Error(`the main server responded with ${response.status}: ${response.body.slice(0, 300)}`)
  }

  /**
   * Logs an error when the main server starts to reject this server's credential. Credentials derive from the cluster
   * secret in the store, so a rejection means that the two servers use different stores. If authentication is off, the
   * main server accepts the registration anyway, and reports it as unauthenticated.
   */
  #checkSharedStore({ status, body }: IncomingResponse): void {
    if (status !== 200 && status !== 401) return
    const registration = tryParseJson(body)
    const isRejected = status === 401 || (isObject(registration) && registration['authenticated'] === false)
    if (isRejected && !this.#isCredentialRejected)
      this.#deps.log.error(
        "this server does not share the main server's store, so the main server rejects its credential",
        {
          main: this.#deps.mainServerUrl,
          remedy:
            'use the same Cassandra cluster and CASSANDRA_KEYSPACE, or the same DATA_DIR, as the main server; if you already do, make sure that no proxy removes the Authorization header',
        },
      )
    this.#isCredentialRejected = isRejected
  }

  #onSuccess({ baseUrl }: RegionRegistration): void {
    if (!this.#hasRegistered || this.#consecutiveFailures > 0) {
      this.#deps.log.info('registered with the main server', {
        main: this.#deps.mainServerUrl,
        base_url: baseUrl,
      })
    }
    this.#hasRegistered = true
    this.#consecutiveFailures = 0
  }

  /** Logs a warning only for the first of several consecutive failures, so that an outage does not flood the log. */
  #onFailure(error: unknown): void {
    this.#consecutiveFailures += 1
    const { log, mainServerUrl } = this.#deps
    const fields = { main: mainServerUrl, error: errorMessage(error) }
    if (this.#stop.signal.aborted)
      return log.debug('failed to notify the main server of the shutdown', fields)
    const message =
      'failed to register with the main server; this server keeps handling requests and will retry'
    if (this.#consecutiveFailures === 1) log.warn(message, fields)
    else log.debug(message, fields)
  }
}

function toWire(registration: RegionRegistration): Record<string, unknown> {
  return {
    region: registration.region,
    base_url: registration.baseUrl,
    instance: registration.instance,
    interval_seconds: registration.intervalMs / 1000,
    capacity: registration.capacity,
    active_sessions: registration.activeSessions,
    counted_at: registration.countedAt,
    draining: registration.draining,
    location: registration.location,
    player_url: registration.playerUrl,
  }
}

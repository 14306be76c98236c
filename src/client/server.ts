import { toGamemeshError } from './errors.ts'
import { ATTEMPT_TIMEOUT_MS, fetchJson } from './http.ts'

/** A request to this path does not use the store, so it also serves as a probe. */
export const REGIONS_PATH = '/game/regions'
/** How long a latency measurement stays valid, and how long a failure counts as recent. */
export const MEMORY_MS = 15_000
/** After this long without a response, the client probes the server to find out whether it is slow or down. */
export const CHECK_AFTER_MS = 500
/** A healthy server responds to a ping or a probe within this time, plus two round trips. */
export const SILENCE_MS = 1_000
/** How long `needsProbe` lasts. It expires in case a proxy blocks only the probes. */
const PROBE_FIRST_MS = 90_000
/** The timeout of a restarting server's probes and handshakes. */
const RESTART_TIMEOUT_MS = 20_000

/**
 * What the client knows about one server. Other classes report what they see through the `mark` methods, and only this
 * class changes its fields. The rules are under "Choose a server" and "Reconnect" in docs/reference/protocol.md.
 *
 * A server can be in trouble in four ways. They are independent, because each has its own evidence and its own remedy.
 *
 * **Failed: try it last.** Alice's nearest server, eu, loses its store. It still responds to probes in 20 ms, but it
 * cannot save her move. If the client went by latency or by probes, it would send every move there first. So a server
 * whose request or socket fails goes to the end of the order, where it still gets its turn. Neither a probe nor time
 * alone clears this mark. Only the events that `markHealthy` lists do.
 *
 * **Needs a probe: open no socket until a probe succeeds.** The only server is off for a minute, and every socket that
 * Alice opens fails. Firefox delays each new socket longer after a failed one, by up to a minute, so she would still be
 * waiting long after the server is back. Firefox does not delay HTTP requests. So after a socket fails to connect, the
 * next attempts begin with a probe, until the server is up or 90 s have passed.
 *
 * **Down: its last probe failed.** During that minute, Alice makes a move. Its retries would use up the retry budget
 * that she needs to reconnect. So while she is disconnected and every server is down, her move waits. A failed socket
 * is not enough evidence for that, because a proxy may block WebSockets and still pass her moves over HTTP.
 *
 * **Restarting: give it 20 s.** When the server is back, all of its players return at once, and its proxy needs 12 s to
 * get to Alice's TLS handshake. If she gave up after the usual 5 s, she would only add another handshake to the end of
 * that queue. But a long timeout is wrong if her own network has lost the connection. So she waits longer only after
 * close code 1012 or a 5xx response to a probe, which both show that her network works, and only until a socket opens.
 */
export class Server {
  readonly url: string
  #region: string | undefined
  #latencyMs = 0
  /** When `latencyMs` was last confirmed by a second sample. */
  #confirmedAtMs = -Infinity
  #failedAtMs = -Infinity
  #socketFailedAtMs = -Infinity
  #isDown = false
  #isRestarting = false
  /** The probe that is in flight. */
  #probe: Promise<boolean> | undefined

  constructor(url: string) {
    this.url = url
  }

  /** Undefined for a main server. Also undefined until the client learns which region the address belongs to. */
  get region(): string | undefined {
    return this.#region
  }

  /** The round-trip time, or 0 until it has been measured. */
  get latencyMs(): number {
    return this.#latencyMs
  }

  get needsProbe(): boolean {
    return performance.now() - this.#socketFailedAtMs < PROBE_FIRST_MS
  }

  get isDown(): boolean {
    return this.#isDown
  }

  /** Returns true if the server is marked as failed. With `withinMs`, its last failure must also be that recent. */
  hasFailed(withinMs = Infinity): boolean {
    return performance.now() - this.#failedAtMs < withinMs
  }

  /** Returns the timeout for a probe or a handshake that would normally get `usualMs`. */
  timeoutMs(usualMs: number): number {
    return this.#isRestarting ? RESTART_TIMEOUT_MS : usualMs
  }

  /** The first region that the client learns for an address stays. */
  markRegion(region: string | undefined): void {
    this.#region ??= region
  }

  markLatency(latencyMs: number): void {
    this.#latencyMs = latencyMs
    this.#confirmedAtMs = -Infinity
  }

  /** A request or a socket has failed or stalled, and the server is the likely cause. */
  markFailed(): void {
    this.#failedAtMs = performance.now()
  }

  /**
   * The server has completed a request, its socket has become live, or it has reported the end of an outage. A latency
   * measurement counts too, but only if the last failure is at least 15 s old.
   */
  markHealthy(): void {
    this.#failedAtMs = -Infinity
  }

  /**
   * The server has responded to a probe or on a socket, or the device is on a new network, where earlier results mean
   * nothing. A server that is up may still lack its store, so it can remain failed.
   */
  markUp(): void {
    this.#isDown = false
    this.#socketFailedAtMs = -Infinity
  }

  markSocketOpened(): void {
    this.#isRestarting = false
    this.markUp()
  }

  /** A socket broke before the server admitted it, or timed out without a sign of life. */
  markSocketFailed(): void {
    this.#socketFailedAtMs = performance.now()
  }

  /** A socket closed with code 1012, which an unhealthy server sends too. `Connection` marks the failure. */
  markRestarting(): void {
    this.#isRestarting = true
  }

  /**
   * Resolves to true if the server responds to a request that does not use the store. All callers share one request,
   * and none can abort it, because a slow server would still have to accept its connection.
   */
  probe(): Promise<boolean> {
    return (this.#probe ??= this.#sendProbe())
  }

  /** Replaces a measured latency with the lower of two new samples, unless that was done recently. */
  async confirmLatency(): Promise<void> {
    if (!this.#latencyMs || this.hasFailed() || performance.now() - this.#confirmedAtMs < MEMORY_MS) return
    this.#confirmedAtMs = performance.now()
    this.#latencyMs = Math.min(await roundTripMs(this), await roundTripMs(this))
  }

  async #sendProbe(): Promise<boolean> {
    try {
      await fetchJson(this.url + REGIONS_PATH, {}, this.timeoutMs(ATTEMPT_TIMEOUT_MS))
      this.markUp()
    } catch (error) {
      this.#isRestarting ||= (toGamemeshError(error).status ?? 0) >= 500
      this.#isDown = true
    }
    this.#probe = undefined
    return !this.#isDown
  }
}

/**
 * Measures the round-trip time. Call this after another request to the server, because the first request includes
 * connection setup.
 */
export async function roundTripMs({ url }: Server): Promise<number> {
  const startMs = performance.now()
  await fetchJson(url + REGIONS_PATH, {})
  // Browsers reduce timer precision, so the measured time can be 0.
  return Math.max(0.1, Math.round((performance.now() - startMs) * 10) / 10)
}

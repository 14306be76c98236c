/**
 * Keeps all servers on the same time, even if some clocks are wrong.
 *
 * Deadlines and expiry times are stored as wall times, and any server may act on them. If the clock of `eu` jumped an
 * hour ahead and `eu` believed it, `eu` would fire its players' turn timers and expire their sessions at once. So this
 * file distinguishes three times:
 *
 * - The system clock is the machine's own. An operator or NTP can make it jump.
 * - The server's time is `runtime.wallNowMs()`, which all other code uses. It ignores any jump of the system clock of
 *   over a second (see `SteadyClock`), and only this file corrects it.
 * - The store's clock is the reference, because every server can read it.
 *
 * A wrong clock never makes a server unhealthy. The server logs a warning, and keeps serving with the cluster's time.
 */
import type { Logger } from '../../../base/logger-port.ts'
import { type Runtime, withDeadline, within } from '../../../base/runtime-port.ts'
import type { RegistryContent, ServerLease, ServerRegistry } from '../discovery/server-registry.ts'
import type { Outage } from '../outages/outages.ts'

/** Two clocks agree if they differ by at most this much. */
export const MAX_CLOCK_SKEW_MS = 5_000
/** A skew within the limit shrinks by this much per check, so that players hardly notice. */
const SLEW_MS = 200
/** Every system clock must agree with the store's for this long before the cluster's time jumps. */
const CONFIRMATION_MS = 20_000
/** All servers follow a jump within this time of each other. */
const SWITCH_MS = 10_000
/** Match clocks pause this far into the confirmation, so that every server has paused before the first one switches. */
const PAUSE_AFTER_MS = CONFIRMATION_MS - SWITCH_MS
/**
 * One Cassandra node can have a wrong clock too. If three nodes show 12:00, 12:00 and 13:00, their median is 12:00.
 * Three is the smallest number for which the median is right whichever node is wrong.
 */
const COMPARED_NODES = 3
const READ_TIMEOUT_MS = 2_000

interface ClockReading {
  /** How far the clock is ahead of this server's time. It is negative for a clock that is behind. */
  readonly leadMs: number
  /** How wrong `leadMs` can be. The node read its clock at some point in the round trip, so this is half of that. */
  readonly errorMs: number
  /** True if at least two nodes agree on this time. */
  readonly isConfirmed?: boolean
}

type StoreClocks = Pick<ServerRegistry, 'readClocks'>

/** Reads the clocks of up to `limit` nodes of the store. A node that does not respond has no reading. */
export function readNodeClocks(store: StoreClocks, runtime: Runtime, limit: number) {
  return withDeadline(runtime, READ_TIMEOUT_MS, (deadline) => {
    const sentAtMs = runtime.wallNowMs()
    const toReading = (nodeMs: number): ClockReading => {
      const errorMs = (runtime.wallNowMs() - sentAtMs) / 2
      return { leadMs: nodeMs - sentAtMs - errorMs, errorMs }
    }
    const nodes = (store.readClocks?.(limit) ?? []).map(async ({ node, nowMs }) => ({
      node,
      reading: await within(deadline, 'reading the clock', nowMs).then(toReading, () => undefined),
    }))
    return Promise.all(nodes)
  })
}

/**
 * The store's clock is the median of three Cassandra nodes, or the first node's clock if there are fewer readings.
 * For the embedded store, it is the system clock. Returns undefined unless most of the queried nodes respond.
 */
export async function readStoreClock(
  store: StoreClocks,
  runtime: Runtime,
): Promise<ClockReading | undefined> {
  if (!store.readClocks) return { leadMs: runtime.clock.systemLeadMs(), errorMs: 0 }

  const nodes = await readNodeClocks(store, runtime, COMPARED_NODES)
  const readings = nodes.flatMap(({ reading }) => reading ?? [])

  // Two readings have no median, so every server takes the node that the store lists first.
  const median =
    readings.length === COMPARED_NODES ? readings.toSorted((a, b) => a.leadMs - b.leadMs)[1] : readings[0]
  if (!median || readings.length <= nodes.length / 2) return undefined
  const agreeing = readings.filter(({ leadMs }) => !isSkewed(leadMs - median.leadMs))
  return { ...median, isConfirmed: agreeing.length > 1 }
}

/**
 * Returns how far a clock is ahead of the store's, or a negative number if it is behind. The measurement error is left
 * out, so that a slow response does not look like a wrong clock. `clockLeadMs` is 0 for the server's own time.
 */
export function skewMs(clockLeadMs: number, store: ClockReading): number {
  const differenceMs = clockLeadMs - store.leadMs
  return Math.round(Math.sign(differenceMs) * Math.max(0, Math.abs(differenceMs) - store.errorMs))
}

export function isSkewed(skew = 0): boolean {
  return Math.abs(skew) > MAX_CLOCK_SKEW_MS
}

/**
 * Chooses the time of a starting server. Call this before anything uses the time.
 *
 * The running servers may be ignoring a jump of the store's clock, and a new server must then ignore it too. It
 * therefore takes their time, which is the store's clock plus the skew in their leases. If none runs, it takes the
 * store's clock.
 *
 * Suppose that a server restarts alone, its clock shows 12:01, and the only Cassandra node shows 13:01. Either one can
 * be wrong. If the last lease renewal was at 12:00, the server keeps its own time, which is closer to that renewal.
 * The first server of a new cluster has no renewal to compare with, so it keeps its own time too.
 */
export function setInitialTime(
  runtime: Runtime,
  store: ClockReading,
  { servers, lastRenewal }: Pick<RegistryContent, 'servers' | 'lastRenewal'>,
): void {
  const leases = servers.toSorted((a, b) => b.renewedAt - a.renewedAt)
  const peer = leases.find(({ timeSkewMs, descriptor }) => timeSkewMs !== undefined && !descriptor.draining)
  const leadMs = store.leadMs + (peer?.timeSkewMs ?? 0)
  if (Math.abs(leadMs) <= store.errorMs + SLEW_MS) return

  // In a new cluster, `lastRenewal` is missing until the first server's second renewal.
  const renewedAtMs = (peer ?? lastRenewal ?? leases[0])?.renewedAt ?? runtime.wallNowMs()
  const ageMs = runtime.wallNowMs() - renewedAtMs
  const isCloserToRenewal = Math.abs(ageMs + leadMs) < Math.abs(ageMs)
  if (store.isConfirmed || !isSkewed(leadMs) || isCloserToRenewal) runtime.clock.correct(leadMs)
}

export interface ClockCheckDeps {
  readonly registry: StoreClocks
  readonly runtime: Runtime
  readonly log: Logger
}

/**
 * Compares this server's time with the store's clock after each lease renewal, which is about every 2 s. A difference
 * of up to 5 s is drift, and the server removes it in small steps. A larger difference has three possible causes:
 *
 * 1. This server's time is wrong. The virtual machine of `eu` was suspended for a minute, so `eu` is a minute behind.
 *    The new lease of `us` shows that `us` has the store's time, so `eu` takes that time at once.
 * 2. The store's clock is wrong. Someone sets the only Cassandra node an hour ahead. No peer has that time, and the
 *    system clocks disagree with it, so every server keeps the old time. One healthy server that disagrees is enough,
 *    but it must hold a lease. If only servers on Cassandra's own machine are left, they cannot tell this case from the
 *    next one, so they switch. A server that returns later takes their time, as in case 1.
 * 3. The cluster's time was wrong. All machines booted an hour behind, and NTP now corrects them one by one. Nothing
 *    changes while the system clock of any healthy server disagrees with the store's. Once they all agree, each server
 *    waits for 10 s, pauses its match clocks, and switches after another 10 s, or as soon as a peer has switched. The
 *    pause covers the skipped hour, so no player loses a turn. Servers that share one machine with the store always
 *    agree with it, so they follow any lasting jump of that machine's clock in this way.
 */
export class ClockCheck {
  /** The results of the last check. The other servers and `gamemesh doctor` read them in this server's lease. */
  leaseFields: Pick<ServerLease, 'clockSkewMs' | 'timeSkewMs' | 'clockUncertaintyMs'> = {}
  /** The latest time that this server has used. It starts as the time of the cluster's last lease renewal. */
  latestMs = 0
  /** The pause of the match clocks around the last jump of the cluster's time. */
  pause: Outage | undefined
  readonly #deps: ClockCheckDeps
  /** Since when every system clock has agreed with a jump that this server has not followed. It is monotonic time. */
  #agreedSinceMs: number | undefined
  /** How far the system clock was ahead of this server's time at the last check. */
  #checkedLeadMs = Infinity

  constructor(deps: ClockCheckDeps) {
    this.#deps = deps
  }

  /** True while the servers may be using different times. */
  get isSwitching(): boolean {
    return this.#deps.runtime.wallNowMs() - (this.pause?.endMs ?? -Infinity) < SWITCH_MS
  }

  /**
   * True from a forward jump of the system clock until the next check. Such a jump can be right. A virtual machine that
   * resumes looks exactly like this, and the server's time is then in the past.
   */
  get hasUncheckedJump(): boolean {
    return this.#deps.runtime.clock.systemLeadMs() - this.#checkedLeadMs > MAX_CLOCK_SKEW_MS
  }

  /** `peers` lists the other healthy servers' leases, and `renewed` those that have changed since the last read. */
  async run(peers: readonly ServerLease[], renewed: readonly ServerLease[]): Promise<void> {
    const { registry, runtime } = this.#deps
    const store = await readStoreClock(registry, runtime)
    this.latestMs = Math.max(this.latestMs, runtime.wallNowMs())
    if (store) {
      const clockSkewMs = skewMs(runtime.clock.systemLeadMs(), store)
      const allAgree = [{ clockSkewMs }, ...peers].every((lease) => !isSkewed(lease.clockSkewMs ?? Infinity))
      const timeSkewMs = this.#follow(store, allAgree, renewed)
      this.#publish(clockSkewMs, timeSkewMs, renewed)
    }
    this.#checkedLeadMs = runtime.clock.systemLeadMs()
  }

  /** Moves this server's time toward the store's clock if that is safe, and returns the skew that remains. */
  #follow(store: ClockReading, allAgree: boolean, renewed: readonly ServerLease[]): number {
    const { runtime, log } = this.#deps
    const skew = skewMs(0, store)
    if (!isSkewed(skew)) {
      this.#agreedSinceMs = undefined
      if (Math.abs(skew) > SLEW_MS) runtime.clock.correct(-Math.sign(skew) * SLEW_MS)
      return skew
    }

    const storeNowMs = runtime.wallNowMs() + store.leadMs
    const agreedForMs = this.#agreedSinceMs === undefined ? 0 : runtime.monotonicNowMs() - this.#agreedSinceMs
    const isJumpConfirmed = allAgree && agreedForMs >= CONFIRMATION_MS
    const shouldSwitch = isJumpConfirmed || renewed.some((peer) => hasStoreTime(peer, storeNowMs, skew))

    // The pause starts at the earlier of the two times, because a peer that switches first writes with the new one.
    const pausedForMs = Math.max(0, agreedForMs - PAUSE_AFTER_MS)
    const startMs = Math.floor(Math.min(runtime.wallNowMs(), storeNowMs) - pausedForMs)

    if (!shouldSwitch) {
      if (agreedForMs >= PAUSE_AFTER_MS) this.pause = { startMs, endMs: runtime.wallNowMs() }
      this.#agreedSinceMs = allAgree ? (this.#agreedSinceMs ?? runtime.monotonicNowMs()) : undefined
      return skew
    }

    const wasWaitingForJump = this.#agreedSinceMs !== undefined || this.isSwitching
    if (wasWaitingForJump) {
      runtime.clock.followJump(store.leadMs)
      this.pause = { startMs, endMs: runtime.wallNowMs() }
    } else {
      // Only this server's time was wrong. The matches kept running on the other servers, so nothing is paused.
      runtime.clock.correct(store.leadMs)
      this.pause = undefined
    }
    this.#agreedSinceMs = undefined
    log.warn("this server has set its time to the store's clock", { change_ms: -skew })
    return 0
  }

  #publish(clockSkewMs: number, timeSkewMs: number, renewed: readonly ServerLease[]): void {
    const { log } = this.#deps
    if (isSkewed(clockSkewMs) && !isSkewed(this.leaseFields.clockSkewMs))
      log.warn("this machine's clock differs from the store's; the server keeps using the cluster's time", {
        skew_ms: clockSkewMs,
        remedy: "synchronize both clocks with NTP; run 'gamemesh doctor' to compare all of them",
      })

    // New servers copy the time of a server that publishes `timeSkewMs`. A cluster's first server may have a wrong
    // time, so a server publishes that field only once the store or a peer has agreed with its time.
    const isVerified =
      'timeSkewMs' in this.leaseFields ||
      !isSkewed(timeSkewMs) ||
      renewed.some((peer) => !isSkewed((peer.timeSkewMs ?? Infinity) - timeSkewMs))
    const clockUncertaintyMs = this.#expiryDelayMs()
    this.leaseFields = { clockSkewMs, clockUncertaintyMs, ...(isVerified && { timeSkewMs }) }
  }

  /**
   * Returns how late data can expire because of a jump. Only `gamemesh doctor` uses this. The sign is the direction of
   * the jump, because each direction has its own remedy.
   *
   * After a jump ahead from 12:00 to 13:00, the old time may have been right, so servers delete data by the old time at
   * first. The result is one hour. After a jump back from 13:00 to 12:00, a session that was to expire at 13:05 lives
   * an hour longer. The result is minus one hour, and reaches zero when the time is 13:00 again.
   */
  #expiryDelayMs(): number {
    const { runtime } = this.#deps
    const setBackByMs = this.latestMs - runtime.wallNowMs()
    return setBackByMs > 0 ? -setBackByMs : runtime.clockUncertaintyMs()
  }
}

/**
 * Returns true if the peer uses the store's time, from which this server's time differs by `ownSkewMs`.
 *
 * The peer's own report is not enough. Right after the store's clock jumps, every lease still reports the skew of zero
 * from before the jump. So the time of the renewal must also be closer to the store's time than to this server's.
 */
function hasStoreTime(peer: ServerLease, storeNowMs: number, ownSkewMs: number): boolean {
  const { timeSkewMs = Infinity, renewedAt } = peer
  return !isSkewed(timeSkewMs) && Math.abs(renewedAt - storeNowMs) < Math.abs(ownSkewMs) / 2
}

import { SentPings } from './round-trip.ts'
import { earliestDeadlineMs } from './timing.ts'

/** The maximum number of concurrent probes. Additional targets wait for their next turn. */
export const MAX_PROBES = 64
/**
 * The maximum number of probes that this node relays concurrently. Additional requests are dropped, which is safe
 * because each probe uses several relays.
 */
export const MAX_RELAYED_PROBES = 256

export type ProbeCommand =
  | { readonly kind: 'send-ping'; readonly target: string; readonly seq: number }
  | {
      readonly kind: 'send-ping-request'
      readonly relay: string
      readonly seq: number
      readonly target: string
    }
  | {
      readonly kind: 'send-relay-ack'
      readonly to: string
      readonly seq: number
      readonly target: string
      readonly reached: boolean
      readonly incarnation: number
    }
  | { readonly kind: 'reached'; readonly target: string; readonly indirect: boolean }
  | {
      readonly kind: 'missed'
      readonly target: string
      /** False if only a direct probe was attempted. */
      readonly withRelays: boolean
      /** The relays that responded with a nack because they could not reach the target. */
      readonly nackedBy: readonly string[]
      /** The number of relays that did not respond at all. */
      readonly missedNacks: number
    }

export interface ProbePlan {
  readonly directMs: number
  readonly indirectMs: number
  /** Chooses relays for the indirect probe. If omitted, the probe fails as soon as the direct ping times out. */
  readonly chooseRelays?: () => readonly string[]
}

interface Probe {
  deadlineMs: number
  readonly target: string
  readonly plan: ProbePlan
  /** Maps sequence numbers to relays. Undefined until the indirect probe starts. */
  requests: Map<number, string> | undefined
  readonly nackedBy: Set<string>
}

interface RelayedProbe {
  /** The node that requested the probe. */
  readonly to: string
  readonly seq: number
  readonly target: string
}

/**
 * Runs SWIM probes. Each probe starts with a direct ping. If that ping times out, the probe asks other members (relays)
 * to ping the target. Direct pings continue during this indirect probe, so one lost frame does not cause a suspicion.
 * This class also acts as a relay for other nodes.
 */
export class ProbeCycle {
  readonly #pings = new SentPings()
  /** The probes that this node is running on behalf of other nodes. */
  readonly #relayed = new Map<string, RelayedProbe & { deadlineMs: number }>()
  readonly #probes = new Map<string, Probe>()

  get nextMs(): number {
    return Math.min(earliestDeadlineMs(this.#probes.values()), earliestDeadlineMs(this.#relayed.values()))
  }

  isProbing(target: string): boolean {
    return this.#probes.has(target)
  }

  start(target: string, plan: ProbePlan, nowMs: number): ProbeCommand[] {
    if (this.#probes.has(target) || this.#probes.size >= MAX_PROBES) return []
    const deadlineMs = nowMs + plan.directMs
    this.#probes.set(target, { deadlineMs, target, plan, requests: undefined, nackedBy: new Set() })
    return [this.ping(target, nowMs)]
  }

  /**
   * Starts the indirect probe without waiting for a direct ping to time out. Used when the transport cannot reach the
   * target.
   */
  startIndirect(target: string, plan: ProbePlan, nowMs: number): ProbeCommand[] {
    const started = this.start(target, plan, nowMs)
    const probe = this.#probes.get(target)
    return probe && !probe.requests ? [...started, ...this.#requestIndirectProbes(probe, nowMs)] : started
  }

  /** Sends a single ping that is not tracked as a probe. */
  ping(target: string, nowMs: number): ProbeCommand {
    return { kind: 'send-ping', target, seq: this.#pings.send(target, nowMs) }
  }

  /** Sends another direct ping to every target that is being probed indirectly. */
  pingAgain(nowMs: number): ProbeCommand[] {
    return [...this.#probes.values()]
      .filter(({ requests }) => requests !== undefined)
      .map(({ target }) => this.ping(target, nowMs))
  }

  /** `roundTripMs` is undefined if the ack does not match a ping sent to `from`. */
  receiveAck(
    from: string,
    seq: number,
    incarnation: number,
    nowMs: number,
  ): { readonly roundTripMs: number | undefined; readonly commands: ProbeCommand[] } {
    const roundTripMs = this.#pings.receiveAck(from, seq, nowMs)
    if (roundTripMs === undefined) return { roundTripMs, commands: [] }
    const commands: ProbeCommand[] = []
    for (const [key, request] of this.#relayed) {
      if (request.target !== from) continue
      this.#relayed.delete(key)
      commands.push(relayAckCommand(request, true, incarnation))
    }
    return { roundTripMs, commands: [...commands, ...this.#endReached(from, false)] }
  }

  receiveRelayAck(relay: string, seq: number, target: string, reached: boolean): ProbeCommand[] {
    const probe = this.#probes.get(target)
    if (probe?.requests?.get(seq) !== relay) return []
    if (reached) return this.#endReached(target, true)
    probe.nackedBy.add(relay)
    return probe.nackedBy.size < probe.requests.size ? [] : [this.#endMissed(probe)]
  }

  /** Pings a target on behalf of another node. */
  receiveRequest(request: RelayedProbe, waitMs: number, nowMs: number): ProbeCommand[] {
    const key = `${request.seq} ${request.to}`
    if (this.#relayed.has(key) || this.#relayed.size >= MAX_RELAYED_PROBES) return []
    this.#relayed.set(key, { ...request, deadlineMs: nowMs + waitMs })
    return [this.ping(request.target, nowMs)]
  }

  /** Cancels a probe without reporting a result. */
  stop(target: string): void {
    this.#probes.delete(target)
  }

  wake(nowMs: number): ProbeCommand[] {
    const commands: ProbeCommand[] = []
    for (const probe of this.#probes.values()) {
      if (probe.deadlineMs > nowMs) continue
      commands.push(
        ...(probe.requests ? [this.#endMissed(probe)] : this.#requestIndirectProbes(probe, nowMs)),
      )
    }
    for (const [key, request] of this.#relayed) {
      if (request.deadlineMs > nowMs) continue
      this.#relayed.delete(key)
      commands.push(relayAckCommand(request, false, 0))
    }
    return commands
  }

  shift(byMs: number): void {
    for (const probe of this.#probes.values()) probe.deadlineMs += byMs
    for (const request of this.#relayed.values()) request.deadlineMs += byMs
    this.#pings.shift(byMs)
  }

  #requestIndirectProbes(probe: Probe, nowMs: number): ProbeCommand[] {
    const { target, plan } = probe
    const requests = new Map<number, string>()
    for (const relay of plan.chooseRelays?.() ?? []) requests.set(this.#pings.nextSeq(), relay)
    probe.requests = requests
    if (plan.indirectMs <= 0) return [this.#endMissed(probe)]
    probe.deadlineMs = nowMs + plan.indirectMs
    return [...requests].map(([seq, relay]) => ({ kind: 'send-ping-request', relay, seq, target }))
  }

  #endReached(target: string, indirect: boolean): ProbeCommand[] {
    if (!this.#probes.has(target)) return []
    this.stop(target)
    return [{ kind: 'reached', target, indirect }]
  }

  #endMissed({ target, plan, requests, nackedBy }: Probe): ProbeCommand {
    this.stop(target)
    const missedNacks = (requests?.size ?? 0) - nackedBy.size
    const withRelays = plan.chooseRelays !== undefined
    return { kind: 'missed', target, withRelays, nackedBy: [...nackedBy], missedNacks }
  }
}

function relayAckCommand(
  { to, seq, target }: RelayedProbe,
  reached: boolean,
  incarnation: number,
): ProbeCommand {
  return { kind: 'send-relay-ack', to, seq, target, reached, incarnation }
}

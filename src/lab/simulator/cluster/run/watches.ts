import type { MemberChange, MeshEvent } from '../../../../mesh/engine/port.ts'
import type { Violation } from '../../world/trace.ts'
import { Connections, type MeshRule } from '../checks.ts'
import type { SimNode } from '../sim-node.ts'

export type Spread = ReturnType<typeof summarizeSpread>

/** Returns the median and maximum of the samples. */
export function summarizeSpread(samples: readonly number[]) {
  const sorted = samples.toSorted((a, b) => a - b)
  const [p50 = Number.NaN, max = Number.NaN] = [sorted[Math.floor(sorted.length / 2)], sorted.at(-1)]
  return { p50, max, count: sorted.length }
}

/** Like `summarizeSpread`, but omits the median and maximum if there are no samples. */
function spreadMs(samples: readonly number[]): Partial<Spread> {
  return samples.length === 0 ? { count: 0 } : summarizeSpread(samples)
}

interface Sent {
  readonly origin: SimNode
  readonly atMs: number
  /** The nodes that must receive the broadcast. They were connected to the origin when the broadcast was sent. */
  readonly expected: Set<SimNode>
  readonly received: Set<SimNode>
  lastMs: number
}

const NAME = 'cast'
const encoder = new TextEncoder()

/** Checks that broadcasts are delivered exactly once, and measures their latency. */
export class BroadcastWatch {
  readonly #sent = new Map<string, Sent>()
  readonly #violations: Violation<MeshRule>[] = []
  readonly #connections = new Connections()
  #duplicateCount = 0

  send(origin: SimNode, live: readonly SimNode[], nowMs: number): void {
    const id = `${NAME}-${this.#sent.size}`
    this.add(id, origin, live, nowMs)
    origin.command({ kind: 'broadcast', id, name: id, bytes: encoder.encode('Hello, cluster!') })
  }

  /** Records a broadcast that `origin` is about to send. */
  add(id: string, origin: SimNode, live: readonly SimNode[], nowMs: number): void {
    const isConnected = (node: SimNode) =>
      (this.#connections.sinceMs(node, origin.name) ?? Number.POSITIVE_INFINITY) < nowMs
    const expected = new Set(live.filter(isConnected))
    this.#sent.set(id, { origin, atMs: nowMs, expected, received: new Set(), lastMs: nowMs })
  }

  see(node: SimNode, event: MeshEvent, nowMs: number): void {
    this.#connections.see(node, event, nowMs)
    if (event.kind !== 'broadcast') return
    const sent = this.#sent.get(event.name)
    if (!sent) return this.#violated('every delivered broadcast was sent', `${event.name} at ${node.name}`)
    if (sent.received.has(node)) {
      this.#duplicateCount += 1
      this.#violated('no broadcast is delivered twice', `${event.name} at ${node.name}`)
    }
    sent.received.add(node)
    sent.lastMs = nowMs
  }

  violations(): readonly Violation<MeshRule>[] {
    return [...this.#violations, ...this.#missed()]
  }

  /** Finds lost broadcasts. A loss counts only if the origin and the recipient are both still alive. */
  #missed(): Violation<MeshRule>[] {
    return [...this.#sent].flatMap(([id, { origin, expected, received }]) =>
      [...expected]
        .filter((node) => origin.isAlive && node.isAlive && !received.has(node))
        .map((node) => ({
          rule: 'no broadcast is lost',
          detail: `${id} from ${origin.name} did not reach ${node.name}`,
        })),
    )
  }

  /** Reports delivery statistics. `missed` and `doubled` count individual deliveries, not broadcasts. */
  report() {
    const samples = [...this.#sent.values()]
      .filter(({ received }) => received.size > 0)
      .map(({ atMs, lastMs }) => lastMs - atMs)
    return {
      sent: this.#sent.size,
      missed: this.#missed().length,
      doubled: this.#duplicateCount,
      spread: spreadMs(samples),
    }
  }

  #violated(rule: MeshRule, detail: string): void {
    this.#violations.push({ rule, detail })
  }
}

interface KeyWrite {
  readonly version: number
  readonly atMs: number
  /**
   * The nodes that still need this version or a newer one. Includes only nodes that were alive at the time of the
   * write.
   */
  readonly pending: Set<SimNode>
}

/**
 * Measures how long each write takes to reach all nodes. A node that receives a newer version of the key counts as
 * reached.
 */
export class KeyWatch {
  readonly #open = new Map<string, KeyWrite[]>()
  readonly #samples: number[] = []

  written(writer: SimNode, key: string, live: readonly SimNode[], nowMs: number): void {
    const version = writer.engine.get(writer.name, key)?.version
    if (version === undefined) return
    const pending = new Set(live.filter((node) => node !== writer))
    if (pending.size === 0) return
    const at = qualifiedKey(writer.name, key)
    const open = this.#open.get(at) ?? []
    this.#open.set(at, [...open, { version, atMs: nowMs, pending }])
  }

  see(node: SimNode, event: MeshEvent, nowMs: number): void {
    if (event.kind !== 'entry') return
    const at = qualifiedKey(event.owner, event.entry.key)
    const open = this.#open.get(at)
    if (!open) return
    const left = open.filter((write) => !this.#isDone(write, node, event.entry.version, nowMs))
    if (left.length > 0) this.#open.set(at, left)
    else this.#open.delete(at)
  }

  /** Summarizes the propagation times, excluding writes that never reached all nodes. */
  spread() {
    return spreadMs(this.#samples)
  }

  #isDone({ version, atMs, pending }: KeyWrite, node: SimNode, seen: number, nowMs: number): boolean {
    if (seen >= version) pending.delete(node)
    for (const one of pending) if (!one.isAlive) pending.delete(one)
    if (pending.size > 0) return false
    this.#samples.push(nowMs - atMs)
    return true
  }
}

function qualifiedKey(owner: string, key: string): string {
  return `${owner} ${key}`
}

interface Death {
  readonly victim: SimNode
  readonly atMs: number
  /** The surviving nodes that have not yet detected the death. */
  readonly unaware: Set<SimNode>
  readonly noticed: Map<SimNode, number>
  suspectedMs?: number
  /** When the node restarted. */
  restartedMs?: number
}

export type DeathReport = ReturnType<DeathWatch['reports']>[number]

/** Measures how long each node takes to detect a death. The measurement ends if the dead node restarts. */
export class DeathWatch {
  #deaths: Death[] = []
  readonly #open = new Map<string, Death>()
  /**
   * Maps each node name to the peers that consider that node dead. During a partition, peers can consider a live node
   * dead.
   */
  readonly #consideredDeadBy = new Map<string, Set<SimNode>>()

  /** Records a node's death. `others` lists the nodes that are still alive. */
  died(victim: SimNode, others: readonly SimNode[], nowMs: number): void {
    for (const { unaware } of this.#deaths) unaware.delete(victim)
    const observers = this.#consideredDeadBy.get(victim.name)
    const unaware = new Set(others.filter((node) => node !== victim && observers?.has(node) !== true))
    const death = { victim, atMs: nowMs, unaware, noticed: new Map() }
    this.#deaths.push(death)
    this.#open.set(victim.name, death)
  }

  /** Records a process start. An immediate restart does not count as a death. */
  started({ name }: SimNode, nowMs: number): void {
    const death = this.#open.get(name)
    if (!death) return
    this.#open.delete(name)
    death.restartedMs = nowMs
    if (death.atMs === nowMs) this.#deaths = this.#deaths.filter((other) => other !== death)
  }

  see(observer: SimNode, event: MeshEvent, nowMs: number): void {
    if (event.kind !== 'member') return
    this.#note(observer, event.member.name, event.change)
    const death = this.#open.get(event.member.name)
    if (!death || event.member.generation !== death.victim.generation) return
    if (event.change === 'suspected') death.suspectedMs ??= nowMs
    if (event.change === 'died' && death.unaware.delete(observer)) death.noticed.set(observer, nowMs)
  }

  #note(observer: SimNode, name: string, change: MemberChange): void {
    const observers = this.#consideredDeadBy.get(name)
    if (change === 'refuted' || change === 'restarted' || change === 'joined') observers?.delete(observer)
    if (change !== 'died') return
    if (observers) observers.add(observer)
    else this.#consideredDeadBy.set(name, new Set([observer]))
  }

  /**
   * Reports each death. Delays are measured from the moment that the node died. `observers` excludes peers that already
   * considered the node dead.
   */
  reports() {
    return this.#deaths.map(({ victim, atMs, suspectedMs, restartedMs, noticed, unaware }) => {
      const after = (ms: number | undefined) => (ms === undefined ? undefined : ms - atMs)
      const entries = [...noticed]
      const [first, last] = [entries[0], entries.at(-1)]
      return {
        node: victim.name,
        atMs,
        backAfterMs: after(restartedMs),
        suspectedAfterMs: after(suspectedMs),
        firstAfterMs: after(first?.[1]),
        firstObserver: first?.[0].name,
        lastAfterMs: after(last?.[1]),
        lastObserver: last?.[0].name,
        noticedBy: noticed.size,
        observers: noticed.size + unaware.size,
      }
    })
  }
}

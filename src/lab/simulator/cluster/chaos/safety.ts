import type { MeshEvent } from '../../../../mesh/engine/port.ts'
import type { Violation } from '../../world/trace.ts'
import { unsettledMembers } from '../checks.ts'
import type { SimNode } from '../sim-node.ts'
import type { ChaosPlan } from './chaos-plan.ts'
import { LIMITED_BROADCAST, type Programs, parseStamp } from './programs.ts'

/** Invariants that must hold at every moment, whatever the faults. */
export class Safety {
  readonly violations: Violation[] = []
  readonly #programs: Programs
  readonly #corrupts: boolean
  readonly #maxWaiting: number
  /** The highest stamp that a process has seen, by owner and key. */
  readonly #stamps = new Map<SimNode, Map<string, string>>()
  /** Names that two processes may have had, or one that started with an old generation. */
  readonly contested = new Set<string>()

  constructor(programs: Programs, { frames, config }: Pick<ChaosPlan, 'frames' | 'config'>) {
    this.#programs = programs
    this.#corrupts = frames.corruptShare > 0
    this.#maxWaiting = config.maxWaitingWrites
  }

  /** To be called after a node's program has acted, when its queues are longest. */
  recordWrite(node: SimNode): void {
    const { waitingWrites } = node.engine.status()
    if (waitingWrites > this.#maxWaiting)
      this.#violated('no queue outgrows its bound', `${waitingWrites} changes wait at ${node.name}`)
  }

  see(node: SimNode, event: MeshEvent, nowMs: number): void {
    const isLimited = event.kind === 'broadcast' && event.name === LIMITED_BROADCAST
    if (!isLimited) this.#programs.broadcasts.see(node, event, nowMs)
    switch (event.kind) {
      case 'entry':
        if (event.entry.kind !== 'value' || event.owner === node.name) return
        return this.#value(node, `${event.owner} ${event.entry.key}`, parseStamp(event.entry.bytes))
      case 'displaced':
        if (this.contested.has(node.name)) return
        return this.#violated('no member is displaced', `${node.name} by generation ${event.generation}`)
      case 'fault':
        if (!this.#corrupts) this.#violated('sound frames are understood', `${node.name}: ${event.reason}`)
        return
      case 'join-refused':
        if (event.code === 'generation_behind' && event.knownGeneration < node.generation)
          return this.#violated('no refusal of an earlier start is believed', node.name)
        if (this.contested.has(node.name)) return
        return this.#violated('no member is refused', `${node.name}: ${event.code}`)
    }
  }

  #value(node: SimNode, where: string, stamp: string): void {
    const stamps = this.#stamps.get(node) ?? new Map<string, string>()
    this.#stamps.set(node, stamps)
    const before = stamps.get(where)
    if (before !== undefined && stamp <= before)
      this.#violated('values never go back', `${where} at ${node.name}: ${stamp} after ${before}`)
    stamps.set(where, stamp)
  }

  #violated(rule: string, detail: string): void {
    this.violations.push({ rule, detail })
  }
}

/** What is still wrong after healing: nodes must agree, and hold exactly the keys of their owners. */
export function unsettled(live: readonly SimNode[], programs: Programs): Violation[] {
  return [...unsettledMembers(live), ...live.flatMap((node) => keyViolations(node, live, programs))]
}

function keyViolations({ name, engine }: SimNode, live: readonly SimNode[], programs: Programs): Violation[] {
  const rule = "everyone has the owners' keys"
  return live.flatMap((owner) => {
    const stored = new Map([...engine.entries(owner.name)].map(({ key, bytes }) => [key, parseStamp(bytes)]))
    const truth = programs.getKeys(owner)
    const missing = [...truth].filter(([key, stamp]) => stored.get(key) !== stamp).map(([key]) => key)
    const extra = [...stored.keys()].filter((key) => !truth.has(key))
    if (missing.length + extra.length === 0) return []
    return [
      { rule, detail: `${name} of ${owner.name}: lacks ${missing.join()}, has ${extra.join()} too many` },
    ]
  })
}

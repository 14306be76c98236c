import { seededStream } from '#src/base/rng.ts'
import { clockMs, drawClock, SimNode } from '#src/lab/simulator/cluster/sim-node.ts'
import { Scheduler } from '#src/lab/simulator/world/scheduler.ts'
import { presetConfig } from '#src/mesh/engine/config.ts'
import { Engine } from '#src/mesh/engine/engine.ts'

const ROUND_TRIPS_MS: Readonly<Record<string, number>> = { 'eu us': 80, 'asia us': 150, 'asia eu': 220 }

export const siteOf = (name: string) => name.replace(/\d+$/, '')

/** A mesh across three sites that uses the backend's timing. Nodes are named after their site, as in `eu1`. */
export class SiteMesh {
  readonly scheduler = new Scheduler()
  readonly nodes = new Map<string, SimNode>()
  readonly deaths: { readonly by: string; readonly of: string }[] = []
  readonly #cutLinks = new Map<string, (() => void)[]>()
  readonly #random

  constructor(names: readonly string[], seed: number) {
    this.#random = seededStream(seed, 'links')
    for (const name of names) {
      const clock = drawClock(seed, name, 0)
      const self = { name, address: name, generation: 1 }
      const engine = new Engine(presetConfig('lan'), self, seededStream(seed, name), clockMs(clock, 0))
      const node = new SimNode(name, name, 1, engine, {
        scheduler: this.scheduler,
        clock,
        send: (_, to, bytes) => this.#send(name, to, bytes),
        onEvent: (_, event) => {
          if (event.kind === 'member' && event.change === 'died')
            this.deaths.push({ by: name, of: event.member.name })
        },
      })
      this.nodes.set(name, node)
    }
    for (const node of this.nodes.values().drop(1))
      node.command({ kind: 'join', addresses: names.slice(0, 1) })
    this.play(20_000)
  }

  play(ms: number): void {
    this.scheduler.playUntil(this.scheduler.nowMs + ms)
  }

  /**
   * Simulates a partition as TCP experiences it: frames are delayed, not lost. Each link recovers up to
   * `resumeWithinMs` after the partition ends and then delivers all of its queued frames.
   */
  cutOff(site: string, durationMs: number, resumeWithinMs: number): void {
    for (const from of this.nodes.keys())
      for (const to of this.nodes.keys()) {
        if ((siteOf(from) === site) === (siteOf(to) === site)) continue
        const queue: (() => void)[] = []
        this.#cutLinks.set(`${from} ${to}`, queue)
        this.scheduler.after(durationMs + this.#random.next() * resumeWithinMs, () => {
          this.#cutLinks.delete(`${from} ${to}`)
          for (const send of queue) send()
        })
      }
  }

  #send(from: string, to: string, bytes: Uint8Array): void {
    const roundTripMs = ROUND_TRIPS_MS[[siteOf(from), siteOf(to)].sort().join(' ')] ?? 1
    const send = () =>
      this.scheduler.after(roundTripMs / 2, () => {
        const target = this.nodes.get(to)
        if (target?.isAlive) target.receive(from, bytes)
      })
    const queue = this.#cutLinks.get(`${from} ${to}`)
    if (queue) queue.push(send)
    else send()
  }
}

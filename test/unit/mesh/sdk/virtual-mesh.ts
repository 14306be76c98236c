import { seededStream } from '#src/base/rng.ts'
import { EPOCH_MS, Scheduler } from '#src/lab/simulator/world/scheduler.ts'
import { createNode, MemoryHub, type NodeEvent, type NodeOptions } from '#src/mesh/sdk/index.ts'

/** Creates nodes that run on virtual time. Each frame takes one millisecond. */
export function virtualMesh(options: Partial<NodeOptions> = {}) {
  const scheduler = new Scheduler()
  const hub = new MemoryHub((run) => void scheduler.after(1, run))
  const timers = {
    monotonicNowMs: () => scheduler.nowMs,
    arm: (ms: number, fire: () => void) => scheduler.after(ms, fire),
  }
  const play = (ms: number) => scheduler.runUntil(scheduler.nowMs + ms)

  /** Plays until the promise resolves, and returns the virtual time that it took. */
  async function measure(promise: Promise<unknown>): Promise<number> {
    const startedAtMs = scheduler.nowMs
    const elapsed = promise.then(() => scheduler.nowMs - startedAtMs)
    await play(20_000)
    return elapsed
  }

  async function add(name: string) {
    const events: NodeEvent[] = []
    /** While `isCut` is true, this node's outgoing frames are dropped. */
    const link = { isCut: false }
    const transport = hub.transport(`${name}:1`)
    const send = transport.send.bind(transport)
    transport.send = (to, frame, priority) => void (link.isCut || send(to, frame, priority))
    const node = await createNode(
      { ...options, name, onEvent: (event) => void events.push(event) },
      { transport, timers, wallMs: () => EPOCH_MS + scheduler.nowMs, random: seededStream(7, name) },
    )
    const eventsOf = (kind: NodeEvent['kind']) => events.filter((event) => event.kind === kind)
    return { node, link, eventsOf }
  }

  async function addPair() {
    const [a, b] = [await add('a'), await add('b')]
    await measure(b.node.join([a.node.address]))
    return [a, b] as const
  }

  return { add, addPair, play, measure }
}

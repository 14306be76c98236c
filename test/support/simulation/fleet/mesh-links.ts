import type { MeshEvents } from '#src/backend/regions/discovery/mesh-port.ts'
import type { RandomStream } from '#src/base/rng.ts'
import type { Runtime } from '#src/base/runtime-port.ts'
import type { NodeEnvironment } from '#src/mesh/sdk/create-node.ts'
import { parseAddress } from '#src/mesh/transport/addresses.ts'
import { Traffic, type Transport, type TransportHandler } from '#src/mesh/transport/transport.ts'
import type { Links } from '#src/lab/simulator/world/links.ts'
import type { Scheduler } from '#src/lab/simulator/world/scheduler.ts'
import type { SimProcess } from '../world/sim-process.ts'

interface Listening {
  readonly simProcess: SimProcess
  readonly handler: TransportHandler
}

/** Carries mesh frames between servers, over the same simulated links as their HTTP requests. */
export class MeshLinks {
  /** Called with each frame that reaches a server. */
  onFrame: ((from: string, to: string, frame: Uint8Array) => void) | undefined
  /** The hosts that receive no frames, and those whose frames are lost. Their HTTP traffic is unaffected. */
  readonly blockedInbound = new Set<string>()
  readonly blockedOutbound = new Set<string>()
  /** The fraction of frames that are sent twice. */
  duplicateShare = 0
  readonly #listening = new Map<string, Listening>()
  readonly #scheduler: Scheduler
  readonly #links: Links
  readonly #random: RandomStream

  constructor(scheduler: Scheduler, links: Links, random: RandomStream) {
    this.#scheduler = scheduler
    this.#links = links
    this.#random = random
  }

  /** Returns the simulated transport, clock and randomness for a server's mesh node. */
  overrides(address: string, simProcess: SimProcess, runtime: Runtime): NodeEnvironment {
    return {
      transport: this.#transport(address, simProcess),
      timers: { monotonicNowMs: () => runtime.monotonicNowMs(), arm: simProcess.arm },
      wallMs: () => runtime.wallNowMs(),
      random: runtime.random('mesh'),
    }
  }

  /**
   * While the links hold up frames, some direct messages also arrive a second time, late. Repeating the frame would
   * test nothing, because the mesh discards duplicate requests. Chat relies on that, so it is not repeated here.
   */
  withRepeats(events: MeshEvents, simProcess: SimProcess): MeshEvents {
    return {
      ...events,
      onMessage: (...message) => {
        const { heldUpShare, heldUpMs } = this.#links.quality
        const [topic] = message
        events.onMessage(...message)
        if (topic !== 'chat' && heldUpShare > 0 && this.#random.next() < heldUpShare)
          simProcess.arm(this.#random.next() * heldUpMs, () => events.onMessage(...message))
      },
    }
  }

  #transport(address: string, simProcess: SimProcess): Transport {
    let handler: TransportHandler | undefined
    return {
      address,
      counts: new Traffic().snapshot({ links: 0, queuedFrames: 0 }),
      listen: async (frameHandler) => {
        handler = frameHandler
        this.#listening.set(address, { simProcess, handler })
      },
      send: (to, frame) => {
        const transmit = () => this.#transmit(address, to, frame, simProcess, () => handler)
        transmit()
        if (this.duplicateShare > 0 && this.#random.next() < this.duplicateShare) transmit()
      },
      drop: () => {},
      close: async () => {
        handler = undefined
        if (this.#listening.get(address)?.simProcess === simProcess) this.#listening.delete(address)
      },
    }
  }

  #transmit(
    from: string,
    to: string,
    frame: Uint8Array,
    sender: SimProcess,
    handler: () => TransportHandler | undefined,
  ): void {
    this.#travel(from, to, () => {
      const target = this.#listening.get(to)
      if (target?.simProcess.isAlive)
        return target.simProcess.deliver(() => {
          this.onFrame?.(from, to, frame)
          target.handler.onFrame(from, frame)
        })
      this.#travel(to, from, () => sender.deliver(() => handler()?.onUnreachable(to, 'ECONNREFUSED')))
    })
  }

  /** A lost frame models a connection that breaks while the frame is in flight. */
  #travel(from: string, to: string, arrive: () => void): void {
    const [sender, receiver] = [parseAddress(from).host, parseAddress(to).host]
    if (this.blockedOutbound.has(sender) || this.blockedInbound.has(receiver)) return

    const ms = this.#links.travelMs(sender, receiver, this.#random)
    if (ms !== undefined) this.#scheduler.after(ms, arrive)
  }
}

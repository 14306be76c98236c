import type { RandomStream } from '../../../base/rng.ts'
import type { Runtime } from '../../../base/runtime-port.ts'
import type { Surroundings } from '../../../mesh/sdk/create-node.ts'
import { parseAddress } from '../../../mesh/transport/addresses.ts'
import { Traffic, type Transport, type TransportHandler } from '../../../mesh/transport/transport.ts'
import type { Links } from '../world/links.ts'
import type { Scheduler } from '../world/scheduler.ts'
import type { SimProcess } from '../world/sim-process.ts'

interface Listening {
  readonly life: SimProcess
  readonly handler: TransportHandler
}

/** Carries the frames of the mesh between servers, over the same links as their requests. */
export class MeshLinks {
  readonly #listening = new Map<string, Listening>()
  readonly #scheduler: Scheduler
  readonly #links: Links
  readonly #random: RandomStream

  constructor(scheduler: Scheduler, links: Links, random: RandomStream) {
    this.#scheduler = scheduler
    this.#links = links
    this.#random = random
  }

  /** What a server's node in the mesh runs on. */
  around(address: string, life: SimProcess, runtime: Runtime): Surroundings {
    return {
      transport: this.#transport(address, life),
      timers: { monotonicNowMs: () => runtime.monotonicNowMs(), arm: life.arm },
      wallMs: () => runtime.wallNowMs(),
      random: runtime.random('mesh'),
    }
  }

  #transport(address: string, life: SimProcess): Transport {
    let handler: TransportHandler | undefined
    return {
      address,
      counts: new Traffic().snapshot({ links: 0, queuedFrames: 0 }),
      listen: async (given) => {
        handler = given
        this.#listening.set(address, { life, handler })
      },
      send: (to, frame) => this.#carry(address, to, frame, life, () => handler),
      drop: () => {},
      close: async () => {
        handler = undefined
        if (this.#listening.get(address)?.life === life) this.#listening.delete(address)
      },
    }
  }

  #carry(
    from: string,
    to: string,
    frame: Uint8Array,
    sender: SimProcess,
    handler: () => TransportHandler | undefined,
  ): void {
    this.#travel(from, to, () => {
      const target = this.#listening.get(to)
      if (target?.life.isAlive) return target.life.deliver(() => target.handler.onFrame(from, frame))
      this.#travel(to, from, () => sender.deliver(() => handler()?.onUnreachable(to, 'ECONNREFUSED')))
    })
  }

  /** A lost frame stands for a connection that breaks with it. */
  #travel(from: string, to: string, arrive: () => void): void {
    const ms = this.#links.travelMs(parseAddress(from).host, parseAddress(to).host, this.#random)
    if (ms !== undefined) this.#scheduler.after(ms, arrive)
  }
}

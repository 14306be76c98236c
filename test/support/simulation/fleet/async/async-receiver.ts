import type { WebhookClient } from '#src/backend/matches/ports.ts'
import type { RandomStream } from '#src/base/rng.ts'
import { within } from '#src/base/runtime-port.ts'
import type { SimProcess } from '../../world/sim-process.ts'
import { pick } from '../fleet-plan.ts'
import type { FleetWorld } from '../fleet-world.ts'
import { RECEIVER_FAULTS } from '../matches/sim-receiver.ts'
import type { AsyncHistory, WebhookBody } from './async-history.ts'
import { HOUR_MS } from './async-rules.ts'

/** Servers give up on an event after a day, so the receiver accepts the older ones. */
const MAX_FAILING_AGE_MS = 20 * HOUR_MS

/** Simulates the studio's receiver of `match.turn` and `match.ended`. */
export class AsyncReceiver {
  failureShare = 0
  readonly #world: FleetWorld
  readonly #history: AsyncHistory
  readonly #random: RandomStream

  constructor(world: FleetWorld, history: AsyncHistory) {
    this.#world = world
    this.#history = history
    this.#random = world.random('webhook receiver')
  }

  client(simProcess: SimProcess): WebhookClient {
    const { crashes } = this.#world
    const send = (id: string, body: WebhookBody) =>
      new Promise<void>((resolve, reject) => {
        if (!simProcess.isAlive || crashes.pass(simProcess, 'before', 'call webhook')) return
        const fault = this.#drawFault(body)
        this.#history.recordWebhook(id, body, fault !== 'fails' && fault !== 'hangs')

        if (crashes.pass(simProcess, 'after', 'call webhook') || fault === 'hangs') return
        if (fault) reject(new Error(fault))
        else resolve()
      })
    return { send: (_url, id, body, deadline) => within(deadline, 'the webhook', send(id, JSON.parse(body))) }
  }

  #drawFault({ timestamp }: WebhookBody) {
    const ageMs = this.#history.nowMs - Date.parse(timestamp)
    if (ageMs > MAX_FAILING_AGE_MS || this.#random.next() >= this.failureShare) return undefined

    const fault = pick(this.#random, RECEIVER_FAULTS)
    this.#world.fault(`webhook receiver ${fault}`)
    return fault
  }
}

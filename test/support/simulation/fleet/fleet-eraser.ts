import { between, type RandomStream } from '#src/base/rng.ts'
import { FleetClient } from './fleet-client.ts'
import { pick } from './fleet-plan.ts'
import type { FleetServer } from './fleet-server.ts'
import type { FleetWorld } from './fleet-world.ts'

const MAX_ATTEMPTS = 8
const GIVE_UP_PROBABILITY = 0.2
const MAX_RETRY_DELAY_MS = 1_000
const MAX_SCORE_DELETION_INTERVAL_MS = 4_000
/**
 * The delay between the end of fault injection and the final erasure. All clients have stopped by the end of this
 * delay, so the final erasure must leave no rows behind.
 */
const FINAL_ERASURE_DELAY_MS = 12_000

/**
 * Simulates an operator who erases random users and deletes their scores while those users are playing. The operator
 * retries most failed erasures.
 */
export class FleetEraser {
  readonly #world: FleetWorld
  readonly #servers: readonly FleetServer[]
  readonly #userIds: readonly string[]
  readonly #client: FleetClient
  readonly #random: RandomStream
  #isFinished = false

  constructor(world: FleetWorld, servers: readonly FleetServer[], userIds: readonly string[]) {
    this.#world = world
    this.#servers = servers
    this.#userIds = userIds
    this.#client = new FleetClient(world, 'eraser', 'eraser', servers, 'operator')
    this.#random = world.random('eraser')
  }

  begin(): void {
    this.#scheduleErasure()
    this.#scheduleScoreDeletion()
  }

  #scheduleScoreDeletion(): void {
    const { scheduler, live } = this.#world
    scheduler.after(between(this.#random, 0, MAX_SCORE_DELETION_INTERVAL_MS), () => {
      if (this.#isFinished) return
      const userId = live.scores.at(-1)?.userId
      if (userId) void this.#client.deleteScore(userId, pick(this.#random, this.#servers))
      this.#scheduleScoreDeletion()
    })
  }

  #scheduleErasure(): void {
    const { scheduler, plan } = this.#world
    if (plan.erasureIntervalMs === 0) return
    scheduler.after(between(this.#random, 0, 2 * plan.erasureIntervalMs), () => {
      if (this.#isFinished) return
      this.#eraseRandomUser()
      this.#scheduleErasure()
    })
  }

  finish(): void {
    const { scheduler, plan } = this.#world
    this.#isFinished = true
    if (plan.erasureIntervalMs > 0) scheduler.after(FINAL_ERASURE_DELAY_MS, () => this.#eraseRandomUser())
  }

  #eraseRandomUser(): void {
    void this.#erase(pick(this.#random, this.#userIds), 1)
  }

  async #erase(userId: string, attempt: number): Promise<void> {
    const { output } = await this.#client.request(
      { kind: 'erase', userId },
      pick(this.#random, this.#servers),
    )
    if (output.kind === 'done' || attempt === MAX_ATTEMPTS || this.#random.next() < GIVE_UP_PROBABILITY)
      return
    const delayMs = between(this.#random, 0, MAX_RETRY_DELAY_MS)
    this.#world.scheduler.after(delayMs, () => void this.#erase(userId, attempt + 1))
  }
}

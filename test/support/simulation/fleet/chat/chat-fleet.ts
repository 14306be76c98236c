import { testQueues } from '#support/memory-matches.ts'
import type { FleetPlan } from '../fleet-plan.ts'
import { createServers, type FleetServer, NO_STUDIO, type Sabotage } from '../fleet-server.ts'
import { type FleetResult, type FleetWorld, matchResult } from '../fleet-world.ts'
import { WorldFaults } from '../world-faults.ts'
import { ChatHistory, type MatchView } from './chat-history.ts'
import { ChatPlayer, QUEUE } from './chat-player.ts'

export const USER_IDS = Array.from({ length: 8 }, (_, index) => `user-${index}`)

/** Allows time for the servers to restart and find each other, and for delayed writes to arrive. */
const SETTLE_MS = 20_000
const HEALTHY_MS = 20_000
const DUPLICATE_FRAME_SHARE = 0.1

/** The other faults are those of the seed. */
export const CHAT_PLAN: Partial<FleetPlan> = {
  testsChat: true,
  sessionSettings: { policy: 'resume', ttlMs: 0 },
  retentionMs: 0,
}

/** Lets players chat under faults, and then in a healthy cluster, which must deliver every message. */
export class ChatFleet {
  readonly #world: FleetWorld
  readonly #history: ChatHistory
  readonly #servers: readonly FleetServer[]

  constructor(world: FleetWorld, sabotage: Sabotage) {
    const queues = testQueues({ name: QUEUE, teams: 3, minPlayers: 2, allowsLobbies: true, hasChat: true })
    this.#world = world
    this.#history = new ChatHistory(world)
    this.#servers = createServers(world, sabotage, { ...NO_STUDIO, queues })
  }

  async run(faultWindowMs: number): Promise<FleetResult> {
    const [world, history] = [this.#world, this.#history]
    const runFor = (durationMs: number) => world.runFor(durationMs, () => history.violations.length > 0)
    const origins = this.#servers.map(({ origin }) => origin)
    const matches = new Map<string, MatchView>()
    const players = USER_IDS.map((userId) => new ChatPlayer(world, history, userId, origins, matches))
    for (const member of [...this.#servers, ...players]) member.start()

    const faults = new WorldFaults(world, this.#servers, players)
    faults.begin()
    world.mesh.duplicateShare = DUPLICATE_FRAME_SHARE
    await runFor(faultWindowMs)

    faults.heal()
    history.healthyFromMs = world.scheduler.nowMs + SETTLE_MS
    await runFor(SETTLE_MS + HEALTHY_MS)
    return matchResult(history.messagesSent, history.violations, history.situations.counts())
  }
}

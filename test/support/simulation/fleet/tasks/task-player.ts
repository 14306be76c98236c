import type { FleetWorld } from '../fleet-world.ts'
import { PlayerClient } from '../player-client.ts'

interface TaskMatch {
  readonly match_id: string
  readonly status: string
  readonly state_version: number
}

/** Moves every few seconds, whether or not a task is pending. */
export class TaskPlayer {
  /** The player then keeps an open socket, but neither moves nor reconnects. */
  hasStopped = false
  readonly #client: PlayerClient<TaskMatch>

  constructor(world: FleetWorld, name: string, origins: readonly string[]) {
    this.#client = new PlayerClient(world, name, origins)
  }

  get name(): string {
    return this.#client.userId
  }

  get server(): string | undefined {
    const { socket } = this.#client
    return socket && new URL(socket.origin).hostname
  }

  async play(queue: string): Promise<void> {
    const client = this.#client
    void this.#stayConnected(await client.joinQueue(queue))

    let match: TaskMatch | undefined
    for (let move = 1; !this.hasStopped; move++) {
      if (match?.status !== 'running')
        match = JSON.parse(await client.send('GET', `/game/players/${this.name}/ticket`)).match
      if (match?.status === 'running') {
        const fields = { move, state_version: match.state_version, update_id: String(move) }
        match = JSON.parse(await client.move(match.match_id, fields))
      }
      await client.pause(200, 5_000)
    }
  }

  disconnect(): void {
    this.#client.socket?.close()
  }

  async #stayConnected(sessionId: string): Promise<void> {
    while (!this.hasStopped) {
      await this.#client.listen(sessionId, () => {})
      await this.#client.backOff()
    }
  }
}

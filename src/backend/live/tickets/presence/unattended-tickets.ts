import { between } from '../../../../base/rng.ts'
import type { Runtime } from '../../../../base/runtime-port.ts'
import type { BackgroundTasks } from '../../../matches/background-tasks.ts'
import type { Match } from '../../../matches/match.ts'
import type { TicketService } from '../../../matchmaking/ticket-service.ts'
import { isPlaying, type TicketState } from '../../../matchmaking/ticket.ts'

const MIN_POLL_MS = 5_000
const MAX_POLL_MS = 15_000
const MAX_POLLS_PER_TICK = 25
const MAX_TICKETS = 20_000

export interface UnattendedTicketsDeps {
  readonly runId: string
  readonly tickets: Pick<TicketService, 'read'>
  readonly tasks: Pick<BackgroundTasks, 'run' | 'withTimeout'>
  readonly runtime: Runtime
}

/**
 * Polls the waiting tickets that name this server, although their players have disconnected. Such a ticket can still be
 * matched, and no other server would then mark its player as away.
 */
export class UnattendedTickets {
  readonly #deps: UnattendedTicketsDeps
  readonly #onMatched: (match: Match) => void
  readonly #nextPollsAtMs = new Map<string, number>()

  constructor(deps: UnattendedTicketsDeps, onMatched: (match: Match) => void) {
    this.#deps = deps
    this.#onMatched = onMatched
  }

  add(state: TicketState): void {
    if (this.#isWaitingHere(state) && this.#nextPollsAtMs.size < MAX_TICKETS)
      this.#schedule(state.ticket.userId)
  }

  tick(): void {
    const { tasks, runtime } = this.#deps
    const nowMs = runtime.monotonicNowMs()
    const due = this.#nextPollsAtMs.entries().filter(([, atMs]) => atMs <= nowMs)

    for (const [userId] of due.take(MAX_POLLS_PER_TICK)) {
      this.#schedule(userId)
      void tasks.run(() => this.#poll(userId))
    }
  }

  async #poll(userId: string): Promise<void> {
    const { tickets, tasks } = this.#deps
    const state = await tasks.withTimeout('low', (deadline) => tickets.read(userId, 'local', deadline))
    if (state && this.#isWaitingHere(state)) return

    this.#nextPollsAtMs.delete(userId)
    if (state && isPlaying(state)) this.#onMatched(state.match)
  }

  /** Also moves the ticket behind the others, so that all of them get their turn. */
  #schedule(userId: string): void {
    const { runtime } = this.#deps
    const delayMs = between(runtime.random('presence'), MIN_POLL_MS, MAX_POLL_MS)
    this.#nextPollsAtMs.delete(userId)
    this.#nextPollsAtMs.set(userId, runtime.monotonicNowMs() + delayMs)
  }

  /** A ticket whose claim is stuck keeps waiting after it has expired. */
  #isWaitingHere({ status, ticket }: TicketState): boolean {
    const { runId, runtime } = this.#deps
    return (
      status === 'waiting' &&
      ticket.server === runId &&
      runtime.wallNowMs() < ticket.expiresAtMs + MAX_POLL_MS
    )
  }
}

import type { Runtime } from '../../../base/runtime-port.ts'
import type { BackgroundWork } from '../background-work.ts'
import type { MatchConfigs } from '../match-config.ts'
import type { LocalMatches } from '../local-matches.ts'
import { isActive } from '../match.ts'
import type { MatchStore } from '../ports.ts'
import type { ReminderHandler } from '../reminders/reminder-sweep.ts'
import { addReminder, type DueReminder } from '../reminders/reminders.ts'
import { nextRetryMs, resultReminder } from './result-schedule.ts'
import { isUndelivered, type ResultSender } from './result-sender.ts'

const LAG_MS = 15_000
const PAGE_SIZE = 100

export interface ResultRemindersDeps {
  readonly queues: MatchConfigs
  readonly store: MatchStore
  readonly localMatches: LocalMatches
  readonly sender: Pick<ResultSender, 'send'>
  readonly background: BackgroundWork
  readonly runtime: Runtime
}

/** Renews a live match's reminder until its result has been delivered. */
export class ResultReminders implements ReminderHandler {
  readonly topics: readonly string[]
  readonly lagMs = LAG_MS
  readonly pageSize = PAGE_SIZE
  readonly #deps: ResultRemindersDeps

  constructor(deps: ResultRemindersDeps) {
    this.#deps = deps
    this.topics = [...deps.queues.values()]
      .filter(({ webhook, isAsync }) => webhook !== undefined && !isAsync)
      .map(({ name }) => name)
  }

  /** Reading the match ends it if it has expired. */
  async check({ matchId }: DueReminder): Promise<void> {
    const { store, localMatches, sender, background } = this.#deps
    const match = await background.withTimeout('normal', (deadline) =>
      localMatches.catchUpAndRead(matchId, 'serial', deadline),
    )
    if (!match) return

    const remindAt = (dueAtMs: number) =>
      background.withTimeout('normal', (deadline) =>
        addReminder(store, resultReminder(match, dueAtMs), deadline),
      )
    if (isActive(match)) {
      await remindAt(Math.max(match.expiresAtMs, this.#nowMs()))
    } else if (isUndelivered(match)) {
      const needsRetry = await sender.send(match)
      if (needsRetry) await remindAt(nextRetryMs(matchId, match.endedAtMs, this.#nowMs()))
    }
  }

  /** A clock jump must not postpone a retry. */
  #nowMs(): number {
    return this.#deps.runtime.wallNowMs() - this.#deps.runtime.clockUncertaintyMs()
  }
}

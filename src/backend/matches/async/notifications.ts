import { errorMessage } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger-port.ts'
import { type Deadline, type Runtime, withDeadline } from '../../../base/runtime-port.ts'
import { SerializedJson, stringifyJson } from '../../../base/serialized-json.ts'
import type { BackgroundWork } from '../background-work.ts'
import type { LocalMatches } from '../local-matches.ts'
import type { MatchConfigs } from '../match-config.ts'
import { isRunningWithRules, type Match, type OpenTurn, type RulesMatch } from '../match.ts'
import type { MatchMetrics, WebhookClient } from '../ports.ts'
import type { ReminderHandler } from '../reminders/reminder-sweep.ts'
import type { DueReminder } from '../reminders/reminders.ts'
import { currentTurn } from '../roster.ts'
import type { MatchClock } from '../rules/match-clock.ts'
import { DELIVERY_TIMEOUT_MS, failureOutcome } from '../webhooks/result-schedule.ts'
import { isUndelivered, type ResultSender } from '../webhooks/result-sender.ts'
import { type AsyncReminders, isTurnOpen, notificationTopic, SWEEP_LAG_MS } from './async-reminders.ts'
import { fence, fenceMissing } from './deadlines.ts'
import { staleDowntime } from './downtime.ts'

const PAGE_SIZE = 100
/** Almost every move stores a reminder, so a handled one stays only as long as a sweep may return to it after a clock jump. */
const HANDLED_TTL_MS = 3_600_000

export interface NotificationsDeps {
  readonly queues: MatchConfigs
  readonly localMatches: LocalMatches
  readonly reminders: AsyncReminders
  readonly results: Pick<ResultSender, 'send'>
  readonly webhooks: WebhookClient
  readonly clock: MatchClock
  readonly background: BackgroundWork
  readonly metrics?: MatchMetrics | undefined
  readonly runtime: Runtime
  readonly log: Logger
}

/** Sends `match.turn` for the turns that are still open, and retries `match.ended`. A delivery does not change the match. */
export class Notifications implements ReminderHandler {
  readonly topics: readonly string[]
  readonly lagMs = SWEEP_LAG_MS
  readonly pageSize = PAGE_SIZE
  readonly handledTtlMs = HANDLED_TTL_MS
  readonly #deps: NotificationsDeps

  constructor(deps: NotificationsDeps) {
    this.#deps = deps
    this.topics = [...deps.queues.values()]
      .filter(({ isAsync, webhook }) => isAsync && webhook !== undefined)
      .map(({ name }) => notificationTopic(name))
  }

  async check(reminder: DueReminder): Promise<void> {
    const { results, clock, background } = this.#deps
    const match = await background.withTimeout('low', (deadline) => this.#read(reminder, deadline))
    if (!match) return

    if (isUndelivered(match)) {
      if (await results.send(match)) await this.#retry(match, 0, match.endedAtMs)
    } else if (isRunningWithRules(match) && match.openTurn && isTurnOpen(match, reminder.version)) {
      // The notification includes the deadline, which the downtime postpones.
      if (!clock.ensureCurrent(match)) throw staleDowntime()

      const turn = match.openTurn
      if (await this.#sendTurn(match, turn)) await this.#retry(match, turn.version, turn.atMs)
    }
  }

  async #read({ matchId, version }: DueReminder, deadline: Deadline): Promise<Match | undefined> {
    const { localMatches } = this.#deps
    const match = await localMatches.catchUpAndRead(matchId, 'serial', deadline)
    if (!match) return void (await fenceMissing(localMatches, matchId, deadline))
    if (match.version >= version) return match
    return localMatches.change(matchId, { decide: (row) => fence(row, version) }, deadline)
  }

  /** Makes one attempt. Resolves to true if the delivery must be retried. */
  async #sendTurn(match: RulesMatch, turn: OpenTurn): Promise<boolean> {
    const { queues, webhooks, clock, metrics, runtime, log } = this.#deps
    const { matchId, queue } = match
    const url = queues.get(queue)?.webhook
    if (url === undefined) return false

    // The ID includes the time, because a match that is restored from a backup reuses its versions.
    const id = `${matchId}_turn_${turn.version}_${Math.floor(turn.atMs)}`
    const body = matchTurnJson(match, turn, clock.deadlineAtMs(match))
    try {
      await withDeadline(runtime, DELIVERY_TIMEOUT_MS, (deadline) => webhooks.send(url, id, body, deadline))
      metrics?.turnSent(queue, 'delivered')
      return false
    } catch (error) {
      const outcome = failureOutcome(runtime.wallNowMs() - runtime.clockUncertaintyMs() - turn.atMs)
      const fields = { match_id: matchId, queue, error: errorMessage(error) }
      metrics?.turnSent(queue, outcome)

      if (outcome === 'dropped') log.error('gave up on delivering a turn notification after 24 hours', fields)
      else log.warn('failed to deliver a turn notification; it will be retried', fields)
      return outcome !== 'dropped'
    }
  }

  #retry(match: Match, version: number, eventAtMs: number): Promise<void> {
    const { reminders, background } = this.#deps
    return background.withTimeout('low', (deadline) =>
      reminders.retryNotification(match, version, eventAtMs, deadline),
    )
  }
}

function matchTurnJson(match: RulesMatch, turn: OpenTurn, deadlineAtMs: number | undefined): string {
  return stringifyJson({
    type: 'match.turn',
    timestamp: new Date(turn.atMs).toISOString(),
    data: {
      match_id: match.matchId,
      queue: match.queue,
      user_ids: currentTurn(match),
      deadline_at: deadlineAtMs === undefined ? null : new Date(deadlineAtMs).toISOString(),
      summary: new SerializedJson(match.summaryJson ?? 'null'),
    },
  })
}

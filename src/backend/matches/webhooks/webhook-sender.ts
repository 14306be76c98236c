import { createHash } from 'node:crypto'
import { errorMessage } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger-port.ts'
import { type Runtime, withDeadline } from '../../../base/runtime-port.ts'
import { SerializedJson, stringifyJson } from '../../../base/serialized-json.ts'
import type { BackgroundWork } from '../background-work.ts'
import type { MatchConfigs } from '../match-config.ts'
import type { LocalMatches } from '../local-matches.ts'
import {
  currentRegion,
  type EndedMatch,
  isPrivate,
  type Match,
  type OpenTurn,
  type RulesMatch,
} from '../match.ts'
import type { DeliveryOutcome, MatchMetrics, WebhookClient } from '../ports.ts'
import { currentTurn, departedUserIds, groupByTeam, participants } from '../roster.ts'
import type { MatchClock } from '../rules/match-clock.ts'
import { isUndelivered } from '../schedule.ts'
import { DELIVERY_TIMEOUT_MS, failureOutcome } from './retries.ts'

/** While a queue has this many deliveries in flight, a match that ends waits for its reminder. */
const MAX_IN_FLIGHT = 100
const ID_HASH_LENGTH = 32

export interface WebhookSenderDeps {
  readonly queues: MatchConfigs
  readonly localMatches: LocalMatches
  readonly webhooks: WebhookClient
  readonly clock: MatchClock
  readonly background: BackgroundWork
  readonly metrics?: MatchMetrics | undefined
  readonly runtime: Runtime
  readonly log: Logger
}

interface Webhook {
  /** What the logs call it. */
  readonly subject: string
  readonly id: string
  readonly body: string
  readonly eventAtMs: number
  readonly remedy?: string
}

/** Sends `match.ended` and `match.turn`. Each call makes one attempt, and resolves to true if it must be retried. */
export class WebhookSender {
  readonly #deps: WebhookSenderDeps
  /** The results in flight, by queue and match ID. */
  readonly #inFlight: ReadonlyMap<string, Map<string, Promise<boolean>>>

  constructor(deps: WebhookSenderDeps) {
    this.#deps = deps
    this.#inFlight = new Map(deps.queues.keys().map((queue) => [queue, new Map()]))
  }

  /** Delivers the result of a match that this server has just ended. */
  matchChanged(match: Match): void {
    const { queues, background } = this.#deps
    if (queues.get(match.queue)?.webhook === undefined) return

    const hasRoom = (this.#inFlight.get(match.queue)?.size ?? Infinity) < MAX_IN_FLIGHT
    if (isUndelivered(match) && hasRoom && !background.stopped.aborted)
      void background.run(() => this.sendResult(match))
  }

  sendResult(match: EndedMatch): Promise<boolean> {
    const inFlight = this.#inFlight.get(match.queue)
    const attempt =
      inFlight?.get(match.matchId) ?? this.#sendResult(match).finally(() => inFlight?.delete(match.matchId))
    inFlight?.set(match.matchId, attempt)
    return attempt
  }

  /** Unlike a result's delivery, this one is not recorded in the match. */
  async sendTurn(match: RulesMatch, turn: OpenTurn): Promise<boolean> {
    const { clock, metrics } = this.#deps
    const outcome = await this.#deliver(match, {
      subject: 'a turn notification',
      // The ID includes the time, because a match that is restored from a backup reuses its versions.
      id: `${match.matchId}_turn_${turn.version}_${Math.floor(turn.atMs)}`,
      body: matchTurnJson(match, turn, clock.deadlineAtMs(match)),
      eventAtMs: turn.atMs,
    })
    metrics?.turnSent(match.queue, outcome)
    return outcome !== 'delivered' && outcome !== 'dropped'
  }

  async #sendResult(match: EndedMatch): Promise<boolean> {
    const { localMatches, background, metrics } = this.#deps
    const { matchId, queue } = match
    const outcome = await this.#deliver(match, {
      subject: 'a match result',
      id: webhookId(match),
      body: matchEndedJson(match),
      eventAtMs: match.endedAtMs,
      remedy: `read the result with: gamemesh matches show ${matchId}`,
    })
    metrics?.webhookSent(queue, outcome)
    if (outcome !== 'delivered') return outcome !== 'dropped'

    await background.withTimeout('normal', async (deadline) => {
      const written = await localMatches.open(matchId).write(match, asDelivered(match), deadline)
      // A rematch offer can change the row during the delivery.
      if (!written) await localMatches.change(matchId, { decide: asDelivered }, deadline)
    })
    return false
  }

  async #deliver({ matchId, queue }: Match, webhook: Webhook): Promise<DeliveryOutcome> {
    const { queues, webhooks, runtime, log } = this.#deps
    const { subject, id, body, eventAtMs, remedy } = webhook
    try {
      const url = queues.get(queue)?.webhook
      if (url === undefined) throw new Error("the queue has no webhook in this server's MATCH_QUEUES file")

      await withDeadline(runtime, DELIVERY_TIMEOUT_MS, (deadline) => webhooks.send(url, id, body, deadline))
      return 'delivered'
    } catch (error) {
      const outcome = failureOutcome(runtime.wallNowMs() - runtime.clockUncertaintyMs() - eventAtMs)
      const fields = { match_id: matchId, queue, error: errorMessage(error) }
      if (outcome === 'dropped')
        log.error(`gave up on delivering ${subject} after 24 hours`, { ...fields, remedy })
      else log.warn(`failed to deliver ${subject}; the webhook will be retried`, fields)
      return outcome
    }
  }
}

function asDelivered(match: Match): Match {
  return isUndelivered(match) ? { ...match, webhook: 'delivered' } : match
}

/**
 * The ID depends on the outcome, because a match that is restored from a backup can end again with another one. It does
 * not depend on the body, to which a newer version can add fields between two deliveries.
 */
function webhookId(match: EndedMatch): string {
  const { matchId, endedAtMs, endReason, resultJson } = match
  const teams = groupByTeam(match, participants(match)).map((team) => team.map(({ userId }) => userId))
  const outcome = JSON.stringify([endedAtMs, endReason, resultJson, teams, departedUserIds(match)])
  return `${matchId}_${createHash('sha256').update(outcome).digest('hex').slice(0, ID_HASH_LENGTH)}`
}

/** These fields never change after the end, so every delivery has the same body. */
function matchEndedJson(match: EndedMatch): string {
  const { startedAtMs = 0, endedAtMs, resultJson } = match
  const endedAt = new Date(endedAtMs).toISOString()
  return stringifyJson({
    type: 'match.ended',
    timestamp: endedAt,
    data: {
      match_id: match.matchId,
      queue: match.queue,
      pool: match.pool,
      private: isPrivate(match),
      region: currentRegion(match),
      settings: new SerializedJson(match.settingsJson ?? 'null'),
      started_at: new Date(startedAtMs).toISOString(),
      ended_at: endedAt,
      end_reason: match.endReason,
      result: new SerializedJson(resultJson),
      teams: groupByTeam(match, participants(match)).map((team) =>
        team.map(({ userId, skill, dataJson = 'null' }) => ({
          user_id: userId,
          skill,
          data: new SerializedJson(dataJson),
        })),
      ),
      left: departedUserIds(match),
    },
  })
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

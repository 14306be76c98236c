import { createHash } from 'node:crypto'
import { errorMessage } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger-port.ts'
import { type Runtime, withDeadline } from '../../../base/runtime-port.ts'
import { SerializedJson, stringifyJson } from '../../../base/serialized-json.ts'
import type { BackgroundWork } from '../background-work.ts'
import type { MatchConfigs } from '../match-config.ts'
import type { LocalMatches } from '../local-matches.ts'
import { currentRegion, type EndedMatch, isPrivate, type Match } from '../match.ts'
import type { MatchMetrics, WebhookClient } from '../ports.ts'
import { departedUserIds, groupByTeam, participants } from '../roster.ts'
import { DELIVERY_TIMEOUT_MS, failureOutcome } from './result-schedule.ts'

/** While a queue has this many deliveries in flight, a match that ends waits for its reminder. */
const MAX_IN_FLIGHT = 100
const ID_HASH_LENGTH = 32

export interface ResultSenderDeps {
  readonly queues: MatchConfigs
  readonly localMatches: LocalMatches
  readonly webhooks: WebhookClient
  readonly background: BackgroundWork
  readonly metrics?: MatchMetrics | undefined
  readonly runtime: Runtime
  readonly log: Logger
}

/** Sends the `match.ended` webhook, and records its delivery in the match. */
export class ResultSender {
  readonly #deps: ResultSenderDeps
  /** The deliveries in flight, by queue and match ID. */
  readonly #inFlight: ReadonlyMap<string, Map<string, Promise<boolean>>>

  constructor(deps: ResultSenderDeps) {
    this.#deps = deps
    this.#inFlight = new Map(deps.queues.keys().map((queue) => [queue, new Map()]))
  }

  /** Delivers the result of a match that this server has just ended. */
  matchChanged(match: Match): void {
    const { background } = this.#deps
    const hasRoom = (this.#inFlight.get(match.queue)?.size ?? Infinity) < MAX_IN_FLIGHT
    if (isUndelivered(match) && hasRoom && !background.stopped.aborted)
      void background.run(() => this.send(match))
  }

  /** Makes one attempt. Resolves to true if the delivery must be retried. */
  send(match: EndedMatch): Promise<boolean> {
    const inFlight = this.#inFlight.get(match.queue)
    const attempt =
      inFlight?.get(match.matchId) ?? this.#send(match).finally(() => inFlight?.delete(match.matchId))
    inFlight?.set(match.matchId, attempt)
    return attempt
  }

  async #send(match: EndedMatch): Promise<boolean> {
    const { queues, localMatches, webhooks, background, metrics, runtime } = this.#deps
    const { matchId, queue } = match
    const url = queues.get(queue)?.webhook
    if (url === undefined) return true

    const body = matchEndedJson(match)
    try {
      await withDeadline(runtime, DELIVERY_TIMEOUT_MS, (deadline) =>
        webhooks.send(url, webhookId(match), body, deadline),
      )
    } catch (error) {
      return this.#recordFailure(match, error)
    }
    metrics?.webhookSent(queue, 'delivered')
    await background.withTimeout('normal', async (deadline) => {
      const written = await localMatches.open(matchId).write(match, asDelivered(match), deadline)
      // A rematch offer can change the row during the delivery.
      if (!written) await localMatches.change(matchId, { decide: asDelivered }, deadline)
    })
    return false
  }

  #recordFailure({ matchId, queue, endedAtMs }: EndedMatch, error: unknown): boolean {
    const { metrics, runtime, log } = this.#deps
    const outcome = failureOutcome(runtime.wallNowMs() - runtime.clockUncertaintyMs() - endedAtMs)
    const fields = { match_id: matchId, queue, error: errorMessage(error) }
    metrics?.webhookSent(queue, outcome)
    if (outcome !== 'dropped') {
      log.warn('failed to deliver a match result; the webhook will be retried', fields)
      return true
    }
    const remedy = `read the result with: gamemesh matches show ${matchId}`
    log.error('gave up on delivering a match result after 24 hours', { ...fields, remedy })
    return false
  }
}

export function isUndelivered(match: Match): match is EndedMatch & { readonly webhook: 'pending' } {
  return match.status === 'ended' && match.webhook === 'pending'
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

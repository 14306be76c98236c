import { between, type RandomStream } from '#src/base/rng.ts'
import { within } from '#src/base/runtime-port.ts'
import type { Match } from '#src/backend/matches/match.ts'
import type { WebhookClient } from '#src/backend/matches/ports.ts'
import type { SimProcess } from '../../world/sim-process.ts'
import { pick } from '../fleet-plan.ts'
import type { MatchRun } from './match-client.ts'

/** Only with the last fault does the receiver accept the webhook. */
export const RECEIVER_FAULTS = ['fails', 'hangs', 'loses its response'] as const

/** Less than the lag of the outbox sweep. */
const MAX_END_DELAY_MS = 10_000
const HOUR_MS = 3_600_000

/** Simulates the studio's receiver of `match.ended` webhooks, and checks each webhook against the stored match. */
export class SimReceiver {
  readonly #run: MatchRun
  readonly #failureShare: number
  readonly #random: RandomStream
  readonly #accepted = new Set<string>()
  readonly #failed = new Set<string>()

  constructor(run: MatchRun, failureShare: number) {
    this.#run = run
    this.#failureShare = failureShare
    this.#random = run.world.random('webhook receiver')
  }

  hasAccepted(matchId: string): boolean {
    return this.#accepted.has(matchId)
  }

  /**
   * Returns true if the match's webhook must arrive soon after the faults end. It can take until the match's expiry if
   * a wrong clock or a delayed write ended the match. Retries are also rare once the match is an hour old.
   */
  isDueSoon(match: Match): boolean {
    if (match.status !== 'ended') return false
    const { matchId, endedAtMs } = match
    const { history } = this.#run
    const committedAtMs = history.endedAtMs.get(matchId) ?? -Infinity
    const isRecent = history.nowMs - committedAtMs < HOUR_MS
    return isRecent && Math.abs(committedAtMs - endedAtMs) < MAX_END_DELAY_MS
  }

  client(simProcess: SimProcess): WebhookClient {
    const { scheduler, crashes } = this.#run.world
    const send = (id: string, body: string) =>
      new Promise<void>((resolve, reject) => {
        if (!simProcess.isAlive || crashes.pass(simProcess, 'before', 'call webhook')) return
        const fault = this.#drawFault()
        scheduler.after(between(this.#random, 1, 100), () => {
          this.#receive(id, body, fault !== 'fails' && fault !== 'hangs')
          if (fault === 'hangs') return
          simProcess.arm(between(this.#random, 1, 100), () => (fault ? reject(new Error(fault)) : resolve()))
        })
        crashes.pass(simProcess, 'after', 'call webhook')
      })
    return { send: (_url, id, body, deadline) => within(deadline, 'the webhook', send(id, body)) }
  }

  #drawFault() {
    if (this.#run.isHealed || this.#random.next() >= this.#failureShare) return undefined
    const fault = pick(this.#random, RECEIVER_FAULTS)
    this.#run.world.fault(`webhook receiver ${fault}`)
    return fault
  }

  #receive(id: string, body: string, isAccepted: boolean): void {
    const { world, history } = this.#run
    const { data } = JSON.parse(body)
    const matchId = String(data.match_id)
    const match = history.matches.get(matchId)
    world.trace.add('receiver', `${isAccepted ? 'accepts' : 'drops'} ${matchId}`)
    history.checkConstant('two webhooks of a match differ', matchId, [id, data])
    if (
      match?.status !== 'ended' ||
      match.endReason !== data.end_reason ||
      match.resultJson !== JSON.stringify(data.result)
    )
      history.fail('a webhook does not have the stored result', body)
    if (!isAccepted) return void this.#failed.add(matchId)
    history.count(this.#accepted.has(matchId) ? 'webhook delivered again' : 'webhook delivered')
    this.#accepted.add(matchId)
    if (this.#failed.has(matchId)) history.count('webhook delivered after a failure')
    if (match?.status === 'ended' && match.endReason === 'expired')
      history.count('webhook for an expired match')
    if (history.nowMs - (history.endedAtMs.get(matchId) ?? Infinity) > world.scheduler.nowMs)
      history.count('webhook delivered after a shutdown')
  }
}

import type { RequestContext } from '../../base/request-context.ts'
import type { Deadline, Runtime } from '../../base/runtime-port.ts'
import { isInEpoch, isReportedByMajority } from './epochs.ts'
import { MatchRejectedError } from './errors.ts'
import { type Actor, checkNotLeft, checkReader } from './match-access.ts'
import type { MatchRows } from './match-rows.ts'
import type { MatchStarter } from './match-starter.ts'
import { finishMatch, type StateUpdate, updateState } from './match-state.ts'
import { leaveMatch, type Match } from './match.ts'
import type { MatchStore } from './ports.ts'

export interface MatchServiceDeps {
  readonly rows: MatchRows
  readonly store: Pick<MatchStore, 'addReport' | 'listReports'>
  readonly starter: Pick<MatchStarter, 'replaceEpoch'>
  readonly runtime: Runtime
}

export class MatchService {
  readonly #deps: MatchServiceDeps

  constructor(deps: MatchServiceDeps) {
    this.#deps = deps
  }

  get(matchId: string, actor: Actor, { deadline }: RequestContext): Promise<Match> {
    return this.#deps.rows.read('serial', deadline, async (attempt) =>
      checkReader(await attempt.readMatch(matchId), matchId, actor),
    )
  }

  /** Applies a state update and returns the current match. After a retry, the result can include later updates. */
  update(matchId: string, actor: Actor, update: StateUpdate, { deadline }: RequestContext): Promise<Match> {
    return this.#change(matchId, actor, deadline, (match) =>
      updateState(match, actor, update, this.#deps.runtime.wallNowMs()),
    )
  }

  end(matchId: string, actor: Actor, resultJson: string, { deadline }: RequestContext): Promise<Match> {
    return this.#change(matchId, actor, deadline, (match) => finishMatch(match, actor, resultJson))
  }

  leave(matchId: string, userId: string, { deadline }: RequestContext): Promise<Match> {
    return this.#change(matchId, { kind: 'player', userId }, deadline, (match) => leaveMatch(match, userId))
  }

  /**
   * Records a report that a game server is unreachable. The match fails over after a majority of its members or one
   * operator has sent a report.
   */
  async reportUnreachable(
    matchId: string,
    reporter: Extract<Actor, { kind: 'player' | 'operator' }>,
    epoch: number,
    context: RequestContext,
  ): Promise<Match> {
    const { store, starter } = this.#deps
    const { deadline } = context
    const match = await this.get(matchId, reporter, context)
    if (!match.hosting) throw new MatchRejectedError('invalid_request', 'This match has no game server.')
    if (!isInEpoch(match, 'running', epoch)) return match
    if (reporter.kind === 'player') {
      checkNotLeft(match, reporter)
      // Write the report before reading the other reports. If two players report concurrently, at least one of the
      // requests then sees both reports.
      await store.addReport(matchId, epoch, reporter.userId, deadline)
      if (!isReportedByMajority(match, await store.listReports(matchId, epoch, deadline))) return match
    }
    return (await starter.replaceEpoch(matchId, 'running', epoch, deadline)) ?? match
  }

  #change(
    matchId: string,
    actor: Actor,
    deadline: Deadline,
    decide: (match: Match) => Match,
  ): Promise<Match> {
    return this.#deps.rows.change(deadline, async (attempt) => {
      const match = checkReader(await attempt.readMatch(matchId), matchId, actor)
      return attempt.writeMatch(match, decide(match))
    })
  }
}

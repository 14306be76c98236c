import type { RequestContext } from '../../base/request-context.ts'
import type { Deadline, Runtime } from '../../base/runtime-port.ts'
import { MatchRejectedError } from './errors.ts'
import { isPlacing, isRunningEpoch, markEpochRunning } from './hosting/epochs.ts'
import type { GameServers } from './hosting/game-servers.ts'
import type { Heartbeats } from './hosting/heartbeats.ts'
import {
  type Actor,
  checkCurrentHost,
  checkEpoch,
  checkNotLeft,
  checkReader,
  isSuperseded,
  superseded,
} from './match-access.ts'
import type { MatchRows } from './match-rows.ts'
import { finishMatch, type StateUpdate, updateState } from './match-state.ts'
import { hasStarted, isActive, leaveMatch, type Match } from './match.ts'
import type { MatchReadLevel } from './ports.ts'
import type { Queues } from './queue.ts'

export const MAX_HISTORY_LENGTH = 20

type Host = Extract<Actor, { kind: 'host' }>

export interface MatchServiceDeps {
  readonly queues: Queues
  readonly rows: MatchRows
  readonly gameServers: Pick<GameServers, 'failOver'>
  readonly heartbeats: Heartbeats
  readonly runtime: Runtime
}

export class MatchService {
  readonly #deps: MatchServiceDeps

  constructor(deps: MatchServiceDeps) {
    this.#deps = deps
  }

  async get(matchId: string, actor: Actor, { deadline }: RequestContext): Promise<Match> {
    const match = checkReader(await this.#read(matchId, 'serial', deadline), matchId, actor)
    if (isSuperseded(match, actor)) throw superseded()
    return match
  }

  /** Returns the player's most recent matches, newest first. The ticket links to the first, and each match to the next. */
  async listByPlayer(userId: string, { deadline }: RequestContext): Promise<Match[]> {
    const state = await this.#deps.rows.read('serial', deadline, (attempt) => attempt.readTicket(userId))
    const matches = state?.match && hasStarted(state.match) ? [state.match] : []
    let matchId = state?.ticket.history?.lastMatchId
    while (matchId !== undefined && matches.length < MAX_HISTORY_LENGTH) {
      const local = await this.#read(matchId, 'local', deadline)
      const match = local && !isActive(local) ? local : await this.#read(matchId, 'serial', deadline)
      if (match) matches.push(match)
      matchId = match?.teams.flat().find((member) => member.userId === userId)?.previousMatchId
    }
    return matches
  }

  /** Applies a state update and returns the current match. After a retry, the result can include later updates. */
  update(matchId: string, actor: Actor, update: StateUpdate, { deadline }: RequestContext): Promise<Match> {
    return this.#change(matchId, actor, deadline, (match) =>
      updateState(match, actor, update, this.#deps.runtime.wallNowMs()),
    )
  }

  end(matchId: string, actor: Actor, resultJson: string, { deadline }: RequestContext): Promise<Match> {
    return this.#change(matchId, actor, deadline, (match) =>
      finishMatch(match, actor, resultJson, this.#deps.runtime.wallNowMs()),
    )
  }

  /** Removes a member, on behalf of that member or of the match's game server. */
  leave(matchId: string, userId: string, { deadline }: RequestContext, host?: Host): Promise<Match> {
    const actor = host ?? { kind: 'player', userId }
    return this.#change(matchId, actor, deadline, (match) => {
      checkEpoch(match, actor)
      return leaveMatch(match, userId, this.#deps.runtime.wallNowMs())
    })
  }

  /** Starts or resumes the match on a game server that has finished starting. Safe to retry. */
  ready(matchId: string, host: Host, serverJson: string, { deadline }: RequestContext): Promise<Match> {
    return this.#change(matchId, host, deadline, (match) => {
      checkCurrentHost(match, host)
      if (isPlacing(match)) return markEpochRunning(match, serverJson, this.#deps.runtime.wallNowMs())
      if (match.hosting?.serverJson !== serverJson) throw superseded()
      return match
    })
  }

  /** Records that the game server is alive. The returned match can be slightly stale, but a rejection never is. */
  async heartbeat(matchId: string, host: Host, { deadline }: RequestContext): Promise<Match> {
    const readAsHost = async (level: MatchReadLevel) => {
      const match = checkReader(await this.#read(matchId, level, deadline), matchId, host)
      checkCurrentHost(match, host)
      return match
    }
    const match = await readAsHost('local').catch((error: unknown) => {
      if (error instanceof MatchRejectedError) return readAsHost('serial')
      throw error
    })
    await this.#deps.heartbeats.record(match, deadline)
    return match
  }

  /**
   * Handles a report that a game server is unreachable. A member's report replaces only a game server that has been
   * silent for the queue's timeout. A report from an operator or a fleet manager replaces it at once.
   */
  async reportUnreachable(
    matchId: string,
    reporter: Extract<Actor, { kind: 'player' | 'operator' | 'game-server' }>,
    epoch: number,
    context: RequestContext,
  ): Promise<Match> {
    const { queues, gameServers, heartbeats, runtime } = this.#deps
    const { deadline } = context
    const readAtMs = runtime.monotonicNowMs()
    const isAlive = async (match: Match) => {
      if (reporter.kind !== 'player') return false
      checkNotLeft(match, reporter)
      // A server that does not know the queue cannot replace the game server. `failOver` responds with the reason.
      const timeoutMs = queues.get(match.queue)?.serverTimeoutMs ?? 0
      return (await heartbeats.silenceMs(match, readAtMs, deadline)) < timeoutMs
    }
    // Most reports change nothing, so they avoid a serial read, which would contend with the failover's writes.
    const local = await this.#read(matchId, 'local', deadline)
    if (
      local?.hosting &&
      isRunningEpoch(local, epoch) &&
      (await isAlive(checkReader(local, matchId, reporter)))
    )
      return local
    const match = await this.get(matchId, reporter, context)
    if (!match.hosting) throw new MatchRejectedError('invalid_request', 'This match has no game server.')
    if (!isRunningEpoch(match, epoch) || (await isAlive(match))) return match
    return (await gameServers.failOver(matchId, epoch, deadline)) ?? match
  }

  #read(matchId: string, level: MatchReadLevel, deadline: Deadline): Promise<Match | undefined> {
    return this.#deps.rows.read(level, deadline, (attempt) => attempt.readMatch(matchId))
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

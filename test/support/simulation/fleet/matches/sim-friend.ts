import { integerBelow } from '#src/base/rng.ts'
import { pick } from '../fleet-plan.ts'
import type { MatchClient, MatchResponse, MatchRun } from './match-client.ts'
import type { MatchView } from './match-history.ts'

export const LOBBY_SEATS = 3
export const LOBBY_MIN_PLAYERS = 2

/** The probability of each action per turn, while faults are being injected. */
const ACTION_PROBABILITIES = {
  queuePublicly: 0.04,
  createLobby: 0.1,
  chooseTeam: 0.2,
  forgetCode: 0.15,
  start: 0.4,
  leaveDuringStart: 0.4,
  remove: 0.15,
  leave: 0.06,
}

/** Players who share the code of their latest lobby with each other. */
export interface Friends {
  /** The friends who have not disappeared. */
  readonly userIds: Set<string>
  code?: string | undefined
}

/** The requests go through the player, who keeps the newest view of the match. */
interface Player {
  post(matchId: string, action: string, body: object, expected: readonly string[]): Promise<MatchResponse>
  leave(matchId: string): Promise<void>
}

/** Decides what a player does in lobbies. */
export class SimFriend {
  readonly #run: MatchRun
  readonly #client: MatchClient
  readonly #friends: Friends
  readonly #player: Player
  readonly #name: string
  /** A friend who arrives after the faults have ended stays in the lobby until it starts. */
  readonly #isLate: boolean

  constructor(run: MatchRun, client: MatchClient, friends: Friends, player: Player) {
    this.#run = run
    this.#client = client
    this.#friends = friends
    this.#player = player
    this.#name = client.simProcess.name
    this.#isLate = run.isHealed
    friends.userIds.add(this.#name)
  }

  /** Returns the lobby fields of the next ticket, or undefined to wait for a code. */
  chooseLobby(): { lobby?: string; team?: number } | undefined {
    const { code, userIds } = this.#friends
    if (this.#does('queuePublicly')) return {}
    if (code === undefined)
      return [...userIds][0] === this.#name || this.#does('createLobby') ? { lobby: 'new' } : undefined
    return {
      lobby: code,
      ...(this.#does('chooseTeam') && { team: integerBelow(this.#client.random, LOBBY_SEATS) }),
    }
  }

  joinRejected(code: string | undefined): void {
    if (this.#friends.code === code && this.#does('forgetCode')) this.#friends.code = undefined
  }

  async waitInLobby({ match_id: matchId, code, host, teams }: MatchView): Promise<void> {
    const { history, isHealed } = this.#run
    const name = this.#name
    const others = teams.flat().filter((userId) => userId !== name)
    this.#friends.code ??= code
    // The end of a match voids its claims, which would hide a claim that the servers never recover.
    if (isHealed && [...this.#friends.userIds].some((userId) => history.hasPendingClaim(userId))) return
    if (host === name && others.length + 1 >= LOBBY_MIN_PLAYERS) {
      if (isHealed || this.#does('start')) return this.#start(matchId)
      if (this.#does('remove')) return this.#remove(matchId, pick(this.#client.random, others))
    }
    if (isHealed ? !this.#isLate : this.#does('leave')) await this.#player.leave(matchId)
  }

  async #start(matchId: string): Promise<void> {
    const expected = ['forbidden', 'not_enough_players', 'lobby_closed', 'cooldown']
    const { match } = await this.#player.post(matchId, 'start', { user_id: this.#name }, expected)
    if (match?.status === 'placing' && this.#does('leaveDuringStart')) await this.#player.leave(matchId)
  }

  async #remove(matchId: string, userId: string): Promise<void> {
    const body = { user_id: userId, removed_by: this.#name }
    if ((await this.#player.post(matchId, 'leave', body, ['forbidden'])).code !== 'ok') return
    this.#run.history.count('member removed by the host')
    this.#run.history.leaveAcknowledged(matchId, userId)
  }

  #does(action: keyof typeof ACTION_PROBABILITIES): boolean {
    return this.#client.misbehaves(ACTION_PROBABILITIES[action])
  }
}

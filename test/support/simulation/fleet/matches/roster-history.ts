import {
  hasRules,
  hasStarted,
  isActive,
  isVisible,
  type Match,
  type Member,
  rejectionReason,
} from '#src/backend/matches/match.ts'
import { currentMembers, findHost, isCurrentMember } from '#src/backend/matches/roster.ts'
import type { Ticket } from '#src/backend/matchmaking/ticket.ts'
import type { MatchHistory } from './match-history.ts'
import { BANNED_DATA, type GameState } from './sim-rules.ts'

/** A player can be matched this many times without a cooldown. */
const MATCH_BURST = 5

/** Checks every committed change to the members of a match, and that a match's rules were notified of the change. */
export class RosterHistory {
  readonly #history: MatchHistory
  /** Every claim that each match has ever listed. */
  readonly #claims = new Map<string, Member[]>()
  readonly #ticketVersions = new Map<string, Ticket>()
  /** The host of each attempt to start a lobby. */
  readonly #starters: (string | undefined)[] = []
  /** The player of each join that the rules rejected. */
  readonly #rejectedJoiners: string[] = []

  constructor(history: MatchHistory) {
    this.#history = history
  }

  ticketCommitted(ticket: Ticket): void {
    this.#ticketVersions.set(`${ticket.userId} ${ticket.version}`, ticket)
    if (ticket.closed === 'canceled' && ticket.rosterVersion)
      this.#history.count('ticket canceled while being added')
    if (ticket.closed === 'rejected') this.#checkRejection(ticket)
  }

  matchCommitted(match: Match, previous: Match | undefined): void {
    if (!isVisible(match)) return
    const history = this.#history
    const { matchId, members, teamSize } = match
    const current = currentMembers(match)
    if (
      current.some(
        ({ team }) => team >= match.teams || current.filter((other) => other.team === team).length > teamSize,
      )
    )
      history.fail('a match has more members than seats', matchId)
    // A rejoin may drop a player's old claims, so the positions come from the list of all claims so far.
    const claims = this.#claims.get(matchId) ?? []
    const added = members.filter((member) => !claims.some((claim) => isSameClaim(claim, member)))
    claims.push(...added)
    this.#claims.set(matchId, claims)
    const expected = claims.filter(
      (claim, index) =>
        members.some((member) => isSameClaim(claim, member)) ||
        !match.allowsRejoin ||
        claims.slice(index + 1).filter(({ userId }) => userId === claim.userId).length < 2,
    )
    if (describeClaims(members) !== describeClaims(expected)) history.fail('a roster changed', matchId)
    for (const member of added) this.#checkNewMember(match, member, added)
    if (hasRules(match)) this.#checkEvents(match)
    if (match.lobby?.rematch) this.#checkRematch(match, previous, match.lobby.rematch.endedMatchId)
    if (previous?.lobby) this.#countLobbyChange(match, previous)
    if (previous && match.rosterVersion > previous.rosterVersion) history.count('pending claims voided')
    if (previous && hasStarted(previous))
      for (const { request } of added.flatMap((member) => this.#findTicket(member) ?? []))
        history.count(
          request?.lobby
            ? 'running match joined by code'
            : request?.party
              ? 'party backfilled'
              : 'player backfilled',
        )
  }

  /** Returns true if the player has been in enough matches, or was the first to leave one. */
  canHaveCooldown(userId: string): boolean {
    let count = [...this.#starters, ...this.#rejectedJoiners].filter((other) => other === userId).length
    for (const match of this.#history.matches.values()) {
      const played = match.members.filter(({ departure }) => !departure?.isFromLobby)
      const firstOrder = Math.min(...played.map(({ departure }) => departure?.order ?? Infinity))
      const claims = played.filter((member) => member.userId === userId)
      const dropped = (this.#claims.get(match.matchId) ?? []).filter(
        (claim) => claim.userId === userId && !match.members.some((member) => isSameClaim(claim, member)),
      )
      if (claims.some(({ departure }) => departure?.order === firstOrder)) return true
      if (hasStarted(match) || rejectionReason(match, userId)) count += claims.length + dropped.length
    }
    return count >= MATCH_BURST
  }

  /** The simulated allocator rejects matches at random, but the rules reject only banned tickets. */
  #checkRejection({ userId, request, matchId = '', rosterVersion }: Ticket): void {
    const match = this.#history.matches.get(matchId)
    if (match && !match.hosting && request?.dataJson !== JSON.stringify(BANNED_DATA))
      this.#history.fail('a valid ticket was rejected', `${userId}: ${matchId}`)
    if (rosterVersion) this.#rejectedJoiners.push(userId)
  }

  /** The matcher saw the version before the claim. A lobby ticket has its claim from its first version on. */
  #findTicket({ userId, ticketVersion }: Member): Ticket | undefined {
    const claimed = this.#ticketVersions.get(`${userId} ${ticketVersion}`)
    if (claimed?.request?.lobby !== undefined) return claimed
    return this.#ticketVersions.get(`${userId} ${ticketVersion - 1}`) ?? claimed
  }

  /** `added` lists everyone who was seated by the same write. */
  #checkNewMember(match: Match, member: Member, added: readonly Member[]): void {
    const history = this.#history
    const { matchId, members } = match
    const { userId, team } = member
    const detail = `${userId}: ${matchId}`
    const ticket = this.#findTicket(member)
    const { queue, pool, party, lobby } = ticket?.request ?? {}
    const earlier = members.slice(0, members.indexOf(member)).findLast((other) => other.userId === userId)
    if (earlier && (!(lobby || match.allowsRejoin) || !earlier.departure || earlier.departure.isRemoved))
      history.fail('a player was seated again without being allowed to rejoin', detail)
    if (earlier && !earlier.departure?.isFromLobby && earlier.team !== team)
      history.fail('a player changed teams during a match', detail)
    if (ticket && match.lobby && !lobby) history.fail('a stranger was seated in a private match', detail)
    if (earlier) history.count(lobby ? 'player rejoined' : 'player rejoined from the queue')
    for (const other of history.matches.values()) {
      const isOngoing = isVisible(other) && isActive(other) && history.nowMs < other.expiresAtMs
      if (other !== match && isOngoing && isCurrentMember(other, userId))
        history.fail('a player is in two matches', detail)
    }
    if (!ticket) return
    history.ticketMatched(ticket, matchId)
    history.checkConstant('a match mixes queues or pools', matchId, [queue, pool])
    if (!party) return
    history.count('match with a party')
    const together = added.filter(
      (other) => other.team === team && this.#findTicket(other)?.request?.party?.key === party.key,
    )
    if (together.length !== party.size) history.fail('a party was split', detail)
  }

  #checkRematch(match: Match, previous: Match | undefined, endedMatchId: string): void {
    const history = this.#history
    const ended = history.matches.get(endedMatchId)
    if (!ended || (previous && hasStarted(previous))) return

    const isComplete = seatsOf(match) === seatsOf(ended)
    if (match.status === 'lobby' && isComplete && !match.lobby.startError)
      history.fail('a full rematch did not start', match.matchId)
    if (!hasStarted(match)) return

    history.count('rematch started')
    if (!isComplete) history.fail('a rematch has other players or teams', match.matchId)
  }

  /** The simulated rules give a secret to each player who joins, and take it from each player who leaves. */
  #checkEvents(match: Match): void {
    const history = this.#history
    const { log, secrets }: GameState = JSON.parse(match.stateJson)
    history.checkLog(match.matchId, log)
    const userIds = currentMembers(match).map(({ userId }) => userId)
    if (
      log.length !== match.stateVersion ||
      (isActive(match) && Object.keys(secrets).join() !== userIds.join())
    )
      history.fail('the rules missed an event', `${match.matchId}: ${log.join()}`)
    for (const type of ['timer', 'join', 'leave'] as const)
      if (log.at(-1)?.startsWith(type)) history.count(`${type} event`)
  }

  #countLobbyChange(match: Match, previous: Match): void {
    const history = this.#history
    const host = findHost(previous)?.userId
    if (previous.status === 'lobby' && (match.status === 'placing' || match.status === 'running'))
      // The last player to accept a rematch starts it.
      this.#starters.push(match.members[previous.members.length]?.userId ?? host)
    if (hasStarted(match) && !hasStarted(previous))
      history.count(
        `lobby started in ${match.hosting ? 'game_server' : hasRules(match) ? 'rules' : 'shared_state'} mode`,
      )
    if (previous.status !== 'placing' || match.status !== 'lobby') return
    if (match.lobby?.startError !== 'member_left') history.count('lobby reopened after a failed allocation')
    else if (findHost(match)?.userId !== host) history.count('host left during the start')
  }
}

function seatsOf(match: Match): string {
  return currentMembers(match)
    .map(({ userId, team }) => `${userId} ${team}`)
    .sort()
    .join()
}

function isSameClaim(a: Member, b: Member): boolean {
  return a.userId === b.userId && a.ticketVersion === b.ticketVersion
}

function describeClaims(members: readonly Member[]): string {
  return JSON.stringify(members.map(({ userId, team, ticketVersion }) => [userId, team, ticketVersion]))
}

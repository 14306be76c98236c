import { integerBelow } from '#src/base/rng.ts'
import { MatchClient, type MatchResponse, type MatchRun } from './match-client.ts'
import { type MatchView, rowId, type TicketView, toLog } from './match-history.ts'
import { MatchSocket } from './match-socket.ts'
import { type Friends, SimFriend } from './sim-friend.ts'
import { BANNED_DATA } from './sim-rules.ts'
import type { SimStudio } from './sim-studio.ts'

const MOVES_PER_MATCH = 5
/** A match with open seats lasts longer, so that players have time to join it. */
const MOVES_PER_OPEN_MATCH = 12
const PING_INTERVAL_MS = 3_000
/** A player without a socket polls this often. */
const POLL_INTERVAL_MS = 1_000
/** A player who has finished playing polls this much later, which keeps the end of a run cheap. */
const FINISHED_POLL_DELAY_MS = 7_000
const REPORT_INTERVAL_MS = 700
/** After one of these WebSocket close codes, the player needs a new session. */
const SESSION_GONE = [1000, 4404]
const LONGEST_JOIN_MS = 200
/** A join fails with `ticket_not_found` if its ticket is erased or replaced before it is seated. */
const JOIN_CODES = ['lobby_full', 'lobby_closed', 'ticket_not_found']
const REMATCH_CODES = [...JOIN_CODES, 'not_enough_players', 'match_not_ended', 'forbidden']

/** The probability of each action per turn, while faults are being injected. */
const ACTION_PROBABILITIES = {
  disappear: 0.003,
  reload: 0.02,
  cancel: 0.1,
  cancelAfterUnknownPut: 0.5,
  putWhileOpen: 0.03,
  privatePool: 0.04,
  bannedData: 0.15,
  leave: 0.02,
  burstOfMoves: 0.2,
  leaveAfterAnother: 0.3,
  leaveToRejoin: 0.25,
  endEarly: 0.08,
  startFalseReports: 0.06,
  cancelWhileJoining: 0.25,
  illegalMove: 0.1,
  readMatches: 0.05,
  rematch: 0.8,
  withdraw: 0.15,
}

export interface PlayerProfile {
  readonly userId: string
  readonly queue: string
  readonly pool: string
  readonly party?: readonly string[]
  readonly hasSocket: boolean
  /** Present if the player mostly plays in lobbies. */
  readonly friends?: Friends
}

/**
 * A simulated player who queues and plays repeatedly until fault injection stops. A player who arrives after the faults
 * have stopped queues only once.
 */
export class SimPlayer {
  readonly name: string
  ticket: TicketView | undefined
  hasDisappeared = false
  readonly #run: MatchRun
  readonly #studio: SimStudio
  readonly #profile: PlayerProfile
  readonly #client: MatchClient
  readonly #friend: SimFriend | undefined
  readonly #path: string
  readonly #latenciesMs: Record<string, number>
  #sessionId: string | undefined
  #socket: MatchSocket<MatchView> | undefined
  #isLoaded = false
  #nextPingAtMs = 0
  #nextPollAtMs = 0
  #nextReportAtMs = 0
  #cooldownEndsAtMs = 0
  /** A healthy game server that the player keeps reporting, as a losing player might. */
  #falselyReported: string | undefined

  constructor(run: MatchRun, studio: SimStudio, profile: PlayerProfile) {
    this.name = profile.userId
    this.#run = run
    this.#studio = studio
    this.#profile = profile
    this.#client = new MatchClient(run, this.name)
    this.#friend =
      profile.friends &&
      new SimFriend(run, this.#client, profile.friends, {
        post: (...args) => this.#post(...args),
        leave: (matchId) => this.#leave(matchId),
      })
    this.#path = `/game/players/${this.name}/ticket`
    this.#latenciesMs = Object.fromEntries(
      Array.from({ length: run.world.plan.regionCount }, (_, index) => [
        `region${index}`,
        10 + integerBelow(this.#client.random, 120),
      ]),
    )
  }

  get server(): string | undefined {
    return this.#client.preferredOrigin && new URL(this.#client.preferredOrigin).hostname
  }

  /** True if, as far as the client knows, the player is neither queued nor in a match. */
  get isIdle(): boolean {
    const { status, match } = this.ticket ?? {}
    // A player who left a lobby is in neither list.
    if (match)
      return (
        match.status === 'ended' || match.left.includes(this.name) || !match.teams.flat().includes(this.name)
      )
    return this.#isLoaded && status !== 'waiting'
  }

  async play(): Promise<void> {
    const client = this.#client
    if (this.#profile.hasSocket) void this.#stayConnected()
    while (!client.misbehaves(ACTION_PROBABILITIES.disappear)) {
      await client.pause(100, 600)
      if (client.misbehaves(ACTION_PROBABILITIES.reload)) this.#reload()
      await this.#pollIfDue()
      if (this.#isLoaded) await this.#act()
    }
    this.#run.history.count('player disappeared')
    this.hasDisappeared = true
    this.#profile.friends?.userIds.delete(this.name)
    this.#disconnect()
  }

  #reload(): void {
    this.#run.history.count('player reloaded')
    this.#disconnect()
    this.ticket = undefined
    this.#isLoaded = false
  }

  async #pollIfDue(): Promise<void> {
    const { world, history, isHealed } = this.#run
    // The feed sends no message when a ticket is erased or expires, so such a player also polls.
    const usesPolling = !this.#socket || history.erasedUsers.has(this.name) || history.canRowsExpire
    const delayMs = isHealed && this.ticket && this.isIdle ? FINISHED_POLL_DELAY_MS : 0
    if (this.#isLoaded && (!usesPolling || world.scheduler.nowMs < this.#nextPollAtMs + delayMs)) return
    this.#nextPollAtMs = world.scheduler.nowMs + POLL_INTERVAL_MS
    const known = this.ticket
    const response = await this.#client.send({ method: 'GET', path: this.#path }, ['ticket_not_found'])
    if (response.code === 'unknown') return
    if (!response.ticket && this.ticket === known) this.ticket = undefined
    this.#isLoaded = true
    this.#receive(response)
  }

  async #act(): Promise<void> {
    const { ticket } = this
    const { isHealed, history } = this.#run
    if (this.isIdle) {
      if ((!isHealed || !ticket) && history.nowMs >= this.#cooldownEndsAtMs) await this.#createTicket()
    } else if (this.#client.misbehaves(ACTION_PROBABILITIES.putWhileOpen)) await this.#createTicket()
    else if (ticket?.match?.status === 'lobby') await this.#waitInLobby(ticket.match)
    else if (ticket?.match) await this.#playTurn(ticket.match)
    else if (ticket && this.#client.misbehaves(ACTION_PROBABILITIES.cancel)) await this.#cancel(ticket.number)
  }

  async #createTicket(): Promise<void> {
    const client = this.#client
    const { queue, pool, party } = this.#profile
    const number = (this.ticket?.number ?? 0) + 1
    const rematchOf = this.#chooseRematch()
    if (rematchOf) return this.#requestRematch(rematchOf, number)

    const choice = this.#friend ? this.#friend.chooseLobby() : {}
    if (!choice) return
    const { lobby } = choice
    const hasRules = this.#run.world.plan.matches?.openSeats === 'rules'
    const isBanned =
      hasRules && !lobby && party?.length === 1 && client.misbehaves(ACTION_PROBABILITIES.bannedData)
    const body = {
      ...choice,
      number,
      queue,
      party,
      pool: !lobby && client.misbehaves(ACTION_PROBABILITIES.privatePool) ? this.name : pool,
      skill: 1_000 + integerBelow(client.random, 150),
      latencies_ms: this.#latenciesMs,
      data: isBanned ? BANNED_DATA : { character: this.name },
    }
    if (lobby && client.misbehaves(ACTION_PROBABILITIES.cancelWhileJoining))
      void client.pause(0, LONGEST_JOIN_MS).then(() => this.#cancel(number))
    const response = await this.#sendNumbered(
      { method: 'PUT', path: this.#path, body },
      number,
      lobby ? JOIN_CODES : [],
    )
    if (response.code.startsWith('lobby_')) this.#friend?.joinRejected(lobby)
    if (response.code === 'cooldown')
      this.#cooldownEndsAtMs = this.#run.history.nowMs + (response.retryAfterMs ?? 0)
    if (response.code === 'unknown' && client.misbehaves(ACTION_PROBABILITIES.cancelAfterUnknownPut))
      await this.#cancel(number)
  }

  async #waitInLobby(lobby: MatchView): Promise<void> {
    if (!lobby.rematch_of) return this.#friend?.waitInLobby(lobby)
    if (this.#run.isHealed || this.#client.misbehaves(ACTION_PROBABILITIES.withdraw))
      await this.#leave(lobby.match_id)
  }

  /** Returns the ID of the match to play again, if any. A player who has withdrawn can offer again. */
  #chooseRematch(): string | undefined {
    const last = this.ticket?.match
    if (!last || !this.#run.world.plan.matches?.hasRematches) return undefined
    if (!this.#client.misbehaves(ACTION_PROBABILITIES.rematch)) return undefined
    return last.started_at ? last.match_id : last.rematch_of
  }

  async #requestRematch(matchId: string, number: number): Promise<void> {
    const client = this.#client
    if (client.misbehaves(ACTION_PROBABILITIES.cancelWhileJoining))
      void client.pause(0, LONGEST_JOIN_MS).then(() => this.#cancel(number))

    const body = { rematch_of: matchId, number, latencies_ms: this.#latenciesMs }
    await this.#sendNumbered({ method: 'PUT', path: this.#path, body }, number, REMATCH_CODES)
  }

  #cancel(number: number): Promise<MatchResponse> {
    return this.#sendNumbered({ method: 'DELETE', path: `${this.#path}?number=${number}` }, number)
  }

  async #sendNumbered(
    request: Parameters<MatchClient['send']>[0],
    number: number,
    otherCodes: readonly string[] = [],
  ): Promise<MatchResponse> {
    const { world } = this.#run
    // Ticket numbers restart at 1 after the row is erased or expires, so the server can reject the next
    // number as invalid.
    const canLoseRow = world.plan.erasureIntervalMs > 0 || world.plan.matches?.shutdown !== undefined
    const expected = ['ticket_open', 'ticket_number_used', 'already_matched', 'cooldown', ...otherCodes]
    if (canLoseRow) expected.push('invalid_request')
    const response = await this.#client.send(request, expected)
    if (response.code === 'ok' && response.ticket?.number !== number)
      this.#run.history.fail('a request changed the wrong ticket', `${this.name} #${number}`)
    this.#receive(response)
    return response
  }

  async #playTurn(match: MatchView): Promise<void> {
    const client = this.#client
    const { match_id: matchId, epoch, state, server, left } = match
    const { openSeats, allowsRejoin } = this.#run.world.plan.matches ?? {}
    const usualLeave = left.length > 0 && !openSeats ? 'leaveAfterAnother' : 'leave'
    const leave = allowsRejoin ? 'leaveToRejoin' : usualLeave
    if (client.misbehaves(ACTION_PROBABILITIES[leave])) return this.#leave(matchId)
    if (openSeats === 'rules') return this.#move(match)
    if (openSeats === 'shared_state' && !match.backfill)
      return this.#receive(await client.openBackfill(matchId))
    if (epoch === undefined) {
      const log = toLog(state)
      const isOver = openSeats
        ? log.length >= MOVES_PER_OPEN_MATCH
        : log.length >= MOVES_PER_MATCH || client.misbehaves(ACTION_PROBABILITIES.endEarly)
      if (isOver) await this.#post(matchId, 'end', { result: this.name })
      else this.#receive(await client.update(matchId, log, ['version_conflict', 'match_ended']))
      return
    }
    const gameServer = server === undefined ? undefined : this.#studio.gameServers.get(server)
    if (!gameServer) return
    gameServer.checkToken(this.name, match.join_token)
    const { history, isHealed } = this.#run
    if (client.misbehaves(ACTION_PROBABILITIES.startFalseReports)) this.#falselyReported = server
    const isFalse = gameServer.isReachable
    if (history.nowMs < this.#nextReportAtMs || (isFalse && (isHealed || this.#falselyReported !== server)))
      return
    this.#nextReportAtMs = history.nowMs + REPORT_INTERVAL_MS
    // A report that arrives after the player has left is rejected with `forbidden`.
    const response = await this.#post(matchId, 'unreachable', { user_id: this.name, epoch }, ['forbidden'])
    if (isFalse && response.match?.server === server) history.count('false report ignored')
  }

  async #move({ match_id: matchId, state_version: stateVersion = 0 }: MatchView): Promise<void> {
    const client = this.#client
    // The checker searches these responses for secrets, too.
    if (client.misbehaves(ACTION_PROBABILITIES.readMatches))
      for (const path of [`/game/matches/${matchId}`, `/game/players/${this.name}/matches`])
        void client.send({ method: 'GET', path })
    const move = (isIllegal: boolean) => client.move(matchId, stateVersion, isIllegal, this.#socket)
    // Concurrent moves make the server commit batches.
    if (client.misbehaves(ACTION_PROBABILITIES.burstOfMoves))
      await Promise.all([false, true, false, false].map(move))
    this.#receive(await move(client.misbehaves(ACTION_PROBABILITIES.illegalMove)))
  }

  async #leave(matchId: string): Promise<void> {
    const { ticket } = this
    if (ticket?.match?.match_id !== matchId) return
    const { code } = await this.#post(matchId, 'leave', { user_id: this.name })
    if (code === 'ok') this.#run.history.leaveAcknowledged(matchId, this.name, ticket.version)
  }

  async #post(
    matchId: string,
    action: string,
    body: object,
    expected: readonly string[] = [],
  ): Promise<MatchResponse> {
    const path = `/game/matches/${matchId}/${action}`
    const response = await this.#client.send({ method: 'POST', path, body }, expected)
    this.#receive(response)
    return response
  }

  /** Keeps the newest view of the ticket and its match. */
  #receive({ code, ticket, match }: MatchResponse): void {
    const known = this.ticket
    if (code === 'match_not_found' || code === 'match_ended' || code === 'forbidden') this.#reload()
    else if (ticket && !(known && isOlder(ticket, known))) this.ticket = ticket
    else if (match && known?.match?.match_id === match.match_id && known.match.version < match.version)
      this.ticket = { ...known, match }
  }

  async #stayConnected(): Promise<void> {
    const client = this.#client
    const { scheduler } = this.#run.world
    while (!this.hasDisappeared) {
      if (this.#sessionId === undefined) {
        const start = { method: 'POST', path: '/game/start', body: { user_id: this.name } } as const
        this.#sessionId = (await client.send(start)).sessionId
      } else if (!this.#socket) this.#connect(this.#sessionId)
      else if (scheduler.nowMs >= this.#nextPingAtMs) {
        this.#nextPingAtMs = scheduler.nowMs + PING_INTERVAL_MS
        this.#socket.send({ type: 'ping' })
      }
      await client.pause(200, this.#socket ? 2_000 : 600)
    }
  }

  #connect(sessionId: string): void {
    const { world } = this.#run
    const client = this.#client
    client.preferredOrigin = client.anyOrigin()
    this.#nextPingAtMs = Infinity
    const url = new URL(`/game/sessions/${sessionId}/live`, client.preferredOrigin)
    this.#socket = new MatchSocket<MatchView>(world.network, client.random, client.simProcess, url, {
      opened: () => (this.#nextPingAtMs = 0),
      message: ({ type, match }, text) => this.#receiveMessage(type, match, text),
      closed: (code = 0) => {
        this.#socket = client.preferredOrigin = undefined
        if (SESSION_GONE.includes(code)) this.#sessionId = undefined
      },
    })
  }

  #receiveMessage(type: string, match: MatchView | undefined, text: string): void {
    const { history } = this.#run
    history.sawMessage(this.name, text)
    if (type === 'ticket') {
      const ticket: TicketView = JSON.parse(text)
      history.sawTicket(this.name, ticket)
      this.#receive({ code: 'ok', ticket })
    } else if (match) {
      if (type === 'state') history.sawStateMessage(match)
      history.sawMatch(match)
      // Unlike a response, a message can have the same version and still add a view that was late.
      if (this.ticket?.match?.match_id === match.match_id)
        this.#receive({ code: 'ok', ticket: { ...this.ticket, match } })
    }
  }

  #disconnect(): void {
    this.#socket?.close()
    this.#socket = this.#client.preferredOrigin = undefined
  }
}

/**
 * A ticket version from before an erasure cannot be compared with one from after it. A new row's first version comes
 * from a server's clock, and that clock may be wrong.
 */
function isOlder(view: TicketView, known: TicketView): boolean {
  if (rowId(view) !== rowId(known)) return false
  if (view.version !== known.version) return view.version < known.version
  return (view.match?.version ?? 0) < (known.match?.version ?? 0)
}

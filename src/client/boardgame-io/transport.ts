// boardgame.io's client predicts a move, shows it, and then calls `sendAction`. It expects its server to send a `sync`
// with everything at first, and an `update` after each action. This class builds those messages from a Gamemesh match.
//
// The client ignores an update that is older than its prediction. Suppose that Ann's client has predicted state 8, and
// the rules reject her move. The match is still at state 7, so no update could take the move back. The transport
// therefore sends another `sync`, which the client always accepts. It waits until none of her actions is in flight,
// because a sync would also hide the predictions of those.
import { GamemeshError, toGamemeshError } from '../errors.ts'
import { followLog } from '../follow-log.ts'
import type { GameSession, GameTypes, LogEntry, Match, SpectatedMatch } from '../index.ts'
import type { Action, Ctx, LogData, Move, Position, View } from './messages.ts'

/** A player's or a spectator's match. For pass and play, pass a function that returns the seat of a `playerID`. */
export type MatchSource<Game extends GameTypes = GameTypes> =
  | Match<Game>
  | SpectatedMatch<Game>
  | ((playerID: string) => Match<Game>)

/** The options of `gamemeshTransport()`. */
export interface TransportOptions<Game extends GameTypes = GameTypes> {
  /** The match's session, whose connection sets the `isConnected` prop. Omit it for a spectator or a `LocalGame`. */
  readonly session?: GameSession<Game> | undefined
  /** Called if an action or a chat message fails, or the log cannot be read. The default is `console.error`. */
  readonly onError?: ((error: GamemeshError) => void) | undefined
}

/** What boardgame.io's client passes to its transport. */
export interface ClientPort {
  readonly game: {
    readonly flow: {
      getMove(ctx: Ctx, name: string, playerID: string): { ignoreStaleStateID?: boolean } | null
    }
  }
  readonly matchID?: string
  readonly playerID?: string | null
  readonly transportDataCallback: (data: { readonly type: string; readonly args: readonly unknown[] }) => void
}

/** An action in the format of boardgame.io's Redux store. */
interface ClientAction {
  readonly type: string
  readonly payload: { readonly type: string; readonly args?: readonly unknown[]; readonly playerID: string }
}

type Types = { state: View; move: Move; log: LogData }

/** What the client was last sent. */
interface Published {
  readonly stateJson: string
  readonly matchDataJson: string
  readonly logLength: number
}

export class GamemeshTransport<Game extends GameTypes> {
  isConnected = false
  readonly #source: MatchSource<Game>
  readonly #options: TransportOptions<Game>
  readonly #client: ClientPort
  #matchID: string
  #playerID: string
  #onConnectionChange = () => {}
  /** Undefined until `connect`, and after `disconnect`. */
  #connection: { readonly match: Match<Types> | SpectatedMatch<Types>; stop(): void } | undefined
  #published: Published | undefined
  #needsSync = false
  /** boardgame.io's log. */
  #log: readonly object[] = []
  /** The client keeps its chat messages when it connects again, so each is sent only once. */
  #chatVersion = -1
  /** The actions in flight. */
  readonly #pending = new Set<string | symbol>()

  constructor(source: MatchSource<Game>, options: TransportOptions<Game>, client: ClientPort) {
    this.#source = source
    this.#options = options
    this.#client = client
    this.#matchID = client.matchID || 'default'
    this.#playerID = client.playerID ?? '0'
  }

  connect(): void {
    this.disconnect()
    const source = typeof this.#source === 'function' ? this.#source(this.#playerID) : this.#source
    const match = source as Match<Types> | SpectatedMatch<Types>
    const stopped = new AbortController()
    const stopWith = (stop: () => void) => stopped.signal.addEventListener('abort', stop)
    this.#connection = { match, stop: () => stopped.abort() }
    this.#published = undefined
    this.#log = []

    const { session } = this.#options
    if (session) {
      stopWith(session.on('connection', ({ status }) => this.#setConnected(status === 'live')))
      stopWith(session.on('ended', () => this.#setConnected(false)))
    } else this.#setConnected(true)

    const publish = () => this.#publish()
    if ('move' in match) {
      stopWith(match.on('change', publish))
      stopWith(match.on('roster', publish))
      followLog(match, (entries) => this.#receiveLog(entries), stopped.signal).catch((error: unknown) => {
        if (!stopped.signal.aborted) this.#reportError(error)
      })
    } else {
      stopWith(match.on('change', publish))
      stopWith(match.on('change', () => this.#setConnected(true)))
      stopWith(match.on('error', () => this.#setConnected(false)))
    }
    publish()
  }

  disconnect(): void {
    this.#connection?.stop()
    this.#connection = undefined
    this.isConnected = false
  }

  /** `before` is the client's state from before its prediction. */
  async sendAction(before: Position, clientAction: ClientAction): Promise<void> {
    const action = { ...toAction(clientAction), stateID: before._stateID }
    // Some boards repeat a move until they see it. Only one copy can succeed, and the rest would delay real moves.
    const key = this.#canRepeat(before, clientAction) ? Symbol() : (tryStringify(action) ?? Symbol())
    if (this.#pending.has(key)) return

    this.#pending.add(key)
    if (!(await this.#send(action))) this.#needsSync = true
    this.#pending.delete(key)
    this.#publish()
  }

  sendChatMessage(_matchID: string, { payload = null }: { readonly payload?: unknown }): void {
    void this.#send({ chat: payload })
  }

  requestSync(): void {
    this.#needsSync = true
    this.#publish()
  }

  updatePlayerID(playerID: string | null): void {
    this.#playerID = playerID ?? '0'
    if (this.#connection) this.connect()
  }

  /** The client only compares this ID with the one in each message. */
  updateMatchID(matchID: string): void {
    this.#matchID = matchID
  }

  /** The session already identifies the player. */
  updateCredentials(): void {}

  subscribeToConnectionStatus(listener: () => void): void {
    this.#onConnectionChange = listener
  }

  /** Returns true if the action can succeed more than once for the same `_stateID`. */
  #canRepeat({ ctx }: Position, { type, payload }: ClientAction): boolean {
    if (type !== 'MAKE_MOVE') return type === 'PLUGIN'
    return this.#client.game.flow.getMove(ctx, payload.type, payload.playerID)?.ignoreStaleStateID === true
  }

  /** Resolves with true if the move was applied. */
  async #send(move: Move): Promise<boolean> {
    try {
      const match = this.#connection?.match
      if (!match || !('move' in match))
        throw new GamemeshError('forbidden', 'A spectator, or a client that has stopped, cannot act or chat.')

      const json = tryStringify(move)
      if (json === undefined)
        throw new GamemeshError('invalid_argument', "An argument is not JSON. Is it a handler's click event?")
      // As on boardgame.io's own socket, an undefined argument becomes null.
      await match.move(JSON.parse(json))
      return true
    } catch (error) {
      this.#reportError(error)
      return false
    }
  }

  #receiveLog(entries: readonly LogEntry<LogData>[]): void {
    this.#log = entries.flatMap(({ data }) => ('deltalog' in data ? data.deltalog : []))
    for (const { data, stateVersion } of entries) {
      if ('deltalog' in data || stateVersion <= this.#chatVersion) continue
      this.#chatVersion = stateVersion
      this.#notify('chat', { id: String(stateVersion), ...data })
    }
    // An entry normally arrives just before its state, and the board should get both at once.
    queueMicrotask(() => this.#publish())
  }

  #publish(): void {
    const match = this.#connection?.match
    if (!match?.state) return

    const { G, ctx, plugins, _stateID, seats } = match.state
    const matchData = seats.map((userId, id) => describeSeat(match, userId, id))
    const previous = this.#published
    const next = {
      stateJson: JSON.stringify({ G, ctx, plugins, _stateID, _undo: [], _redo: [] }),
      matchDataJson: JSON.stringify(matchData),
      logLength: this.#log.length,
    }
    this.#published = next
    // The client gets copies, because a plugin can change its data in place during a prediction.
    const copyState = (): unknown => JSON.parse(next.stateJson)

    if (!previous || (this.#needsSync && this.#pending.size === 0)) {
      this.#needsSync = false
      // The real initial state can hold secrets that the view no longer shows.
      const sync = {
        state: copyState(),
        initialState: copyState(),
        log: [...this.#log],
        filteredMetadata: matchData,
      }
      return this.#notify('sync', sync)
    }
    if (next.stateJson !== previous.stateJson || next.logLength !== previous.logLength)
      this.#notify('update', copyState(), this.#log)
    if (next.matchDataJson !== previous.matchDataJson) this.#notify('matchData', matchData)
  }

  #notify(type: string, ...args: readonly unknown[]): void {
    this.#client.transportDataCallback({ type, args: [this.#matchID, ...args] })
  }

  #setConnected(isConnected: boolean): void {
    if (this.isConnected === isConnected) return
    this.isConnected = isConnected
    this.#onConnectionChange()
  }

  /** A handler that throws must not prevent the rollback, so it runs in a task of its own. */
  #reportError(error: unknown): void {
    // oxlint-disable-next-line no-console -- boardgame.io's client reports its own errors there too
    const { onError = console.error } = this.#options
    queueMicrotask(() => onError(toGamemeshError(error)))
  }
}

function toAction({ type, payload: { type: name, args } }: ClientAction): Action {
  if (type === 'MAKE_MOVE') return { move: name, args }
  if (type === 'GAME_EVENT') return { event: name, args }
  if (type === 'PLUGIN') return { plugin: name, args }
  return { history: type === 'UNDO' ? 'undo' : 'redo' }
}

/** Returns an element of the `matchData` prop. */
function describeSeat(match: Match<Types> | SpectatedMatch<Types>, userId: string | null, id: number) {
  if (userId === null) return { id, name: 'Computer', isConnected: true }

  const profile = match.players.find((player) => player.userId === userId)?.profile ?? undefined
  const { name } = Object(profile) as { name?: unknown }
  const isConnected = !match.away.includes(userId) && !match.left.includes(userId)
  return { id, name: typeof name === 'string' ? name : undefined, data: profile, isConnected }
}

/** A board can pass anything as an argument, such as a click event, which refers to itself. */
function tryStringify(value: unknown): string | undefined {
  try {
    return JSON.stringify(value)
  } catch {
    return undefined
  }
}

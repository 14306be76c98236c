// Drives boardgame.io's own client. No player makes more than five moves in a test, because a sixth would have to wait.
import { randomUUID } from 'node:crypto'
import { setImmediate as nextTask } from 'node:timers/promises'
import { afterAll, afterEach, beforeAll, describe, expect, it, jest } from '@jest/globals'
import { type BoardgameRules, fromBoardgameIO } from '#src/boardgame-io/index.ts'
import { gamemeshTransport, type MatchSource, type TransportOptions } from '#src/client/boardgame-io/index.ts'
import { Emitter } from '#src/client/emitter.ts'
import { connect, GamemeshError, type GameSession, type Match } from '#src/client/index.ts'
import { LocalGame } from '#src/local/index.ts'
import { type Workshop, workshop } from '#support/boardgame-io/games.ts'
import {
  type Client,
  NEWEST,
  silenceConsole,
  type Version,
  VERSIONS,
  writeRules,
} from '#support/boardgame-io/versions.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'

type Rules = BoardgameRules<Workshop>
type Board = Client<Workshop, keyof typeof workshop.moves>

interface Seat {
  readonly match: Match<Rules>
  readonly session?: GameSession<Rules>
}

const OPTIONS = { events: ['endTurn'], log: true, chat: () => true, undo: 2 }
const PROFILES = [{ name: 'Ann' }, { name: 'Bob', color: 'red' }] as const
const ILLEGAL = 'That is not allowed now.'
const STALE = 'The game has changed since you saw it.'

const cluster = new InProcessCluster()
let url: string
let cleanup = new DisposableStack()
/** The messages that the transports of the current test have passed to `onError`. */
let errors: string[] = []

const queueOf = ({ name }: Version) => `v${name.replaceAll('.', '-')}`
const totalOn = (board: Board) => board.getState().G.total
const coinsOn = (board: Board) => board.getState().plugins['purse']?.data
const logOn = (board: Board) => board.log.map(({ action: { payload } }) => [payload.type, payload.args])

silenceConsole()

beforeAll(async () => {
  const queues = VERSIONS.map((version) => {
    // JSON omits the function.
    const rules = writeRules(version, 'workshop', `{ ...${JSON.stringify(OPTIONS)}, chat: () => true }`)
    return [queueOf(version), { teams: 2, team_size: 1, rules }]
  })
  url = (await cluster.addServer({ MATCH_QUEUES: Object.fromEntries(queues) })).url
})

afterEach(() => {
  cleanup.dispose()
  cleanup = new DisposableStack()
  errors = []
})

afterAll(() => cluster.close())

function openBoard(
  version: Version,
  source: MatchSource<Rules>,
  playerID?: string,
  options: TransportOptions<Rules> = {},
) {
  const multiplayer = gamemeshTransport(source, {
    onError: ({ message }) => errors.push(message),
    ...options,
  })
  const board: Board = version.Client({ game: version.adapt(workshop), multiplayer, playerID, debug: false })
  cleanup.defer(() => board.stop())
  board.start()
  return board
}

function startLocalGame({ engine, adapt }: Version, options: object = OPTIONS): LocalGame<Rules> {
  const players = PROFILES.map((profile) => ({ userId: profile.name, profile }))
  const game = new LocalGame(fromBoardgameIO(engine, adapt(workshop), options), { players })
  return cleanup.adopt(game, () => game.stop())
}

async function seatLocally(version: Version): Promise<[Seat, Seat]> {
  const game = startLocalGame(version)
  return [{ match: game.seat('Ann') }, { match: game.seat('Bob') }]
}

async function seatOnServer(version: Version): Promise<[Seat, Seat]> {
  const startSession = async () => {
    const session = await (await connect(url)).start<Rules>(randomUUID())
    return cleanup.adopt(session, () => session.disconnect())
  }
  const [host, guest] = await Promise.all([startSession(), startSession()])
  const hosted = await host.createLobby(queueOf(version), { profile: PROFILES[0] })
  const joined = await guest.joinLobby(String(hosted.code), { profile: PROFILES[1] })
  await hosted.start()
  await eventually('both players have the state', () => hosted.state && joined.state)

  return [
    { match: hosted, session: host },
    { match: joined, session: guest },
  ]
}

describe.each(VERSIONS)('boardgame.io $name', (version) => {
  describe.each([
    ['in a local game', seatLocally],
    ['on a server', seatOnServer],
  ])('%s', (_where, seatPlayers) => {
    async function openTable() {
      const seats = await seatPlayers(version)
      const [{ match: annsMatch }, { match: bobsMatch }] = seats
      const open = ({ match, session }: Seat) => openBoard(version, match, match.state?.playerID, { session })

      /** Waits until no move is in flight, and both players have the same state. */
      async function settle(): Promise<void> {
        const isIdle = () => seats.every(({ match }) => match.pendingMoves.length === 0)
        await eventually(
          'the moves',
          () => isIdle() && annsMatch.state?._stateID === bobsMatch.state?._stateID,
        )
        await nextTask()
      }
      return { ann: open(seats[0]), bob: open(seats[1]), seats, open, settle }
    }

    it("[BGIO-2517] a board gets its player's view, matchData and isConnected, but no initial state", async () => {
      const { ann, bob, seats, open, settle } = await openTable()
      await eventually('the connection', () => ann.getState().isConnected)
      expect([ann.getState().isActive, bob.getState().isActive]).toEqual([true, false])
      expect(ann.matchData).toEqual(
        PROFILES.map((data, id) => ({ id, name: data.name, data, isConnected: true })),
      )

      ann.moves.add(1)
      await settle()
      expect(bob.getState().G).toEqual({ total: 1, draws: [] })
      expect(open(seats[1]).getInitialState().G).toEqual({ total: 1, draws: [] })
    })

    it('[BGIO-2517] a board learns that the other player has left, and has forfeited', async () => {
      const { ann, seats } = await openTable()
      await seats[1].match.leave()

      await eventually('the end', () => ann.getState().ctx.gameover)
      expect(ann.getState()).toMatchObject({ isActive: false, ctx: { gameover: { winner: '0' } } })
      expect(ann.matchData).toMatchObject([{ isConnected: true }, { isConnected: false }])
    })

    it('[BGIO-2518] quick moves show at once, and the board never steps back', async () => {
      const { ann, bob, settle } = await openTable()
      const totals: number[] = []
      ann.subscribe(() => totals.push(totalOn(ann)))

      for (const amount of [1, 1, 2, 4]) ann.moves.add(amount)
      expect(totalOn(ann)).toBe(8)
      await settle()
      expect([totalOn(ann), totalOn(bob), errors, ann.log.length]).toEqual([8, 8, [], 4])
      expect(totals).toEqual(totals.toSorted((a, b) => a - b))
    })

    it('[BGIO-2518] a rejection takes back its prediction, and the stale moves that follow it', async () => {
      const { ann, bob, settle } = await openTable()
      for (const amount of [2, 13, 4]) ann.moves.add(amount)
      expect([totalOn(ann), coinsOn(ann)]).toEqual([19, { 0: 18 }])

      await settle()
      expect([totalOn(ann), coinsOn(ann), errors]).toEqual([2, { 0: 2 }, [ILLEGAL, STALE]])
      ann.moves.add(1)
      await settle()
      expect([totalOn(ann), totalOn(bob), ann.log.length]).toEqual([3, 3, 2])
    })

    it('[BGIO-2518] a rollback waits for the moves in flight, and restores what a plugin has changed', async () => {
      const { ann, settle } = await openTable()
      ann.moves.add(13)
      await settle()
      expect(coinsOn(ann)).toEqual({})

      ann.moves.add(13)
      ann.moves.shout(2)
      const totals = new Set<number>()
      ann.subscribe(() => totals.add(totalOn(ann)))
      await settle()
      expect([...totals]).toEqual([15, 2])
    })

    it('[BGIO-2519] the server decides a move that has "client: false" or uses random, and an event', async () => {
      const { ann, bob, settle } = await openTable()
      ann.moves.submit(5)
      expect(totalOn(ann)).toBe(0)
      await settle()
      ann.moves.draw()
      expect(ann.getState().G).toEqual({ total: 5, draws: [] })
      await settle()
      ann.events.endTurn()
      await settle()

      expect(ann.getState().G).toEqual({ total: 5, draws: [expect.any(Number)] })
      expect(bob.getState()).toMatchObject({ G: ann.getState().G, isActive: true })
    })

    it('[BGIO-2519] a double click is sent once, unless the move has ignoreStaleStateID', async () => {
      const { ann, bob, settle } = await openTable()
      ann.moves.submit(1)
      ann.moves.submit(1)
      await settle()
      expect([totalOn(bob), errors]).toEqual([1, []])

      ann.moves.toss()
      ann.moves.toss()
      await settle()
      expect([bob.getState().G.draws.length, errors]).toEqual([2, []])
    })

    it("[BGIO-2519] a plugin's action reaches the server each time", async () => {
      const { ann, seats, settle } = await openTable()
      for (const coins of [7, 8, 7]) ann.plugins.purse(coins)
      expect(coinsOn(ann)).toEqual({ 0: 7 })

      await settle()
      expect([coinsOn(ann), seats[0].match.state?.plugins['purse']]).toEqual([{ 0: 7 }, { data: { 0: 7 } }])
    })

    it('[BGIO-2519] undo and redo reach both boards', async () => {
      const { ann, bob, settle } = await openTable()
      ann.moves.add(3)
      ann.undo()
      await settle()
      expect([totalOn(ann), totalOn(bob)]).toEqual([0, 0])

      ann.redo()
      await settle()
      expect([totalOn(ann), totalOn(bob), errors]).toEqual([3, 3, []])
    })

    it('[BGIO-2519] an undefined argument becomes null, and a click event is reported and rolled back', async () => {
      const { ann, settle } = await openTable()
      const click: Record<string, unknown> = { type: 'click' }
      click['target'] = { click }
      ann.moves.add(1, undefined)
      ann.moves.add(2, click)
      expect(totalOn(ann)).toBe(3)

      await settle()
      expect([totalOn(ann), logOn(ann)]).toEqual([1, [['add', [1, null]]]])
      expect(errors).toEqual([expect.stringContaining('click event')])
    })

    it('[BGIO-2520] the log hides redacted arguments from the others, also on a new board', async () => {
      const { ann, bob, seats, open, settle } = await openTable()
      ann.moves.add(1)
      ann.moves.whisper(2)
      await settle()
      const reopened = open(seats[1])
      await eventually('the earlier entries', () => reopened.log.length > 0)

      expect(logOn(ann)).toEqual([
        ['add', [1]],
        ['whisper', [2]],
      ])
      expect(logOn(bob)).toEqual([
        ['add', [1]],
        ['whisper', null],
      ])
      expect(reopened.log).toEqual(bob.log)
    })

    it('[BGIO-2520] each chat message arrives once, even if the client stops and starts again', async () => {
      const { ann, bob } = await openTable()
      bob.sendChatMessage('one')
      await eventually('the first message', () => ann.chatMessages.length > 0)

      ann.stop()
      bob.sendChatMessage({ text: 'two' })
      await eventually('the second message', () => bob.chatMessages.length === 2)
      expect(ann.chatMessages).toHaveLength(1)
      ann.start()
      ann.sendChatMessage(undefined)
      await eventually('the third message', () =>
        [ann, bob].every(({ chatMessages }) => chatMessages.at(-1)?.sender === '0'),
      )

      expect(ann.chatMessages).toEqual(bob.chatMessages)
      expect(ann.chatMessages.map(({ payload }) => payload)).toEqual(['one', { text: 'two' }, null])
      expect(new Set(ann.chatMessages.map(({ id }) => id)).size).toBe(3)
    })
  })

  it("[BGIO-2521] a spectator's board follows a match on a server, and cannot act", async () => {
    const [{ match }] = await seatOnServer(version)
    const spectated = await (await connect(url)).spectate<Rules>(match.id)
    cleanup.defer(() => spectated.stop())
    // With a player's ID, the client predicts the move, so the transport must take it back.
    const [board, impostor] = [openBoard(version, spectated), openBoard(version, spectated, '0')]

    impostor.moves.add(1)
    await eventually('the rollback', () => errors.length > 0 && totalOn(impostor) === 0)
    expect(errors).toEqual([expect.stringContaining('A spectator')])

    await match.move({ move: 'add', args: [2] })
    await eventually('the move', () => totalOn(board) === 2)
    expect(board.getState()).toMatchObject({ isActive: false, isConnected: true })
    expect([board.getState().G, coinsOn(board)]).toEqual([{ total: 2, draws: [] }, {}])
    expect(board.matchData).toMatchObject([{ name: 'Ann' }, { name: 'Bob' }])
  })

  it('[BGIO-2517] matchData has no name for a player whose profile has an object there', () => {
    const rules = fromBoardgameIO(version.engine, {})
    const game = new LocalGame(rules, { players: [{ userId: 'eve', profile: { name: { not: 'text' } } }] })
    const { matchData } = openBoard(version, game.seat('eve') as never, '0')
    game.stop()
    expect(matchData).toMatchObject([{ name: undefined }])
  })

  it('[BGIO-2517] reports a log that cannot be read, and still shows the state', async () => {
    const seat = startLocalGame(version).seat('Ann')
    jest.spyOn(seat, 'readLog').mockImplementation(() => {
      throw new GamemeshError('forbidden', 'No log.', 403)
    })
    const failures: string[] = []
    const board = openBoard(version, seat, '0', { onError: ({ code }) => void failures.push(code) })

    await eventually('the error', () => failures.length > 0)
    expect([failures, board.getState().isActive]).toEqual([['forbidden'], true])
  })

  it('[BGIO-2517] isConnected turns false when the session ends', async () => {
    const [{ match, session }] = await seatOnServer(version)
    const board = openBoard(version, match, '0', { session })
    await eventually('the connection', () => board.getState().isConnected)

    await session?.exit()
    await eventually('the end of the session', () => !board.getState().isConnected)
  })

  it("[BGIO-2522] in pass and play, the board has the view and the log of its current player's seat", async () => {
    const game = startLocalGame(version)
    const board = openBoard(version, (playerID) => game.seat(playerID === '0' ? 'Ann' : 'Bob'), '0')
    board.moves.whisper(2)
    board.moves.finish()
    await eventually("Bob's turn", () => board.getState().ctx.currentPlayer === '1')
    expect([coinsOn(board), logOn(board)[0]]).toEqual([{ 0: 2 }, ['whisper', [2]]])

    board.updatePlayerID('1')
    await nextTask()
    expect([coinsOn(board), logOn(board)[0]]).toEqual([{}, ['whisper', null]])
    board.moves.add(4)
    await eventually("Bob's move", () => game.seat('Ann').state?.G.total === 6)
  })
})

describe('the transport', () => {
  it("[BGIO-2517] notifies the board when the session's connection is lost and restored", async () => {
    const session = new Emitter<Record<string, object>>(['connection', 'ended'])
    const board = openBoard(NEWEST, startLocalGame(NEWEST).seat('Ann'), '0', { session: session as never })
    await nextTask()
    const seen: boolean[] = []
    board.subscribe(() => seen.push(board.getState().isConnected))

    for (const status of ['live', 'reconnecting', 'live']) session.emit('connection', { status })
    await nextTask()
    expect(seen).toEqual([false, true, false, true])
  })

  it('[BGIO-2521] shows a spectator the start, a player who is away, and a failed poll', async () => {
    const { state, players } = startLocalGame(NEWEST).seat('Ann')
    const fields = { state: null, players, away: [], left: [] }
    const spectated = Object.assign(new Emitter<Record<string, object>>(['change', 'error']), fields)
    const board = openBoard(NEWEST, spectated as never)
    const update = async (kind: string, change = {}) => {
      Object.assign(spectated, change).emit(kind, {})
      await nextTask()
    }

    expect(board.getState()).toBeNull()
    await update('change', { state })
    await update('error')
    expect(board.getState().isConnected).toBe(false)

    await update('change', { away: ['Bob'] })
    expect(board.getState().isConnected).toBe(true)
    expect(board.matchData).toMatchObject([{ isConnected: true }, { isConnected: false }])
  })

  it('[BGIO-2517] names a bot, and keeps working if the matchID prop changes', async () => {
    const match = startLocalGame(NEWEST, { bots: { seats: 3 } }).seat('Ann')
    const board = openBoard(NEWEST, match, '0')
    expect(board.matchData[2]).toEqual({ id: 2, name: 'Computer', isConnected: true })

    board.updateMatchID('another')
    board.moves.submit(3)
    await eventually('the move', () => totalOn(board) === 3)
  })

  it('[BGIO-2520] reports a rejected chat message on the console by default', async () => {
    const board = openBoard(NEWEST, startLocalGame(NEWEST, {}).seat('Ann'), '0', { onError: undefined })
    board.sendChatMessage('Hi')
    await nextTask()
    expect(console.error).toHaveBeenCalledWith(expect.objectContaining({ code: 'illegal_move' }))
  })

  it('[BGIO-2515] rejects a LocalGame in place of its seat, and a client that is too old', () => {
    const game = startLocalGame(NEWEST)
    expect(() => gamemeshTransport(game as never)).toThrow('pass game.seat(userId)')
    expect(() => gamemeshTransport(game.seat('Ann'))({ store: {} })).toThrow(
      `needs boardgame.io ${VERSIONS.map(({ name }) => name).join(' to ')}`,
    )
  })
})

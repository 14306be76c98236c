// The rules of chess. Online, they run on the server, so a modified page cannot cheat.
import { Chess, type Color, DEFAULT_POSITION } from 'chess.js'
import type { RulesContext, RulesEvent, RulesLogEntry, RulesOutcome } from 'gamemesh'
import { type Answer, computerName, readLevel, type Task } from './shared/computer.ts'
import {
  canCancel,
  type Game,
  hasClock,
  isToMove,
  type Move,
  opposite,
  type Outcome,
  type Position,
  type Summary,
  timeLeftMs,
} from './shared/game.ts'
import { readField, readString } from './shared/json.ts'
import { readName } from './shared/profile.ts'
import { readTimeControl } from './shared/time-controls.ts'

const FORFEIT_MS = 60_000
/** Keeps the state within 16 KiB. The longest tournament games are less than half as long. */
export const MAX_HALF_MOVES = 1200
/**
 * Stands in for a user ID in the state and the result. No player can have it, because a user ID cannot contain a tab.
 */
const COMPUTER_ID = '\tcomputer'
/** The computer accepts a draw when it is two pawns behind. */
const MAX_SCORE_FOR_DRAW = -200

export interface State {
  game: Game
  userIds: Record<Color, string>
  whiteTeam: number
  /** The hashes of the positions that can still repeat. Without them, every move would replay the game. */
  positions: string[]
  /** A player must move before offering another draw, so that offers cannot be used to distract. */
  hasOfferedDraw: Record<Color, boolean>
}

/** What `reduce` returns. The page infers its types from this, and from `view`, `spectate` and `moves`. */
type Step = RulesOutcome<State, Result, Position, Summary, Task>
type Result = { winner: string | null; reason: Outcome['reason'] }

export type View = ReturnType<typeof view>

export function reduce(state: State | null, event: RulesEvent<Task, Answer>, context: RulesContext): Step {
  if (state === null) return start(context)
  const { nowMs } = context

  switch (event.type) {
    case 'move':
      return handleMove(state, colorOf(state, event.userId), event.move, nowMs)
    case 'answer':
      return handleAnswer(state, event.answer, nowMs)
    case 'away':
      state.game.forfeitAtMs[colorOf(state, event.userId)] = nowMs + FORFEIT_MS
      return playOn(state)
    case 'back':
      delete state.game.forfeitAtMs[colorOf(state, event.userId)]
      return playOn(state)
    case 'leave':
      return leave(state, colorOf(state, event.userId), nowMs)
    case 'timer':
      return finish(state, missedDeadline(state.game), nowMs)
    default:
      return { state }
  }
}

export function view(state: State, userId: string) {
  const myColor = colorOf(state, userId)
  return { ...state.game, myColor, canOfferDraw: allowsDraws(state.game) && !state.hasOfferedDraw[myColor] }
}

/** Exporting this function lets anyone who has the match's ID watch. */
export function spectate({ game }: State): Game {
  return game
}

/** Lists a player's legal moves, from which `gamemesh playtest` and `gamemesh loadtest` choose. */
export function moves(game: View): Move[] {
  return isToMove(game, game.myColor) ? new Chess(game.fen).moves().map((san) => ({ san })) : []
}

function start(context: RulesContext): Step {
  const { players, settings, nowMs } = context
  const isAlone = players.length === 1
  const timeControl = readTimeControl(context)
  if (!timeControl) return { error: 'Choose one of the listed time controls.' }
  if (!isAlone && !players.every(({ ready }) => ready)) return { error: 'Both players must be ready.' }

  const level = readLevel(settings)
  const computer = { userId: COMPUTER_ID, team: 1 - players[0].team, profile: { name: computerName(level) } }
  const seats = isAlone ? [players[0], computer] : players
  const [white, black] = isFirstPlayerWhite(context) ? seats : [seats[1], seats[0]]

  const state: State = {
    game: {
      names: { w: readName(white.profile), b: readName(black.profile) },
      computer: isAlone ? { color: white === computer ? 'w' : 'b', level } : undefined,
      timeControl,
      startedAtMs: nowMs,
      fen: DEFAULT_POSITION,
      turn: 'w',
      history: [],
      lastMove: null,
      clocksMs: { w: timeControl.initialMs, b: timeControl.initialMs },
      turnStartedAtMs: nowMs,
      drawOfferBy: null,
      forfeitAtMs: {},
      outcome: null,
    },
    userIds: { w: white.userId, b: black.userId },
    whiteTeam: white.team,
    positions: [hashPosition(DEFAULT_POSITION)],
    hasOfferedDraw: { w: false, b: false },
  }
  return { ...playOn(state), ...report(state) }
}

/** A rematch swaps the colors. Its players keep their teams, but not their order. */
function isFirstPlayerWhite({ players, previousSummary, random }: RulesContext): boolean {
  if (previousSummary === null) return random() < 0.5
  return players[0].team !== readField(previousSummary, 'whiteTeam')
}

function handleMove(state: State, color: Color, move: unknown, nowMs: number): Step {
  const action = readString(move, 'action')

  switch (action) {
    case 'resign':
      return resign(state, color, nowMs)
    case 'offerDraw':
      return offerDraw(state, color, nowMs)
    case 'acceptDraw':
    case 'declineDraw':
      return respondToDraw(state, color, action === 'acceptDraw', nowMs)
    default:
      return movePiece(state, color, readString(move, 'san') ?? '', nowMs)
  }
}

/** The computer responds to a draw offer after its search, so a player cannot escape a blunder with a quick offer. */
function handleAnswer(state: State, answer: unknown, nowMs: number): Step {
  const score = readField(answer, 'score')
  const isLosing = typeof score === 'number' && score <= MAX_SCORE_FOR_DRAW
  if (state.game.drawOfferBy && isLosing) return finish(state, draw('agreement'), nowMs)

  return movePiece(state, state.game.turn, readString(answer, 'san') ?? '', nowMs)
}

function movePiece(state: State, color: Color, san: string, nowMs: number): Step {
  const { game } = state
  if (color !== game.turn) return { error: 'It is not your turn.' }

  // `chess.move()` cannot validate the move, because it accepts "--", which passes the turn.
  const chess = new Chess(game.fen)
  const legalSan = chess.moves().find((legal) => withoutCheckSign(legal) === withoutCheckSign(san))
  if (!legalSan) return { error: 'That move is not legal.' }

  const move = chess.move(legalSan)
  const { from, to, piece, captured, after } = move
  game.fen = after
  game.history.push(legalSan)
  game.lastMove = { from, to, captured: move.isEnPassant() ? undefined : captured }

  // After a pawn move or a capture, no earlier position can occur again.
  if (piece === 'p' || captured) state.positions = []
  state.positions.push(hashPosition(after))

  // Moving declines the opponent's offer.
  if (game.drawOfferBy !== color) game.drawOfferBy = null
  state.hasOfferedDraw[color] = game.drawOfferBy === color

  pressClock(game, nowMs)
  const outcome = judgePosition(chess, state)
  return { ...(outcome ? finish(state, outcome, nowMs) : playOn(state)), ...report(state) }
}

/** Logs the position for the replay, and summarizes it for the players' lists. */
function report({ game, whiteTeam }: State): { log: RulesLogEntry<Position>[]; summary: Summary } {
  const { fen, lastMove, clocksMs, history, computer } = game

  return {
    log: [{ data: { fen, lastMove, clocksMs } }],
    summary: { whiteTeam, computerLevel: computer?.level, fen, lastMove: describeLastMove(history) },
  }
}

function describeLastMove(history: string[]): string | null {
  if (history.length === 0) return null

  const isByWhite = history.length % 2 === 1
  return `${Math.ceil(history.length / 2)}${isByWhite ? '.' : '…'} ${history.at(-1)}`
}

function pressClock(game: Game, nowMs: number) {
  const { isDaily, initialMs, incrementMs } = game.timeControl

  game.clocksMs[game.turn] = isDaily ? initialMs : timeLeftMs(game, game.turn, nowMs) + incrementMs
  game.turn = opposite(game.turn)
  game.turnStartedAtMs = nowMs
}

function judgePosition(chess: Chess, { game, positions }: State): Outcome | undefined {
  const occurrences = positions.filter((position) => position === positions.at(-1)).length

  if (chess.isCheckmate()) return { winner: opposite(game.turn), reason: 'checkmate' }
  if (chess.isStalemate()) return draw('stalemate')
  if (chess.isInsufficientMaterial()) return draw('insufficientMaterial')
  if (chess.isDrawByFiftyMoves()) return draw('fiftyMoves')
  if (occurrences >= 3) return draw('repetition')
  if (game.history.length >= MAX_HALF_MOVES) return draw('moveLimit')
  return undefined
}

/** The server would count a draw before both first moves as giving up the seat. */
function allowsDraws(game: Game): boolean {
  return !canCancel(game, 'b')
}

function offerDraw(state: State, color: Color, nowMs: number): Step {
  if (!allowsDraws(state.game)) return { error: 'Both players must move before a draw can be offered.' }
  if (state.game.drawOfferBy === opposite(color)) return finish(state, draw('agreement'), nowMs)
  if (state.hasOfferedDraw[color]) return { error: 'Make a move before you offer another draw.' }

  state.game.drawOfferBy = color
  state.hasOfferedDraw[color] = true
  return { state }
}

function respondToDraw(state: State, color: Color, accepts: boolean, nowMs: number): Step {
  if (state.game.drawOfferBy !== opposite(color)) return { error: 'Your opponent has not offered a draw.' }

  state.game.drawOfferBy = null
  return accepts ? finish(state, draw('agreement'), nowMs) : { state }
}

function resign(state: State, color: Color, nowMs: number): Step {
  return finish(state, { winner: opposite(color), reason: 'resignation' }, nowMs)
}

/** A player can cancel a daily lobby just as an opponent joins it, which must not count as a loss. */
function leave(state: State, color: Color, nowMs: number): Step {
  return canCancel(state.game, color) ? finish(state, draw('canceled'), nowMs) : resign(state, color, nowMs)
}

/** A match has one timer, so it is set to the earliest deadline. */
function nextDeadline(game: Game) {
  const { turn, turnStartedAtMs, clocksMs, forfeitAtMs } = game
  const deadlines = [
    {
      loser: turn,
      reason: 'timeout',
      atMs: hasClock(game, turn) ? turnStartedAtMs + clocksMs[turn] : Infinity,
    },
    { loser: 'w', reason: 'disconnect', atMs: forfeitAtMs.w ?? Infinity },
    { loser: 'b', reason: 'disconnect', atMs: forfeitAtMs.b ?? Infinity },
  ] as const

  return deadlines.reduce((earliest, deadline) => (deadline.atMs < earliest.atMs ? deadline : earliest))
}

function missedDeadline(game: Game): Outcome {
  const { loser, reason } = nextDeadline(game)
  const winner = opposite(loser)

  return canCheckmate(game.fen, winner) ? { winner, reason } : draw('timeoutVsInsufficientMaterial')
}

/** A lone knight or bishop can checkmate a king that is trapped by its own pieces, so those pieces count too. */
function canCheckmate(fen: string, color: Color): boolean {
  const chess = new Chess(fen)
  const pieces = chess.board().flat()
  const ownTypes = pieces.flatMap((piece) => (piece?.color === color ? piece.type : []))
  if (ownTypes.length === 1) return false

  // A queen next to its king can always stop such a check, and a rook can stop a bishop's.
  const defenders = ownTypes.includes('n') ? ['q'] : ['q', 'r']
  for (const piece of pieces) {
    if (piece && piece.color !== color && defenders.includes(piece.type)) chess.remove(piece.square)
  }
  return !chess.isInsufficientMaterial()
}

function playOn(state: State): Step {
  const { computer, fen, turn, turnStartedAtMs } = state.game
  const { atMs } = nextDeadline(state.game)
  const timerAtMs = atMs === Infinity ? null : atMs
  if (turn !== computer?.color) return { state, turn: [state.userIds[turn]], timerAtMs }

  // Gamemesh keeps an identical task running, so a player who reconnects does not restart the search.
  return { state, turn: [], timerAtMs, task: { fen, level: computer.level, turnStartedAtMs } }
}

function finish(state: State, outcome: Outcome, nowMs: number): Step {
  const { game, userIds } = state
  game.clocksMs[game.turn] = timeLeftMs(game, game.turn, nowMs)
  game.drawOfferBy = null
  game.forfeitAtMs = {}
  game.outcome = outcome

  return { state, result: { winner: outcome.winner && userIds[outcome.winner], reason: outcome.reason } }
}

function draw(reason: Outcome['reason']): Outcome {
  return { winner: null, reason }
}

function colorOf({ userIds }: State, userId: string): Color {
  return userIds.w === userId ? 'w' : 'b'
}

/** Hashing the FEN ignores an en passant capture that is illegal, as the repetition rule requires. */
function hashPosition(fen: string): string {
  return new Chess(fen).hash()
}

function withoutCheckSign(san: string): string {
  return san.replace(/[+#]$/, '')
}

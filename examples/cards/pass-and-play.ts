// Runs the rules in this page, and shows one seat at a time. Between turns, no seat is shown, so no hand can be drawn
// or animated.
import { GamemeshError } from '@gamemesh/client'
import { LocalGame, type LocalOptions } from '@gamemesh/client/local'
import { afterAnimations } from './animations.ts'
import { element } from './dom.ts'
import { nickname } from './names.ts'
import * as rules from './rules.js'
import { type Game, removeHand, show, showCountdown, showMatch } from './table.ts'

interface Action {
  readonly label: string
  readonly run: () => void
}

let options: LocalOptions & { readonly players: string[] }
/** Undefined once the game has ended or failed. */
let game: LocalGame<typeof rules> | undefined
/** The player whose hand is on the screen. */
let holder: string | undefined
let stopShowing = () => {}

export function passAndPlay(playerCount: number) {
  const players = Array.from({ length: playerCount }, (_, index) => `Player ${index + 1}`)
  options = { players, storageKey: `cards-${playerCount}`, onError: showSaveError }

  element('connection').textContent = 'Pass and play'
  element('invite').hidden = true
  element('leave').hidden = true
  element('menu').hidden = false
  element('restart').onclick = () => confirm('End this game, and deal again?') && startNewGame()
  // The button that shows a hand is where the cards are, so a double-click could play a card or show the next hand.
  addEventListener('click', (event) => event.detail > 1 && event.stopPropagation(), { capture: true })
  play({ resume: true })
}

function play({ resume }: { resume: boolean }) {
  stopGame()
  try {
    game = new LocalGame(rules, { ...options, resume })
    for (const userId of options.players) follow(game, userId)
  } catch (error) {
    if (!(error instanceof GamemeshError)) throw error
    showSaveError(error)
  }
}

function startNewGame() {
  play({ resume: false })
}

function startWithoutSaving() {
  options = { ...options, storageKey: undefined }
  startNewGame()
}

function stopGame() {
  game?.stop()
  game = undefined
}

/** We follow every seat, because a player who misses too many turns gets no more events. */
function follow(followed: LocalGame<typeof rules>, userId: string) {
  const match = followed.seat(userId)
  // Only the holder's seat ends the holder's turn. Another seat could do so before their last move is animated.
  const controlsScreen = () => followed === game && (!holder || holder === userId)

  match.on('change', ({ state }) => {
    // `match.turn` can be ahead of this event, and of the log entries that follow it.
    const keepsTurn = state?.turn === holder
    if (controlsScreen() && !keepsTurn && match.status === 'running') showHandover(followed, match)
  })
  match.on('ended', ({ result }) => {
    if (!controlsScreen() || match.status === 'running') return

    stopGame()
    const status = result ? `${nickname(result.winner)} wins` : 'The game reached its time limit'
    cover(status, lastAction(match), { label: 'Play again', run: startNewGame })
  })
}

function showHandover(running: LocalGame<typeof rules>, match: Game) {
  const [next] = match.turn
  if (!next) return cover('The computer’s turn', lastAction(match))

  const seat = running.seat(next)
  cover(`Pass to ${next}`, lastAction(seat), { label: `Show ${next}’s hand`, run: () => uncover(seat, next) })
  stopShowing = showCountdown(seat)
}

function lastAction({ state }: Game): string {
  return state?.last ? `${nickname(state.last.userId)} ${state.last.action}.` : ''
}

function showSaveError({ code, message }: GamemeshError) {
  stopGame()
  cover('The game has stopped', message, remedyFor(code))
}

function remedyFor(code: string): Action {
  if (code === 'save_conflict') return { label: 'Continue here', run: () => play({ resume: true }) }
  if (code === 'save_failed') return { label: 'Start a game without saving', run: startWithoutSaving }
  return { label: 'Start a new game', run: startNewGame }
}

/** Stops showing the seat at once, and covers the table when the cards that are in the air have landed. */
function cover(status: string, detail: string, action?: Action) {
  stopShowing()
  holder = undefined
  document.body.inert = true

  afterAnimations(() => {
    removeHand()
    document.body.inert = false
    show('covered', status, detail)
    Object.assign(element('continue'), { hidden: !action, textContent: action?.label, onclick: action?.run })
    element('timer').hidden = !game
    element('restart').hidden = !game
    // If the button had the focus, a second press of Enter would show the next player's hand.
    element('status').focus()
  })
}

function uncover(match: Game, userId: string) {
  stopShowing()
  holder = userId
  stopShowing = showMatch(match, userId)
  element('status').focus()
}

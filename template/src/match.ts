import type { GamemeshError, Match } from '@gamemesh/client'
import type * as rules from '../rules.ts'
import { disableBoard, drawBoard, prepareBoard } from './board.ts'
import { element, showScreen } from './screen.ts'

const COLORS = ['Red', 'Yellow']

let countdown: number | undefined

/** Keeps the page up to date until the match ends, online or offline. */
export function showMatch(match: Match<typeof rules>, me: string, isPassAndPlay = false) {
  clearInterval(countdown)
  countdown = window.setInterval(() => showCountdown(match), 100)
  let names = { mine: 'You', theirs: 'Opponent' }
  prepareBoard(match.id)
  element('resign').onclick = () => match.leave().catch(showRejection)

  match.on('change', ({ state: view }) => {
    if (!view) return

    // Two players at one screen are named after their discs, because "you" could mean either of them.
    if (isPassAndPlay) names = { mine: COLORS[view.mySeat], theirs: COLORS[1 - view.mySeat] }
    else if (view.hasComputer) names.theirs = 'Computer'

    drawBoard(view, (column) => match.move(column).catch(showRejection))
    showPlayers()

    const mover = match.turn.includes(me) ? names.mine : names.theirs
    const status = mover === 'You' ? 'Your turn' : `${mover}’s turn`
    showScreen('playing', status, `Line up four discs to ${view.hasComputer ? 'beat the computer' : 'win'}.`)
  })

  match.on('roster', showPlayers)

  match.on('ended', ({ reason, result }) => {
    disableBoard()

    if (result?.winner === null) showScreen('result', 'Draw', 'The board is full.')
    else if (result) showWinner(result.winner === me, result.reason)
    else if (reason === 'left') showWinner(false, 'resigned')
    else showScreen('result', 'Game over', 'The match ended without a result.')
  })

  function showPlayers() {
    if (!match.state) return

    const { mySeat } = match.state
    const isAway = match.away.some((userId) => userId !== me)
    // In pass-and-play, the names stay in place when the turn passes.
    const [myLabel, theirLabel] = isPassAndPlay && mySeat === 1 ? ['opponent', 'me'] : ['me', 'opponent']
    showPlayer(myLabel, mySeat, names.mine)
    showPlayer(theirLabel, 1 - mySeat, isAway ? 'Away' : names.theirs)
  }

  function showWinner(hasWon: boolean, reason: rules.Result['reason']) {
    const [winner, loser] = hasWon ? [names.mine, names.theirs] : [names.theirs, names.mine]

    if (isPassAndPlay) showScreen('result', `${winner} wins!`, describeLoss(loser, reason))
    else if (hasWon) showScreen('result', 'You win!', describeLoss('Your opponent', reason))
    else showScreen('result', 'You lose', describeLoss('You', reason))
  }
}

function showPlayer(id: string, seat: number, name: string) {
  element(id).dataset.seat = String(seat)
  element(id).textContent = name
}

/** Reaching the deadline is not final: just after a reconnect, the server can give back the time of an outage. */
function showCountdown(match: Match<typeof rules>) {
  // Match time stands still during an outage, and does not depend on this device's clock.
  const nowMs = match.nowMs()
  if (!match.state || nowMs === undefined) return

  const seconds = Math.ceil((match.state.deadlineMs - nowMs) / 1000)
  element('timer').textContent = seconds > 0 ? String(seconds) : '…'
  element('timer').classList.toggle('urgent', seconds <= 10)
}

function describeLoss(loser: string, reason: rules.Result['reason']): string {
  if (reason === 'timeout') return `${loser} ran out of time.`
  if (reason === 'resigned') return `${loser} resigned.`
  return 'Four in a row.'
}

function showRejection(error: GamemeshError) {
  if (error.code !== 'match_ended') element('detail').textContent = error.message
}

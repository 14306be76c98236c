import type { GamemeshError, Match } from '@gamemesh/client'
import type * as rules from '../rules.ts'
import { clearBoard, disableBoard, drawBoard } from './board.ts'
import { element, showScreen } from './screen.ts'

/** Keeps the page up to date until the match ends. */
export function showMatch(match: Match<typeof rules>, me: string) {
  const countdown = setInterval(() => showCountdown(match), 100)
  clearBoard()
  element('resign').onclick = () => match.leave().catch(showRejection)

  match.on('change', ({ state: view }) => {
    if (!view) return

    element('me').dataset.seat = String(view.mySeat)
    element('opponent').dataset.seat = String(1 - view.mySeat)
    drawBoard(view, (column) => match.move(column).catch(showRejection))
    showOpponent(match, me)

    const status = match.turn.includes(me) ? 'Your turn' : `${opponentName(match)}’s turn`
    showScreen('playing', status, `Line up four discs to ${view.hasComputer ? 'beat the computer' : 'win'}.`)
  })

  match.on('roster', () => showOpponent(match, me))

  match.on('ended', ({ reason, result }) => {
    clearInterval(countdown)
    disableBoard()

    if (result) showResult(result, me)
    else if (reason === 'left') showScreen('result', 'You lose', 'You resigned.')
    else showScreen('result', 'Game over', 'The match ended without a result.')
  })
}

function opponentName(match: Match<typeof rules>): string {
  return match.state?.hasComputer ? 'Computer' : 'Opponent'
}

function showOpponent(match: Match<typeof rules>, me: string) {
  element('opponent').textContent = match.away.some((userId) => userId !== me) ? 'Away' : opponentName(match)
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

function showResult({ winner, reason }: rules.Result, me: string) {
  const loser = winner === me ? 'Your opponent' : 'You'
  const details = {
    line: 'Four in a row.',
    draw: 'The board is full.',
    timeout: `${loser} ran out of time.`,
    resigned: `${loser} resigned.`,
  }

  if (winner === null) showScreen('result', 'Draw', details[reason])
  else showScreen('result', winner === me ? 'You win!' : 'You lose', details[reason])
}

function showRejection(error: GamemeshError) {
  if (error.code !== 'match_ended') element('detail').textContent = error.message
}

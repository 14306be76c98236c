// Runs the rules in the page. This import of rules.ts publishes them; README.md shows how to remove it.
import { GamemeshError } from '@gamemesh/client'
import { LocalGame } from '@gamemesh/client/local'
import * as rules from '../rules.ts'
import { showMatch } from './match.ts'
import { element, showError } from './screen.ts'

/** Resumes this mode's saved game, or starts a new one. */
export function playLocally(mode: string, { resume = true, save = true } = {}) {
  const isPassAndPlay = mode === 'pass'
  // As online, the computer takes an empty seat.
  const players = isPassAndPlay ? ['one', 'two'] : ['one']
  const storageKey = save ? `four in a row ${mode}` : undefined
  const onError = (error: Error) => showSaveError(error, mode)

  try {
    const game = new LocalGame(rules, { players, storageKey, resume, onError })
    // A player who has resigned no longer sees the board, so prefer one who is still in the match.
    const viewer = players.find((userId) => game.seat(userId).state) ?? 'one'
    takeSeat(game, viewer, isPassAndPlay)

    element('again').onclick = () => {
      game.restart()
      takeSeat(game, 'one', isPassAndPlay)
    }
  } catch (error) {
    showSaveError(error as Error, mode)
  }
}

/** Shows the match as this player sees it, until it is another player's turn. */
function takeSeat(game: LocalGame<typeof rules>, userId: string, isPassAndPlay: boolean) {
  const match = game.seat(userId)
  showMatch(match, userId, isPassAndPlay)

  match.on('change', () => {
    const [next] = match.turn
    if (!next || next === userId) return

    match.close()
    takeSeat(game, next, isPassAndPlay)
  })
}

/** "Try again" reloads the page, which continues from the last save. If that cannot help, this offers a new game. */
function showSaveError(error: Error, mode: string) {
  showError(error)
  element('recover').hidden = true
  if (!(error instanceof GamemeshError)) return

  if (error.code === 'save_failed') offer('New game without saving', () => playLocally(mode, { save: false }))
  if (error.code === 'save_damaged' || error.code === 'save_incompatible')
    offer('New game', () => playLocally(mode, { resume: false }))
}

function offer(label: string, action: () => void) {
  const button = element('recover')
  button.textContent = label
  button.onclick = action
  button.hidden = false
}

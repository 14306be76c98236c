import type { View } from '../rules.ts'
import { element } from './screen.ts'

const board = element('board')

/** Updates the existing elements, so that the keyboard focus stays and only new discs are animated. */
export function drawBoard(view: View, play: (column: number) => unknown) {
  if (board.childElementCount === 0)
    board.append(...view.board.map((cells, column) => createColumn(column, cells.length)))

  for (const [column, cells] of view.board.entries()) {
    const button = board.children[column] as HTMLElement
    button.onclick = () => {
      if (button.getAttribute('aria-disabled') === 'false') play(column)
    }
    button.setAttribute('aria-disabled', String(!view.playableColumns.includes(column)))
    button.setAttribute('aria-description', describeColumn(cells, view.mySeat))

    for (const [row, seat] of cells.entries()) {
      if (seat === null) button.children[row].removeAttribute('data-seat')
      else button.children[row].setAttribute('data-seat', String(seat))
    }
  }

  for (const { column, row } of view.winningLine)
    board.children[column].children[row].classList.add('winning')
}

export function disableBoard() {
  for (const button of board.children) button.setAttribute('aria-disabled', 'true')
}

/** Clears the board, unless it already shows this match from the other player's seat. */
export function prepareBoard(matchId: string) {
  if (board.dataset.match !== matchId) board.replaceChildren()
  board.dataset.match = matchId
}

function createColumn(column: number, rows: number): HTMLElement {
  const button = document.createElement('button')
  button.setAttribute('aria-label', `Column ${column + 1}`)
  button.append(...Array.from({ length: rows }, () => document.createElement('span')))
  return button
}

/** Lists the discs for screen readers, from the bottom up. */
function describeColumn(cells: (number | null)[], mySeat: number): string {
  const discs = cells.filter((seat) => seat !== null)
  return discs.map((seat) => (seat === mySeat ? 'yours' : 'theirs')).join(', ') || 'empty'
}

import { useEffect, useRef } from 'react'

/** The board shows the position after `shownMoves` half moves. */
export function MoveList({ history, shownMoves }: { history: string[]; shownMoves: number }) {
  const list = useRef<HTMLOListElement>(null)
  const fullMoves = history.flatMap((san, index) => (index % 2 === 0 ? [[san, history[index + 1]]] : []))

  useEffect(() => {
    if (list.current) centerCurrentMove(list.current)
  }, [shownMoves])

  return (
    <ol ref={list} className="moves" aria-label="Moves" aria-live="polite" tabIndex={0}>
      {fullMoves.map(([white, black], index) => (
        <li key={index}>
          <span className="hint">{index + 1}.</span>
          <span aria-current={shownMoves === 2 * index + 1}>{white}</span>
          {black && <span aria-current={shownMoves === 2 * index + 2}>{black}</span>}
        </li>
      ))}
    </ol>
  )
}

/** `scrollIntoView()` would also scroll the page away from the board. */
function centerCurrentMove(list: HTMLElement) {
  const { offsetLeft = 0, offsetTop = 0 } = list.querySelector<HTMLElement>('[aria-current="true"]') ?? {}
  list.scrollTo(offsetLeft - list.clientWidth / 2, offsetTop - list.clientHeight / 2)
}

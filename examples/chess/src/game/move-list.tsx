import { useEffect, useRef } from 'react'

export function MoveList({ history }: { history: string[] }) {
  const list = useRef<HTMLOListElement>(null)
  const fullMoves = history.flatMap((san, index) => (index % 2 === 0 ? [[san, history[index + 1]]] : []))

  useEffect(() => {
    list.current?.scrollTo(list.current.scrollWidth, list.current.scrollHeight)
  }, [history.length])

  return (
    <ol ref={list} className="moves" aria-label="Moves" aria-live="polite" tabIndex={0}>
      {fullMoves.map(([white, black], index) => (
        <li key={index}>
          <span className="hint">{index + 1}.</span>
          <span>{white}</span>
          {black && <span>{black}</span>}
        </li>
      ))}
    </ol>
  )
}

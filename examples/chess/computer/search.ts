// Runs in a worker, so that a search blocks neither the server nor the page.
import { Chess } from 'chess.js'
import { ai } from 'js-chess-engine'
import type { Answer, Task } from '../shared/computer.ts'

/**
 * `maxDepth` is how many half moves the engine looks ahead, and `quiescence` is how many captures it follows after
 * those. It may choose a move whose score is up to `randomness` below the best.
 */
const STRENGTHS = {
  Easy: { maxDepth: 1, quiescence: 0, randomness: 50 },
  Medium: { maxDepth: 2, quiescence: 2, randomness: undefined },
  Hard: { maxDepth: 10, quiescence: 4, randomness: undefined },
}

/**
 * The search goes one half move deeper only if it has visited fewer positions than this, which keeps it within about
 * two seconds. With a limit on time, a busy server would play weaker moves.
 */
const MAX_NODES_TO_DEEPEN = 10_000

export default function chooseMove(task: Task): Answer {
  const { move, bestScore = 0 } = search(task)
  const [[from, to]] = Object.entries(move)
  // The engine always promotes to a queen.
  const { san } = new Chess(task.fen).move({ from: from.toLowerCase(), to: to.toLowerCase(), promotion: 'q' })
  return { san, score: bestScore }
}

function search({ fen, level }: Task) {
  const { maxDepth, quiescence, randomness } = STRENGTHS[level]

  for (let base = 1; ; base++) {
    // The engine cannot be interrupted, and its extensions would make the cost of a depth unpredictable.
    const depth = { base, quiescence, extended: 0, check: false }
    const result = ai(fen, { depth, randomness, play: false, analysis: true })
    if (base === maxDepth || (result.nodesSearched ?? Infinity) >= MAX_NODES_TO_DEEPEN) return result
  }
}

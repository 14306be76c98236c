// A quiz in which every player can answer until the round's deadline. A move is the number of the round, or a wave.
import type { RulesContext, RulesEvent, RulesOutcome } from '#src/backend/index.ts'

const ROUND_MS = 4_000

export interface Quiz {
  readonly round: number
  readonly deadlineMs: number
  readonly answers: number
}

export function reduce(quiz: Quiz | null, event: RulesEvent, { nowMs }: RulesContext): RulesOutcome<Quiz> {
  if (!quiz || event.type === 'timer') {
    const deadlineMs = nowMs + ROUND_MS
    return { state: { round: (quiz?.round ?? 0) + 1, deadlineMs, answers: 0 }, timerAtMs: deadlineMs }
  }

  if (event.type !== 'move' || event.move === 'wave') return { state: quiz }
  if (event.move !== quiz.round) return { error: 'The round is over.' }
  return { state: { ...quiz, answers: quiz.answers + 1 } }
}

export function view(quiz: Quiz): Quiz {
  return quiz
}

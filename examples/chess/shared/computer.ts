import { readString } from './json.ts'

export const LEVELS = ['Easy', 'Medium', 'Hard'] as const
export type Level = (typeof LEVELS)[number]

/** What the rules request when it is the computer's turn. */
export interface Task {
  fen: string
  level: Level
  turnStartedAtMs: number
}

export interface Answer {
  san: string
  /** How far the computer thinks it is ahead, in hundredths of a pawn. */
  score: number
}

/** Quick play has no settings, so it gets the default level. */
export function readLevel(settings: unknown): Level {
  return LEVELS.find((level) => level === readString(settings, 'level')) ?? 'Medium'
}

export function computerName(level: Level): string {
  return `Computer (${level})`
}

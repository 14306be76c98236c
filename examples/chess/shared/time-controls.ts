import { readString } from './json.ts'

const DAY_MS = 24 * 3_600_000

export interface TimeControl {
  id: string
  label: string
  initialMs: number
  incrementMs: number
  /** In daily chess, a player has `initialMs` for every move, and cannot save up time. */
  isDaily: boolean
}

export const LIVE_QUEUE = 'chess'
export const QUICK_PLAY = live('Blitz', 3, 2)
export const AGAINST_COMPUTER = live('Rapid', 10, 0)

/** What the host of a live lobby can choose. */
export const TIME_CONTROLS = [
  live('Bullet', 1, 0),
  live('Bullet', 2, 1),
  QUICK_PLAY,
  live('Blitz', 5, 0),
  AGAINST_COMPUTER,
  live('Rapid', 15, 10),
]

/** Each pace has its own queue, so that a stranger who comes later gets the pace that they chose. */
export const DAILY_QUEUES = new Map([
  ['daily-1', daily('1 day', DAY_MS)],
  ['daily-3', daily('3 days', 3 * DAY_MS)],
])

/** Returns undefined if the host of a live lobby has sent invalid settings. */
export function readTimeControl(match: { queue: string; settings: unknown }): TimeControl | undefined {
  if (DAILY_QUEUES.has(match.queue)) return DAILY_QUEUES.get(match.queue)
  if (match.settings === null) return QUICK_PLAY
  return TIME_CONTROLS.find(({ id }) => id === readString(match.settings, 'timeControl'))
}

export function describeTimeControl({ id, label, isDaily }: TimeControl): string {
  return isDaily ? `${id} per move` : `${label} ${id}`
}

function live(label: string, minutes: number, seconds: number): TimeControl {
  const id = `${minutes}+${seconds}`
  return { id, label, initialMs: minutes * 60_000, incrementMs: seconds * 1000, isDaily: false }
}

function daily(id: string, moveMs: number): TimeControl {
  return { id, label: 'Daily', initialMs: moveMs, incrementMs: 0, isDaily: true }
}

import { readString } from './json.ts'

export interface TimeControl {
  id: string
  label: string
  initialMs: number
  incrementMs: number
}

export const QUICK_PLAY = timeControl('Blitz', 3, 2)

export const TIME_CONTROLS = [
  timeControl('Bullet', 1, 0),
  timeControl('Bullet', 2, 1),
  QUICK_PLAY,
  timeControl('Blitz', 5, 0),
  timeControl('Rapid', 10, 0),
  timeControl('Rapid', 15, 10),
]

/** Returns undefined if the host has sent invalid settings. */
export function readTimeControl(settings: unknown): TimeControl | undefined {
  if (settings === null) return QUICK_PLAY
  return TIME_CONTROLS.find(({ id }) => id === readString(settings, 'timeControl'))
}

function timeControl(label: string, minutes: number, seconds: number): TimeControl {
  return { id: `${minutes}+${seconds}`, label, initialMs: minutes * 60_000, incrementMs: seconds * 1000 }
}

import { once } from 'node:events'
import type { BackgroundProcess } from './server-process.ts'

/** With these flags, a process adds the variable CLOCK_OFFSET_MS to its wall clock. */
export const SHIFTED_CLOCK_FLAGS = ['--import', new URL('shift-clock.js', import.meta.url).href]

/** Moves the clocks of such a process. If both move, time has passed. If only the wall clock moves, it has jumped. */
export async function shiftClocks({ child }: BackgroundProcess, by: { wallMs: number; monotonicMs: number }) {
  child.send(by)
  await once(child, 'message')
}

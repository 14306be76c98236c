/** With these flags, a process adds the variable CLOCK_OFFSET_MS to its wall clock. */
export const SHIFTED_CLOCK_FLAGS = ['--import', new URL('shift-clock.js', import.meta.url).href]

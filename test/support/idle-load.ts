import type { ServerLoad } from '#src/backend/admission/server-load.ts'

/** Stands in for the `ServerLoad` of a server without load. A test sets the signals that it needs. */
export function idleLoad(): { -readonly [Signal in keyof ServerLoad]: ServerLoad[Signal] } {
  return {
    isSaturated: false,
    isLoopSaturated: false,
    isStoreSaturated: false,
    sustainedAtMs: -Infinity,
    sustainedSinceMs: undefined,
    highPriorityLateAtMs: -Infinity,
    isHighPriorityLate: false,
    ratio: 0,
    idleMs: () => 0,
    longTurnMs: () => 0,
    start() {},
  }
}

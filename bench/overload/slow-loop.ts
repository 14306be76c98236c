// Loaded into a server with `--import`. On request, it makes every turn of the event loop slow, as a long queue of work
// does. Suspending a server that has few players would not do, because the server would count that time as idle.
export interface SlowLoopMessage {
  /** Zero restores the normal speed. */
  readonly blockMs: number
}

/** Load builds up over time, so the turns reach their full length only after this long. */
const RAMP_MS = 6_000
const NEVER_NOTIFIED = new Int32Array(new SharedArrayBuffer(4))

let nextTurn: NodeJS.Immediate | undefined

process.on('message', ({ blockMs }: Partial<SlowLoopMessage>) => {
  clearImmediate(nextTurn)
  if (!blockMs) return

  const startMs = performance.now()
  const block = () => {
    const progress = Math.min(1, (performance.now() - startMs) / RAMP_MS)
    // Blocks the thread without using CPU time.
    Atomics.wait(NEVER_NOTIFIED, 0, 0, progress * blockMs)
    nextTurn = setImmediate(block)
  }
  block()
})

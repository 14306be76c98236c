import { startedByNpm } from '../platform/config/env.ts'

/**
 * One Ctrl-C arrives several times: the terminal sends it to every process of the group, and npm and the launcher pass
 * on their copies. What comes within this time is the same key press.
 */
const SIGNAL_DEBOUNCE_MS = 500

/** Calls `first` at the first stop signal and `again` at each later one. Returns a function that stops listening. */
export function onStopSignals(
  first: () => void,
  again: () => void,
  nowMs: () => number = () => performance.now(),
): () => void {
  let firstAtMs: number | undefined
  const listener = () => {
    if (firstAtMs === undefined) {
      firstAtMs = nowMs()
      first()
    } else if (nowMs() - firstAtMs > SIGNAL_DEBOUNCE_MS) {
      again()
    }
  }
  process.on('SIGINT', listener)
  process.on('SIGTERM', listener)
  return () => {
    process.off('SIGINT', listener)
    process.off('SIGTERM', listener)
  }
}

/** How soon after npm's end a command that npm had started begins to stop. */
const NPM_CHECK_MS = 500

/**
 * A process that was started with an IPC channel (by `gamemesh up`, or by `bin/gamemesh.js` on an old Node) stops as if
 * by SIGTERM when the other end is gone, however that ended: no orphan keeps the ports.
 */
export function stopWithParent(): void {
  const stop = () => void process.kill(process.pid, 'SIGTERM')
  const startedWithChannel = 'connected' in process
  if (!startedWithChannel) return stopWithNpm(stop)
  // The parent may have died while this process was still loading.
  if (!process.connected) return stop()
  process.once('disconnect', stop)
  // Waiting for that must not keep a process alive that has nothing else to do.
  process.channel?.unref()
}

/** A SIGTERM to `npm start` ends npm and its shell without a signal to the command, which only sees a new parent. */
function stopWithNpm(stop: () => void): void {
  if (!startedByNpm()) return
  const shell = process.ppid
  const timer = setInterval(() => {
    if (process.ppid === shell) return
    clearInterval(timer)
    stop()
  }, NPM_CHECK_MS)
  timer.unref()
}

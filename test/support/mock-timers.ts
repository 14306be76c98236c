import { mock } from 'node:test'

type Options = Parameters<typeof mock.timers.enable>[0]

/**
 * Like `mock.timers.enable`, but real timers can still be cleared. Call `mock.timers.reset` to undo it.
 *
 * Test files share a process, so a `fetch` connection from an earlier test can close while timers are mocked. If its
 * keep-alive timer is not cleared, the timer fires in a later test, for a connection that no longer exists.
 */
export function enableMockTimers(options: Options): void {
  const clearRealTimer = clearTimeout
  const probe = setTimeout(() => {})
  clearRealTimer(probe)
  mock.timers.enable(options)
  if (clearTimeout === clearRealTimer) return
  const clearMockTimer = clearTimeout
  globalThis.clearTimeout = (timer) =>
    (timer instanceof probe.constructor ? clearRealTimer : clearMockTimer)(timer)
}

import { setImmediate } from 'node:timers/promises'
import type { Pausable } from '../pausable.ts'

/**
 * Lets the event loop run, and then throws if the signal is aborted. Calls of the rules are synchronous, so without
 * this, a playtest could neither handle Ctrl-C nor show its progress.
 */
export async function yieldOrAbort(signal: AbortSignal): Promise<void> {
  await setImmediate()
  signal.throwIfAborted()
}

export async function runWithPauses(check: Pausable, signal: AbortSignal): Promise<void> {
  for (const _ of check) await yieldOrAbort(signal)
}

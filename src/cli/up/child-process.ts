import type { ChildProcess } from 'node:child_process'
import { extname, join } from 'node:path'
import { pathToFileURL } from 'node:url'

const REGISTER = join(import.meta.dirname, `../../backend/rules-vm/register${extname(import.meta.filename)}`)
/** Node's arguments for running a studio's program with `gamemesh/register`. */
export const REGISTER_ARGS = ['--import', pathToFileURL(REGISTER).href]

/**
 * Requests a graceful shutdown of a `gamemesh` process by closing its IPC channel (see `stopWithParent`). SIGTERM would
 * kill the process immediately on Windows.
 */
export function requestStop(child: ChildProcess): void {
  if (child.connected) child.disconnect()
}

/**
 * Resolves when the process has exited and its output has been read. Use this instead of the `close` event, which Node
 * never emits after `requestStop`.
 */
export async function untilEnded(child: ChildProcess): Promise<void> {
  const isRunning = child.exitCode === null && child.signalCode === null
  // A process that fails to start emits only `close`.
  if (isRunning) await new Promise((resolve) => child.once('exit', resolve).once('close', resolve))

  for (const output of [child.stdout, child.stderr]) {
    if (output && !output.closed) await new Promise((resolve) => output.once('close', resolve))
  }
}

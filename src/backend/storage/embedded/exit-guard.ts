// Keeps a process from hanging if it exits during a transaction.
//
// lmdb-js takes the write lock on a thread of Node's pool, and that thread then waits for the event loop to run the
// transaction's callback. If a studio's hook throws or calls `process.exit` at that moment, Node stops the event loop
// and waits for its pool. Each now waits for the other forever: the process ignores SIGTERM, and keeps every other
// server from writing. lmdb-js has no way to cancel the wait, and an `exit` listener cannot run the event loop.
//
// So the process replaces itself with one that only exits. That ends all threads and releases the lock. To LMDB it is
// an ordinary crash: the transaction is either complete or absent, and nothing in it has been acknowledged.
import { writeSync } from 'node:fs'
import { inspect } from 'node:util'

const STDERR = 2

let pendingTransactions = 0

/** Runs a transaction, during which the process can still exit. */
export async function withExitGuard<T>(transact: () => Promise<T>): Promise<T> {
  // Adding the listener this late lets the application's own `exit` listeners run first.
  if (pendingTransactions++ === 0) process.on('uncaughtExceptionMonitor', printFatalError).on('exit', exitNow)
  try {
    return await transact()
  } finally {
    if (--pendingTransactions === 0)
      process.off('uncaughtExceptionMonitor', printFatalError).off('exit', exitNow)
  }
}

/** Node would print the error only after the `exit` listeners, and `exitNow` never returns. */
function printFatalError(error: unknown): void {
  const isHandled =
    process.listenerCount('uncaughtException') > 0 || process.hasUncaughtExceptionCaptureCallback()
  if (isHandled) return
  try {
    writeSync(STDERR, `${inspect(error)}\n`)
  } catch {
    // If this listener threw, Node would skip the `exit` listeners.
  }
}

function exitNow(status: number): void {
  const { execPath, exitCode = status } = process
  try {
    // Unlike a signal, this keeps the exit status, and also ends a container's first process. The environment is empty,
    // so that NODE_OPTIONS cannot load anything.
    process.execve?.(execPath, [execPath, '--eval', `process.exit(${exitCode})`], {})
  } finally {
    // Windows has no `execve`. There, this call exits with status 1.
    process.kill(process.pid, 'SIGKILL')
  }
}

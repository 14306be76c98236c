// Gives every test and hook a timeout, which jest-light-runner does not do. As usual in Jest, the last argument
// of `it` or of a hook overrides the default.
import { addEventHandler } from 'jest-circus'

/**
 * Generous, so that a busy machine never reaches it, and the more specific error of a helper's own limit comes first.
 */
const DEFAULT_TIMEOUT_MS = 600_000

// Keeps the real functions, because some tests replace the timers.
const { setTimeout, clearTimeout } = globalThis

interface TestOrHook {
  fn: (...args: never[]) => unknown
  readonly timeout?: number | null | undefined
}

// Jest's own handler runs first, so the new test or hook is the last one in its block.
addEventHandler((event, { currentDescribeBlock: block }) => {
  const test = block.children.at(-1)
  if (event.name === 'add_test' && test?.type === 'test') addTimeout(test)

  const hook = block.hooks.at(-1)
  if (event.name === 'add_hook' && hook) addTimeout(hook)
})

function addTimeout(entry: TestOrHook): void {
  const { fn } = entry
  if (fn.length > 0) throw new Error('Return a promise instead of taking a "done" callback.')

  const timeoutMs = entry.timeout ?? DEFAULT_TIMEOUT_MS
  entry.fn = async () => {
    const { promise: timeout, reject } = Promise.withResolvers()
    const timer = setTimeout(() => reject(new Error(`Exceeded the timeout of ${timeoutMs} ms.`)), timeoutMs)
    try {
      await Promise.race([fn(), timeout])
    } finally {
      clearTimeout(timer)
    }
  }
}

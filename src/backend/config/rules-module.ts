import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { pathToFileURL } from 'node:url'
import { types } from 'node:util'
import { errorMessage, isError } from '../../base/errors.ts'
import type { Queue } from '../matchmaking/queue.ts'

/** Loads a queue's rules. The module loads synchronously, so it cannot use top-level `await`. */
export function loadRules(path: string, report: (message: string) => void): Queue['rules'] {
  try {
    const digest = createHash('sha256').update(readFileSync(path)).digest('hex')
    const { reduce, view } = createRequire(import.meta.url)(path)
    for (const [name, exported] of Object.entries({ reduce, view }))
      if (typeof exported !== 'function' || types.isAsyncFunction(exported))
        throw new TypeError(`it must export a synchronous function named ${name}`)
    return { reduce, view, digest }
  } catch (error) {
    report(
      `the rules module ${path} cannot be loaded: ${errorMessage(error).split('\n')[0]}${findLine(error, path)}`,
    )
    return undefined
  }
}

function findLine(error: unknown, path: string): string {
  const stack = (isError(error) && error.stack) || ''
  // A stack names an ES module by its URL, which differs from the path on Windows or if the path has a space.
  const afterName = stack.split(path)[1] ?? stack.split(pathToFileURL(path).pathname)[1] ?? ''
  const [, line] = /^:(\d+)/.exec(afterName) ?? []
  if (line !== undefined) return ` (line ${line})`
  return error instanceof SyntaxError ? '; to find the line, run "node --check" on the file' : ''
}

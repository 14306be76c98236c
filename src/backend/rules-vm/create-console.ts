import { Console } from 'node:console'
import { Writable } from 'node:stream'
import { format } from 'node:util'

/** Takes a function, so that a line that is dropped is never formatted. */
export type Print = (describe: () => string) => void

export function createProductionConsole(print: Print): Partial<Console> {
  const log = (...values: unknown[]) => print(() => format(...values))
  return { debug: log, log, info: log, warn: log, error: log }
}

/** Has all of Node's methods, and shortens neither objects, arrays nor strings. */
export function createDevelopmentConsole(print: Print): Console {
  const stdout = new Writable({
    write(chunk: Buffer, _encoding, done) {
      print(() => String(chunk).replace(/\n$/, ''))
      done()
    },
  })
  return new Console({ stdout, inspectOptions: { depth: null, maxArrayLength: null, maxStringLength: null } })
}

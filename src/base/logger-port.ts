import { errorMessage, isError } from './errors.ts'

/** The levels, from most to least verbose. */
export const LOG_LEVELS = ['debug', 'info', 'warn', 'error'] as const
export type LogLevel = (typeof LOG_LEVELS)[number]

/** The structured fields of a log line. Use a fixed set of keys, and never include secrets. */
export type LogFields = Readonly<Record<string, string | number | boolean | null | undefined>>

/** A structured logger. `child` returns a logger that adds its fields to every line. */
export interface Logger {
  debug(message: string, fields?: LogFields): void
  info(message: string, fields?: LogFields): void
  warn(message: string, fields?: LogFields): void
  error(message: string, fields?: LogFields): void
  child(fields: LogFields): Logger
}

export const silentLogger: Logger = {
  debug: () => {},
  info: () => {},
  warn: () => {},
  error: () => {},
  child: () => silentLogger,
}

/** Logs an unexpected error that a top-level handler caught. */
export function logUnexpected(log: Logger, error: unknown): void {
  log.error('unexpected error; the server keeps running', {
    error: errorMessage(error),
    stack: isError(error) ? error.stack : undefined,
    remedy: 'this is a bug in Gamemesh; please report it with this log line',
  })
}

/** Creates a logger for CLI commands. The logger prints only errors and their stack traces. */
export function errorOnlyLogger(write: (line: string) => void, boundFields: LogFields = {}): Logger {
  return {
    ...silentLogger,
    error(message, fields) {
      const id = boundFields['request_id']
      write(`${message}: ${fields?.['error']}${id === undefined ? '' : ` (request_id ${id})`}`)
      const stack = fields?.['stack']
      if (typeof stack === 'string') write(stack)
    },
    child: (fields) => errorOnlyLogger(write, { ...boundFields, ...fields }),
  }
}

import { constants, fstatSync, openSync, write, writeSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { type Logger as PinoLogger, type LoggerOptions, pino, stdTimeFunctions } from 'pino'
import type { LogFields, LogLevel, Logger } from '../base/logger-port.ts'

const STDOUT = 1
/** Lines are buffered for this long and then written in one batch. */
const FLUSH_INTERVAL_MS = 20
const FLUSH_THRESHOLD_LENGTH = 64 * 1024
/** When the buffer reaches this length, new lines are dropped until the reader of stdout catches up. */
const MAX_BUFFER_LENGTH = 16 * 1024 * 1024
const FULL_PIPE_RETRY_MS = 20
/** The timeout for the final flush. It ensures that the process can exit even if the log consumer has stalled. */
const FLUSH_TIMEOUT_MS = 1_000

const LINE_FORMAT: LoggerOptions = {
  messageKey: 'message',
  timestamp: stdTimeFunctions.isoTime,
  formatters: { level: (label) => ({ level: label }) },
}

/** The lines from just before a crash or a `process.exit` often explain it, so they are written on the way out. */
const openBuffers = new Set<LineBuffer>()
process.on('exit', () => openBuffers.forEach((lines) => lines.flushAtExit()))

/** Logs JSON lines to stdout. Writes are asynchronous, so a slow terminal does not delay requests. */
export function createLog(level: LogLevel, baseFields: LogFields) {
  let isClosed = false
  const lines = new LineBuffer()
  openBuffers.add(lines)
  // Libraries can still log after the final flush. Those lines are dropped.
  const destination = { write: (line: string) => void (isClosed || lines.add(line)) }
  return {
    logger: wrap(pino({ ...LINE_FORMAT, level, base: baseFields }, destination)),
    /** Writes the buffered lines and closes the log. Call it last. */
    flush: async () => {
      isClosed = true
      await Promise.race([lines.flush(), sleep(FLUSH_TIMEOUT_MS, undefined, { ref: false })])
      lines.abort()
      openBuffers.delete(lines)
    },
  }
}

/** A line is dropped if it cannot be written, because a full disk or a closed pipe must not stop the server. */
class LineBuffer {
  readonly #output = openStdout()
  #buffer = ''
  #timer: NodeJS.Timeout | undefined
  #writing: Promise<void> | undefined
  #isAborted = false

  add(line: string): void {
    if (this.#buffer.length + line.length > MAX_BUFFER_LENGTH) return
    this.#buffer += line
    if (this.#buffer.length >= FLUSH_THRESHOLD_LENGTH) void this.flush()
    else this.#timer ??= setTimeout(() => void this.flush(), FLUSH_INTERVAL_MS)
  }

  /** Resolves when everything is written or dropped. */
  flush(): Promise<void> {
    clearTimeout(this.#timer)
    this.#timer = undefined
    if (this.#buffer !== '') this.#writing ??= this.#writeAll()
    return this.#writing ?? Promise.resolve()
  }

  /** Makes one attempt to write. It makes none while a write is in flight, because the reader may have stalled. */
  flushAtExit(): void {
    try {
      if (!this.#writing) writeSync(this.#output, this.#buffer)
    } catch {
      // The lines are dropped, as they are at any other time.
    }
  }

  /** Drops the buffered lines and stops writing. */
  abort(): void {
    this.#buffer = ''
    this.#isAborted = true
  }

  async #writeAll(): Promise<void> {
    while (this.#buffer !== '') {
      let bytes: Uint8Array = Buffer.from(this.#buffer)
      this.#buffer = ''
      while (bytes.length > 0 && !this.#isAborted)
        bytes = bytes.subarray(await writeSome(this.#output, bytes))
    }
    this.#writing = undefined
  }
}

/**
 * Makes stdout non-blocking. A blocking write to a reader that has stalled would hang a thread in Node's thread pool,
 * and prevent Node from exiting. A pipe is reopened (Linux only), which does not affect other processes that share it.
 */
function openStdout(): number {
  try {
    const stats = fstatSync(STDOUT)
    // A socket, such as journald's, cannot be reopened. Node makes it non-blocking when it creates `process.stdout`.
    if (stats.isSocket()) return process.stdout.fd
    if (!stats.isFIFO()) return STDOUT
    return openSync(`/proc/self/fd/${STDOUT}`, constants.O_WRONLY | constants.O_NONBLOCK)
  } catch {
    return STDOUT
  }
}

const writeBytes = promisify(write)

/** Returns the number of bytes written or dropped. */
async function writeSome(output: number, bytes: Uint8Array): Promise<number> {
  try {
    return (await writeBytes(output, bytes)).bytesWritten
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && error.code === 'EAGAIN')) return bytes.length
    await sleep(FULL_PIPE_RETRY_MS)
    return 0
  }
}

function wrap(logger: PinoLogger): Logger {
  return {
    debug: (message, fields) => logger.debug(fields, message),
    info: (message, fields) => logger.info(fields, message),
    warn: (message, fields) => logger.warn(fields, message),
    error: (message, fields) => logger.error(fields, message),
    child: (fields) => wrap(logger.child(fields)),
  }
}

import { constants, fstatSync, openSync, write } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { type DestinationStream, type Logger as PinoLogger, pino, stdTimeFunctions } from 'pino'
import type { LogFields, LogLevel, Logger } from '../base/logger-port.ts'

const STDOUT = 1
/** Lines are collected for this long and written together, under load hundreds at once. */
const COLLECT_MS = 20
const MOST_COLLECTED_CHARACTERS = 64 * 1024
/** Further lines are dropped until the reader has caught up. */
const MOST_WAITING_CHARACTERS = 16 * 1024 * 1024
const FULL_PIPE_WAIT_MS = 20
/** A stalled reader must not keep the process from ending. */
const LONGEST_FLUSH_MS = 1_000

export interface Log {
  readonly logger: Logger
  /** Writes the buffered lines and ends the log. Call it last. */
  readonly flush: () => Promise<void>
}

/** JSON lines on standard output, written asynchronously so that a slow terminal delays no request. */
export function createLog(level: LogLevel, always: LogFields): Log {
  let ended = false
  const lines = new LineBuffer()
  // Later lines of libraries are dropped.
  const open = { write: (line: string) => void (ended || lines.add(line)) }
  return {
    logger: wrap(createPino(level, always, open)),
    flush: async () => {
      ended = true
      await Promise.race([lines.flush(), sleep(LONGEST_FLUSH_MS, undefined, { ref: false })])
      lines.giveUp()
    },
  }
}

/** Buffers lines. Lines that cannot be written are dropped: a full disk or a closed pipe must not stop the server. */
class LineBuffer {
  readonly #output = standardOutput()
  #text = ''
  #timer: NodeJS.Timeout | undefined
  #writing: Promise<void> | undefined
  #hasGivenUp = false

  add(line: string): void {
    if (this.#text.length + line.length > MOST_WAITING_CHARACTERS) return
    this.#text += line
    if (this.#text.length >= MOST_COLLECTED_CHARACTERS) void this.flush()
    else this.#timer ??= setTimeout(() => void this.flush(), COLLECT_MS)
  }

  /** Resolves when everything is written or dropped. */
  flush(): Promise<void> {
    clearTimeout(this.#timer)
    this.#timer = undefined
    if (this.#text !== '') this.#writing ??= this.#writeAll()
    return this.#writing ?? Promise.resolve()
  }

  /** Drops the buffered lines. */
  giveUp(): void {
    this.#text = ''
    this.#hasGivenUp = true
  }

  async #writeAll(): Promise<void> {
    while (this.#text !== '') {
      let rest: Uint8Array = Buffer.from(this.#text)
      this.#text = ''
      while (rest.length > 0 && !this.#hasGivenUp) rest = rest.subarray(await writeSome(this.#output, rest))
    }
    this.#writing = undefined
  }
}

/**
 * Opens a pipe again without blocking, which only Linux supports. A write to a full pipe then fails with EAGAIN; otherwise it
 * would block a thread that Node waits for at exit. Other programs that write to the pipe keep their flags.
 */
function standardOutput(): number {
  try {
    if (!fstatSync(STDOUT).isFIFO()) return STDOUT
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
    await sleep(FULL_PIPE_WAIT_MS)
    return 0
  }
}

function createPino(level: LogLevel, always: LogFields, out: DestinationStream): PinoLogger {
  return pino(
    {
      level,
      base: always,
      messageKey: 'message',
      timestamp: stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
    },
    out,
  )
}

function wrap(to: PinoLogger): Logger {
  return {
    debug: (message, fields) => to.debug(fields, message),
    info: (message, fields) => to.info(fields, message),
    warn: (message, fields) => to.warn(fields, message),
    error: (message, fields) => to.error(fields, message),
    child: (fields) => wrap(to.child(fields)),
  }
}

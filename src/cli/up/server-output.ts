import { closeSync, existsSync, fstatSync, openSync, renameSync, writeSync } from 'node:fs'
import { StringDecoder } from 'node:string_decoder'
import { isObject, tryParseJson } from '../../base/exact-json.ts'

/** Fits a state that the rules print in full depth. */
const MAX_LINE_LENGTH = 4 * 1024 * 1024

/** Splits chunks of output into lines. A line that exceeds the length limit is emitted in pieces. */
export class LineSplitter {
  readonly #decoder = new StringDecoder('utf8')
  readonly #onLine: (line: string) => void
  #rest = ''

  constructor(onLine: (line: string) => void) {
    this.#onLine = onLine
  }

  push(chunk: Buffer): void {
    const lines = (this.#rest + this.#decoder.write(chunk)).split('\n')
    this.#rest = lines.pop() ?? ''
    for (const line of lines) this.#onLine(line)
    if (this.#rest.length > MAX_LINE_LENGTH) this.end()
  }

  end(): void {
    if (this.#rest !== '') this.#onLine(this.#rest)
    this.#rest = ''
  }
}

const MAX_LOG_BYTES = 10 * 1024 * 1024

/** A size-limited log file. A full file is renamed to `<path>.1`, replacing the previous backup. */
export class LogFile {
  readonly #path: string
  readonly #maxBytes: number
  #file: number
  #size: number

  constructor(path: string, maxBytes: number = MAX_LOG_BYTES) {
    this.#path = path
    this.#maxBytes = maxBytes
    this.#file = openSync(path, 'a')
    this.#size = fstatSync(this.#file).size
  }

  /** Never throws, because a full disk must not stop the servers. */
  write(text: string): void {
    try {
      if (this.#size >= this.#maxBytes) this.#rotate()
      this.#size += writeSync(this.#file, text)
    } catch {
      // Drop the lines. Warnings and errors still reach the terminal.
    }
  }

  close(): void {
    closeSync(this.#file)
  }

  #rotate(): void {
    // The file is missing if someone deleted it, or if the disk was full during the previous rotation.
    if (existsSync(this.#path)) renameSync(this.#path, `${this.#path}.1`)
    const full = this.#file
    this.#file = openSync(this.#path, 'a')
    this.#size = 0
    closeSync(full)
  }
}

const PRINTED_LEVELS = new Set(['warn', 'error', 'fatal'])
/** Log fields that are redundant or not useful in a terminal. */
const OMITTED_FIELDS = new Set(['level', 'time', 'message', 'pid', 'hostname', 'region', 'instance', 'role'])

export interface ReadableLine {
  readonly level: 'warn' | 'error'
  readonly text: string
}

/**
 * Formats warnings, errors and non-JSON output for the terminal. Warnings about individual requests go only to the log
 * file, because an unavailable region causes hundreds of such warnings.
 */
export function readableLine(line: string): ReadableLine | undefined {
  const record = logRecord(line)
  if (!record) return line.trim() === '' ? undefined : { level: 'error', text: line }
  const level = String(record['level'])
  if (!PRINTED_LEVELS.has(level)) return undefined
  if (level === 'warn' && record['request_id'] !== undefined) return undefined
  const fields = Object.entries(record).filter(([name]) => !OMITTED_FIELDS.has(name))
  const formatted = fields.map(
    ([name, value]) => `${name}=${typeof value === 'string' ? value : JSON.stringify(value)}`,
  )
  return {
    level: level === 'warn' ? 'warn' : 'error',
    text: [String(record['message']), ...formatted].join('  '),
  }
}

export function logRecord(line: string): Readonly<Record<string, unknown>> | undefined {
  const parsed = tryParseJson(line)
  return isObject(parsed) ? parsed : undefined
}

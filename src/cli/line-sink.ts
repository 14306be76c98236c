import { closeSync, openSync, writeSync } from 'node:fs'
import { errorMessage, isError } from '../base/errors.ts'

const STDOUT = 1
const CHUNK_LENGTH = 64 * 1024
/** Wait before the next try when the pipe is full. */
const FULL_PIPE_WAIT_MS = 5

/** The reader has closed the pipe, so the command may end. */
export class BrokenPipeError extends Error {
  override readonly name = 'BrokenPipeError'
}

/** Writes text synchronously, for runs that block the event loop. Buffers at most one chunk, however slow the reader. */
export class LineSink {
  readonly #fd: number
  readonly #name: string
  #buffer = ''

  /** Without a file it writes to standard output. */
  constructor(file = '') {
    this.#name = file || 'standard output'
    this.#fd = file === '' ? STDOUT : openFile(file)
  }

  write(text: string): void {
    this.#buffer += text
    if (this.#buffer.length >= CHUNK_LENGTH) this.#flush()
  }

  end(): void {
    this.#flush()
    if (this.#fd !== STDOUT) closeSync(this.#fd)
  }

  #flush(): void {
    let rest: Uint8Array = Buffer.from(this.#buffer, 'utf8')
    this.#buffer = ''
    while (rest.length > 0) rest = rest.subarray(this.#writeSome(rest))
  }

  #writeSome(bytes: Uint8Array): number {
    try {
      return writeSync(this.#fd, bytes)
    } catch (error) {
      if (hasCode(error, 'EAGAIN')) {
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, FULL_PIPE_WAIT_MS)
        return 0
      }
      if (hasCode(error, 'EPIPE')) throw new BrokenPipeError(`${this.#name} has no reader`)
      throw new Error(`${this.#name} cannot be written: ${errorMessage(error)}`, { cause: error })
    }
  }
}

/** Writes one text to a file or to standard output. */
export function writeAll(text: string, file?: string): void {
  const sink = new LineSink(file)
  sink.write(text)
  sink.end()
}

function openFile(file: string): number {
  try {
    return openSync(file, 'w')
  } catch (error) {
    throw new Error(`${file} cannot be written: ${errorMessage(error)}`, { cause: error })
  }
}

function hasCode(error: unknown, code: string): boolean {
  return isError(error) && 'code' in error && error.code === code
}

import { CHECKSUM_OFFSET, type FrameError, frameLength } from './frame.ts'

const MIN_CAPACITY = 1_024

interface Split {
  /** Complete by the length in their header; nothing else has been checked. */
  readonly frames: readonly Uint8Array[]
  /** Ends the stream, because the start of the next frame cannot be found. */
  readonly error?: FrameError
}

/**
 * Cuts a byte stream into frames. It buffers at most one unfinished frame, in at most twice the memory of the bytes that have
 * arrived. A frame that arrives whole is a view into its chunk; others have their own memory.
 */
export class FrameSplitter {
  #partial = new Uint8Array(0)
  #length = 0
  /** Bytes needed for the next step: up to the end of the length field, then of the frame. */
  #needed = 0
  #error: FrameError | undefined

  /** Buffered bytes of an unfinished frame. */
  get buffered(): number {
    return this.#length
  }

  push(chunk: Uint8Array): Split {
    const frames: Uint8Array[] = []
    let start = 0
    while (start < chunk.length && !this.#error) {
      start = this.#length > 0 ? this.#finish(chunk, start, frames) : this.#cut(chunk, start, frames)
    }
    return this.#error ? { frames, error: this.#error } : { frames }
  }

  /** To be called at the end of the stream: reports an unfinished frame. */
  end(): FrameError | undefined {
    if (this.#length > 0) this.#stop('truncated')
    return this.#error
  }

  #cut(chunk: Uint8Array, start: number, frames: Uint8Array[]): number {
    const length = frameLength(chunk, start, chunk.length)
    if (typeof length === 'string') return this.#stop(length)
    if (length === undefined || start + length > chunk.length) {
      this.#needed = length ?? CHECKSUM_OFFSET
      return this.#keep(chunk, start, chunk.length)
    }
    frames.push(chunk.subarray(start, start + length))
    return start + length
  }

  /** Continues a frame from an earlier chunk, first up to its length field, then to its end. */
  #finish(chunk: Uint8Array, start: number, frames: Uint8Array[]): number {
    const end = this.#keep(chunk, start, Math.min(chunk.length, start + this.#needed - this.#length))
    const length = frameLength(this.#partial, 0, this.#length)
    if (typeof length === 'string') return this.#stop(length)
    this.#needed = length ?? CHECKSUM_OFFSET
    if (length === this.#length) {
      frames.push(this.#partial.subarray(0, length))
      this.#reset()
    }
    return end
  }

  #keep(chunk: Uint8Array, start: number, end: number): number {
    const needed = this.#length + end - start
    if (needed > this.#partial.length) {
      const larger = new Uint8Array(Math.max(needed, 2 * this.#partial.length, MIN_CAPACITY))
      larger.set(this.#partial.subarray(0, this.#length))
      this.#partial = larger
    }
    this.#partial.set(chunk.subarray(start, end), this.#length)
    this.#length = needed
    return end
  }

  #stop(error: FrameError): number {
    this.#error ??= error
    this.#reset()
    return 0
  }

  #reset(): void {
    this.#partial = new Uint8Array(0)
    this.#length = 0
  }
}

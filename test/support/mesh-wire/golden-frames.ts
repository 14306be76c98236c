import { readdirSync, readFileSync } from 'node:fs'
import { basename } from 'node:path'

const FOLDER = new URL('golden/', import.meta.url)
const EXTENSION = '.hex'

/** Parses hex text. Line breaks are ignored, and `#` starts a comment. */
export function parseHex(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text.replaceAll(/#.*/g, '').replaceAll(/\s/g, ''), 'hex'))
}

/** Returns the frame from each file in `golden/`, keyed and sorted by file name without the extension. */
export function readGoldenFrames(): Map<string, Uint8Array> {
  const files = readdirSync(FOLDER).toSorted()
  return new Map(
    files.map((file) => [basename(file, EXTENSION), parseHex(readFileSync(new URL(file, FOLDER), 'utf8'))]),
  )
}

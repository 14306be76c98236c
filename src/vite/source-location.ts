import { readFileSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'

const CONTEXT_LINES = 2
const MAX_LINE_LENGTH = 160
/** Matches a line that ends with `(rules.ts:3)`, `at rules.ts:3` or `at async file:///server.ts:3:7`. */
const POSITION = /^.*(?:\(|\bat (?:async )?)([^()\n]+?):(\d+)(?::\d+)?\)?$/gm

export interface SourceLocation {
  readonly file: string
  readonly line: number
  /** The surrounding source lines. */
  readonly frame: string
}

/**
 * Finds the first position in a stack trace or load error that is in the studio's own code. Only `files` are read,
 * because a stack trace can quote a player's move.
 */
export function findSourceLocation(
  trace: string,
  rulesPath: string,
  files: ReadonlySet<string>,
): SourceLocation | undefined {
  for (const [, path = '', line] of trace.matchAll(POSITION)) {
    const file =
      files.values().find((known) => pathToFileURL(known).href === path) ?? resolve(dirname(rulesPath), path)
    if (files.has(file) && !path.includes('node_modules'))
      return { file, line: Number(line), frame: codeFrame(file, Number(line)) }
  }
  return undefined
}

function codeFrame(file: string, errorLine: number): string {
  const first = Math.max(1, errorLine - CONTEXT_LINES)
  const last = errorLine + CONTEXT_LINES

  return readLines(file)
    .slice(first - 1, last)
    .map((source, index) => {
      const line = first + index
      // The number comes first, because Vite's overlay trims the frame.
      const gutter = `${String(line).padEnd(String(last).length)} ${line === errorLine ? '>' : '|'}`
      return `${gutter} ${source.slice(0, MAX_LINE_LENGTH)}`
    })
    .join('\n')
}

function readLines(file: string): string[] {
  try {
    return readFileSync(file, 'utf8').split(/\r?\n/)
  } catch {
    // The file was deleted after the rules were loaded.
    return []
  }
}

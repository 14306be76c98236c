import type { Flags } from '../flags.ts'
import { printable } from '../terminal.ts'
import { TARGET_FLAGS } from './target.ts'

/** The flags that all `sessions`, `matches` and `regions` commands share. */
export const COMMON_FLAGS = {
  json: { description: 'print the result as JSON' },
  ...TARGET_FLAGS,
} satisfies Flags

export const EXIT_STATUS_HELP =
  'Exit status: 0 success, 1 failure, 2 invalid usage, 3 unknown session, match or region, 4 token missing or rejected.'

/**
 * Prints a command's result as JSON or text. Control characters are escaped, because user IDs are untrusted
 * input. The escape sequences are valid JSON, so parsing the output restores the original strings.
 */
export function printResult(asJson: boolean, value: object, text: readonly string[]): void {
  const lines = asJson ? JSON.stringify(value, undefined, 2).split('\n') : text
  process.stdout.write(lines.map((line) => `${printable(line)}\n`).join(''))
}

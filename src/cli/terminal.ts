import { existsSync } from 'node:fs'
import { join, resolve, sep, win32 } from 'node:path'
import { styleText } from 'node:util'
import { ENV_FILE } from '../platform/config/env.ts'
import type { SettingProblem } from '../platform/config/settings.ts'

export { printable } from '../base/printable.ts'

export const EXIT_OK = 0
export const EXIT_FAILED = 1
/** The command line or the configuration is invalid, so retrying cannot help. */
export const EXIT_USAGE = 2
/** The session or region does not exist. */
export const EXIT_NOT_FOUND = 3
/** The token is missing or invalid, or lacks permission for the request. */
export const EXIT_UNAUTHORIZED = 4

/** An expected failure. The command prints the message and exits with `status`. */
export class CommandError extends Error {
  override readonly name: string = 'CommandError'
  readonly status: number

  constructor(message: string, status = EXIT_FAILED) {
    super(message)
    this.status = status
  }
}

/** The path of the CLI's entry point. Its extension is taken from this file, so it is `.js` in the built package. */
export const ENTRY = join(import.meta.dirname, `main${import.meta.url.slice(-3)}`)
const LAUNCHER = join(import.meta.dirname, '../../bin/gamemesh.js')
const IN_PROJECT = './bin/gamemesh.js'
/** True if npx has downloaded this copy into npm's cache. */
export const IS_IN_NPX_CACHE = LAUNCHER.split(sep).includes('_npx')

/** The shell command that runs this program. Messages use it to suggest commands. */
export const SHELL_COMMAND = process.platform === 'win32' ? shellLine(programArgs()) : programArgs().join(' ')

/** Returns the unquoted arguments that run this program. Windows ignores a script's `#!` line, so it needs `node`. */
export function programArgs(platform = process.platform): string[] {
  // The launcher script is missing only in the Docker image, where `gamemesh` is on the PATH.
  if (!existsSync(LAUNCHER)) return ['gamemesh']
  if (IS_IN_NPX_CACHE) return ['npx', 'gamemesh']
  const isInProject = resolve(IN_PROJECT) === LAUNCHER
  if (platform === 'win32') return ['node', isInProject ? win32.normalize(IN_PROJECT) : LAUNCHER]
  return [isInProject ? IN_PROJECT : LAUNCHER]
}

/** Joins arguments into a command, and quotes those that need it. */
export function shellLine(args: readonly string[], platform = process.platform): string {
  return args.map((arg) => shellQuote(arg, platform)).join(' ')
}

/** Quotes an argument if it contains shell metacharacters. */
export function shellQuote(text: string, platform = process.platform): string {
  if (platform === 'win32') return windowsQuote(text)
  return /^[\w./:,=@%+-]+$/.test(text) ? text : `'${text.replaceAll("'", String.raw`'\''`)}'`
}

/**
 * Only double quotes work in both cmd.exe and PowerShell. Inside them, cmd.exe still expands `%NAME%` and PowerShell
 * expands `$name`, and no escape suits both.
 */
function windowsQuote(text: string): string {
  // PowerShell splits an argument such as `-routes=10.0.0.1` at its first dot.
  if (/^[\w./\\:=+-]+$/.test(text) && !/^-\w.*\./.test(text)) return text
  // A final backslash would escape the closing quote.
  return `"${text.replace(/\\+$/, '$&$&')}"`
}

/** Prints a status or error message to standard error. Results go to standard output instead. */
export function printNotice(line: string): void {
  process.stderr.write(`gamemesh: ${line}\n`)
}

export function describeProblems(
  problems: readonly SettingProblem[],
  invalidLines: readonly number[],
): string[] {
  return [
    // Omit the line's content, because it may be part of a password.
    ...invalidLines.map((line) => `${ENV_FILE}: line ${line} is not NAME=value`),
    ...problems.map(({ source, message }) => `${source}: ${message}`),
  ]
}

export function reportProblems(problems: readonly SettingProblem[], invalidLines: readonly number[]): void {
  for (const line of describeProblems(problems, invalidLines)) printNotice(line)
}

/**
 * Keeps write errors on the output streams from crashing the process, so that servers keep serving and commands finish
 * their work. A command that streams indefinitely must therefore detect a closed output itself.
 */
export function handleOutputErrors(): void {
  let isReported = false
  process.stderr.on('error', () => {})
  process.stdout.on('error', (error) => {
    const isBrokenPipe = 'code' in error && error.code === 'EPIPE'
    if (isReported || isBrokenPipe) return
    isReported = true
    printNotice(`cannot write to standard output: ${error.message}`)
    process.exitCode = EXIT_FAILED
  })
}

const COLORS = { warn: 'yellow', error: 'red' } as const

export function printServerLine(name: string, level: 'warn' | 'error', text: string): void {
  process.stderr.write(styleText(COLORS[level], `[${name}] ${text}`, { stream: process.stderr }) + '\n')
}

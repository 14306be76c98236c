import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { styleText } from 'node:util'
import { ENV_FILE } from '../platform/config/env.ts'
import type { SettingProblem } from '../platform/config/settings.ts'

export const EXIT_OK = 0
export const EXIT_FAILED = 1
/** The command line or the configuration is wrong: starting again cannot help. */
export const EXIT_USAGE = 2

/** The program behind the launcher; in the built package it ends in `.js`, as this file does. */
export const ENTRY = join(import.meta.dirname, `main${import.meta.url.slice(-3)}`)
const LAUNCHER = join(import.meta.dirname, '../../bin/gamemesh.js')
const IN_PROJECT = './bin/gamemesh.js'

/** The command that runs this program, for use in messages. */
export const SHELL_COMMAND = findShellCommand()

function findShellCommand(): string {
  // The Docker image has no launcher. It is the only place where `gamemesh` is sure to be on the PATH.
  if (!existsSync(LAUNCHER)) return 'gamemesh'
  return resolve(IN_PROJECT) === LAUNCHER ? IN_PROJECT : LAUNCHER
}

/** Quotes a word where a shell would change it. */
export function shellQuote(text: string): string {
  return /^[\w./:,=@%+-]+$/.test(text) ? text : `'${text.replaceAll("'", String.raw`'\''`)}'`
}

/** Writes a line for the user to standard error. What the user asked for goes to standard output instead. */
export function printNotice(line: string): void {
  process.stderr.write(`gamemesh: ${line}\n`)
}

export function reportProblems(problems: readonly SettingProblem[], invalidLines: readonly number[]): void {
  // The line itself is not shown: it may be a piece of a password.
  for (const line of invalidLines) printNotice(`${ENV_FILE}: line ${line} is not NAME=value`)
  for (const { source, message } of problems) printNotice(`${source}: ${message}`)
}

/**
 * Keeps the process alive when its output cannot be written: a server continues without it, and a command ends when its work
 * is done. A stream of lines watches for this itself, because it has no other end.
 */
export function handleOutputErrors(): void {
  let isReported = false
  process.stderr.on('error', () => {})
  process.stdout.on('error', (error) => {
    const isBrokenPipe = 'code' in error && error.code === 'EPIPE'
    if (isReported || isBrokenPipe) return
    isReported = true
    printNotice(`standard output cannot be written: ${error.message}`)
    process.exitCode = EXIT_FAILED
  })
}

const COLORS = { warn: 'yellow', error: 'red' } as const

export function printServerLine(name: string, level: 'warn' | 'error', text: string): void {
  process.stderr.write(styleText(COLORS[level], `[${name}] ${text}`, { stream: process.stderr }) + '\n')
}

/** Shows control characters as JSON does: a text from the mesh could move the cursor, or fake another name. */
export function printable(text: string): string {
  // oxlint-disable-next-line no-control-regex -- they are what is looked for
  return text.replace(/[\u0000-\u001f\u007f-\u009f\u200e\u200f\u2028-\u202e\u2066-\u2069]/g, (found) => {
    const code = found.charCodeAt(0).toString(16).padStart(4, '0')
    return `\\u${code}`
  })
}

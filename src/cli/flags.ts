import {
  type RawSettingsResult,
  type Setting,
  type SettingProblem,
  type RawSetting,
  type SettingValues,
  readSettings,
  findSetting,
} from '../platform/config/settings.ts'
import { errorMessage } from '../base/errors.ts'
import { quote } from '../platform/config/parsers.ts'
import { CommandError, EXIT_OK, EXIT_USAGE, SHELL_COMMAND, printNotice } from './terminal.ts'

export { choice, count, share } from '../platform/config/settings.ts'

export interface Flag extends Setting {
  /** The commands that accept this flag, if several commands share the flag table. Defaults to all commands. */
  readonly of?: readonly string[]
}

export type Flags = Readonly<Record<string, Flag>>

/** Describes a command. Parsing, help and error messages are derived from its flags. */
export interface Command<F extends Flags = Flags> {
  /** The command name as typed after `gamemesh`, such as `sessions list`. */
  readonly name: string
  readonly description: string
  readonly flags: F
  /** The positional arguments as shown in help, such as `KEY [VALUE]` or `NAME …`. Defaults to none. */
  readonly args?: string
  /**
   * Help text for the arguments after `--`, which are passed to another program. If this field is unset, those
   * arguments are treated as positional.
   */
  readonly passthrough?: string
  /** Shown below the flags in help. */
  readonly notes?: string
  /** Makes a repeated flag an error. By default, the last value wins. */
  readonly rejectsRepeats?: true
}

export interface CommandLine<F extends Flags> {
  readonly flags: SettingValues<F>
  readonly args: readonly string[]
  readonly passthrough: readonly string[]
}

/** The command line is invalid. The message has one line for each problem. */
export class UsageError extends Error {
  override readonly name = 'UsageError'
}

/** Parses user input. Any error becomes a `UsageError`. */
export function parseInput<Input, Value>(parse: (input: Input) => Value, input: Input): Value {
  try {
    return parse(input)
  } catch (error) {
    throw new UsageError(errorMessage(error), { cause: error })
  }
}

/** Parses the command line, runs the command and returns its exit status. Handles `--help` and usage errors. */
export function runCommand<F extends Flags>(
  command: Command<F>,
  argv: readonly string[],
  run: (line: CommandLine<F>) => number | Promise<number>,
): Promise<number> {
  return runWithHelp(command, argv, () => run(readCommandLine(command, argv)))
}

/** Like `runCommand`, for a command that parses its own arguments. */
export async function runWithHelp(
  command: Command,
  argv: readonly string[],
  run: () => number | Promise<number>,
): Promise<number> {
  if (isHelpRequested(argv)) {
    process.stdout.write(commandHelp(command))
    return EXIT_OK
  }
  try {
    return await run()
  } catch (error) {
    if (error instanceof CommandError) {
      // Print each problem separately. An indented line belongs to the preceding problem.
      for (const line of error.message.split(/\n(?! )/)) printNotice(line)
      return error.status
    }
    if (!(error instanceof UsageError)) throw error
    const hint = `"${SHELL_COMMAND} ${command.name} --help" lists the flags`
    for (const line of `${error.message}; ${hint}`.split('\n')) printNotice(line)
    return EXIT_USAGE
  }
}

export function isHelpRequested(argv: readonly string[]): boolean {
  const end = argv.indexOf('--')
  return argv.slice(0, end === -1 ? undefined : end).some((arg) => /^--?h(elp)?$/.test(arg))
}

/** Parses a command's arguments. Throws a `UsageError` that lists every problem. */
export function readCommandLine<F extends Flags>(
  command: Command<F>,
  argv: readonly string[],
): CommandLine<F> {
  const { rawSettings, args, passthrough, problems } = parseRawFlags(command, argv)
  const { values, problems: invalid } = readSettings(command.flags, rawSettings)
  const lines = [...problems, ...invalid].map(({ source, message }) => `${source}: ${message}`)
  if (lines.length > 0) throw new UsageError(lines.join('\n'))
  return { flags: values, args, passthrough }
}

export interface RawFlags extends RawSettingsResult {
  readonly args: readonly string[]
  readonly passthrough: readonly string[]
}

const FLAG = /^(?<dashes>--?)(?<written>[a-z][^=]*)(?:=(?<value>.*))?$/is

/**
 * Splits arguments into raw flag values and positional arguments. As in Go, a flag has one or two dashes, and its value
 * either follows "=" or is the next argument. Node's `parseArgs` is unsuitable, because it treats `-seed` as four flags
 * and mistakes the value `-5` for a flag.
 */
export function parseRawFlags(command: Command, argv: readonly string[]): RawFlags {
  const rawSettings = new Map<string, RawSetting[]>()
  const args: string[] = []
  const problems: SettingProblem[] = []
  const rest = [...argv]
  const nextValue = () => (rest[0] === undefined || FLAG.test(rest[0]) ? undefined : rest.shift())
  for (let arg = rest.shift(); arg !== undefined && arg !== '--'; arg = rest.shift()) {
    const { dashes, written, value } = FLAG.exec(arg)?.groups ?? {}
    if (written === undefined) {
      args.push(arg)
      continue
    }
    const source = quoteIfNeeded(`${dashes}${written}`)
    const setting = findSetting(command.flags, written)
    const flag = setting && command.flags[setting]
    if (!setting || !flag) {
      problems.push({ source, message: unknownFlagMessage(command, written) })
      // The next argument is probably this flag's value, so skip it to avoid a second error.
      if (value === undefined) nextValue()
      continue
    }
    const text = flag.parse ? (value ?? nextValue() ?? '') : normalizeBoolean(value)
    const before = rawSettings.get(setting) ?? []
    const message = checkFlagUse(command, flag, text, before.length > 0)
    if (message === undefined) rawSettings.set(setting, [...before, { text, source }])
    else problems.push({ setting, source, message })
  }
  const all = command.passthrough === undefined ? [...args, ...rest] : args
  return {
    rawSettings,
    args: all,
    passthrough: command.passthrough === undefined ? [] : rest,
    problems: [...problems, ...checkPositionals(command, all)],
  }
}

/** Normalizes a boolean flag's value. Like Go, it also accepts `=1`, `=t`, `=0` and `=f`. */
function normalizeBoolean(value = 'true'): string {
  if (/^(1|t)$/i.test(value)) return 'true'
  return /^(0|f)$/i.test(value) ? 'false' : value
}

/**
 * Checks the number of positional arguments. Brackets mark optional arguments, and "…" allows any number of arguments.
 */
function checkPositionals(
  { name, args: placeholder = '' }: Command,
  args: readonly string[],
): SettingProblem[] {
  if (placeholder === '' && args.length > 0)
    return [{ source: 'unexpected argument', message: args.map(quoteIfNeeded).join(' ') }]
  const forms = placeholder.split(' ').filter((part) => /^[^…]/.test(part))
  const needed = forms.filter((part) => !part.startsWith('['))
  const isValidCount =
    args.length >= needed.length && (placeholder.includes('…') || args.length <= forms.length)
  return isValidCount ? [] : [{ source: `"${name}"`, message: `expected ${placeholder}` }]
}

/** Returns an error message if the flag is unsupported, has no value or is repeated. */
function checkFlagUse(command: Command, flag: Flag, text: string, isRepeated: boolean): string | undefined {
  if (flag.of && !flag.of.includes(command.name))
    return `not supported by "${command.name}", only by ${flag.of.map((name) => `"${name}"`).join(', ')}`
  if (text.trim() === '' && !flag.optional) return `requires a value: ${flag.placeholder ?? 'true or false'}`
  return isRepeated && !flag.multiple && command.rejectsRepeats ? 'can be used only once' : undefined
}

function unknownFlagMessage({ name, flags }: Command, written: string): string {
  const known = Object.keys(flags).filter((flag) => flags[flag]?.of?.includes(name) ?? true)
  const similar = closestMatch(toKebabCase(written), known.map(toKebabCase))
  return `unknown flag${similar === undefined ? '' : `; did you mean --${similar}?`}`
}

const MAX_EDIT_DISTANCE = 2
const MAX_NAME_LENGTH = 40

/** Returns the name with the smallest edit distance to `written`, if the difference is small enough to be a typo. */
export function closestMatch(written: string, names: readonly string[]): string | undefined {
  if (written.length > MAX_NAME_LENGTH) return undefined
  const rated = names.map((name) => ({ name, edits: editDistance(written, name) }))
  const [best] = rated.toSorted((a, b) => a.edits - b.edits)
  return best && best.edits <= Math.min(MAX_EDIT_DISTANCE, written.length - 1) ? best.name : undefined
}

function editDistance(from: string, to: string): number {
  let row = Array.from({ length: to.length + 1 }, (_, length) => length)
  for (let length = 1; length <= from.length; length++) {
    const next = [length]
    for (let at = 0; at < to.length; at++) {
      const [replaced = 0, removed = 0, added = 0] = [row[at], row[at + 1], next[at]]
      next.push(Math.min(replaced + (to[at] === from[length - 1] ? 0 : 1), removed + 1, added + 1))
    }
    row = next
  }
  return row.at(-1) ?? 0
}

/** Converts `dataDir` to `--data-dir`. */
export function flagName(name: string): string {
  return `--${toKebabCase(name)}`
}

function toKebabCase(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)
}

/** Truncates and quotes user input if necessary, so that it fits on one line of a message. */
function quoteIfNeeded(text: string): string {
  return /^[\x21-\x7e]{1,80}$/.test(text) ? text : quote(text)
}

const LINE_WIDTH = 110
const FLAG_WIDTH = 28

export function commandHelp(command: Command): string {
  const { name, description, args, passthrough, notes, flags } = command
  const hasFlags = Object.keys(flags).length > 0
  const usage = ['gamemesh', name, args, hasFlags && '[flags]', passthrough && `[-- ${passthrough}]`].filter(
    Boolean,
  )
  const lines = flagLines(flags, name)
  return (
    [description, `Usage: ${usage.join(' ')}`, lines, notes].filter(Boolean).join('\n\n').trimEnd() + '\n'
  )
}

/** Formats the help for the flags. If `name` is given, only the flags of that command are included. */
export function flagLines(flags: Flags, name?: string): string {
  return Object.entries(flags)
    .filter(([, { of }]) => name === undefined || !of || of.includes(name))
    .map(([flag, setting]) => flagHelp(flag, setting))
    .join('\n')
}

function flagHelp(name: string, flag: Flag): string {
  const {
    placeholder,
    optional,
    description,
    default: parsedDefault,
    defaultDescription = parsedDefault,
    letter,
  } = flag
  const short = letter === undefined ? '' : `-${letter}, `
  const head = `  ${short}${flagName(name)}${placeholder === undefined ? '' : ` ${optional ? `[${placeholder}]` : placeholder}`}`
  const text =
    defaultDescription === undefined ? description : `${description} (default: ${defaultDescription})`
  const indent = `\n${' '.repeat(FLAG_WIDTH)}`
  const lines = wrapText(text, LINE_WIDTH - FLAG_WIDTH).join(indent)
  return head.length < FLAG_WIDTH ? `${head.padEnd(FLAG_WIDTH)}${lines}` : `${head}${indent}${lines}`
}

export function wrapText(text: string, width: number): string[] {
  return text.match(new RegExp(`\\S.{0,${width - 1}}(?=\\s|$)`, 'g')) ?? []
}

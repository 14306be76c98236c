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
import { EXIT_OK, EXIT_USAGE, SHELL_COMMAND, printNotice } from './terminal.ts'

export { choice, count, share } from '../platform/config/settings.ts'

export interface Flag extends Setting {
  /** The commands that know the flag, where several share one table. Without it all of them do. */
  readonly of?: readonly string[]
}

export type Flags = Readonly<Record<string, Flag>>

/** Describes a command. Reading, help and messages follow from its table of flags. */
export interface Command<F extends Flags = Flags> {
  /** What is typed behind `gamemesh`. */
  readonly name: string
  readonly description: string
  readonly flags: F
  /** The arguments that are no flags, as help shows them: `KEY [VALUE]` or `NAME …`. Without it there must be none. */
  readonly args?: string
  /** What the arguments behind `--` are, if they are for another program. Otherwise they are ordinary words. */
  readonly passthrough?: string
  /** Stands below the flags in help. */
  readonly notes?: string
  /** A flag that is given twice is a mistake. Otherwise the last one counts. */
  readonly rejectsRepeats?: true
}

export interface CommandLine<F extends Flags> {
  readonly flags: SettingValues<F>
  readonly args: readonly string[]
  readonly passthrough: readonly string[]
}

/** The command line is wrong. The message has one line for each problem. */
export class UsageError extends Error {
  override readonly name = 'UsageError'
}

/** Parses what the user gave to a command. An error becomes a `UsageError`. */
export function parseInput<Input, Value>(parse: (input: Input) => Value, input: Input): Value {
  try {
    return parse(input)
  } catch (error) {
    throw new UsageError(errorMessage(error), { cause: error })
  }
}

/** Runs a command with its flags; gives the exit status. Shows help or what is wrong with the command line instead. */
export function runCommand<F extends Flags>(
  command: Command<F>,
  argv: readonly string[],
  run: (line: CommandLine<F>) => number | Promise<number>,
): Promise<number> {
  return runWithHelp(command, argv, () => run(readCommandLine(command, argv)))
}

/** The same for a command that reads its arguments by itself. */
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

/** Reads the arguments of a command. Throws a `UsageError` that names everything that is wrong. */
export function readCommandLine<F extends Flags>(
  command: Command<F>,
  argv: readonly string[],
): CommandLine<F> {
  const { rawSettings, args, passthrough, problems } = readFlagTexts(command, argv)
  const { values, problems: invalid } = readSettings(command.flags, rawSettings)
  const lines = [...problems, ...invalid].map(({ source, message }) => `${source}: ${message}`)
  if (lines.length > 0) throw new UsageError(lines.join('\n'))
  return { flags: values, args, passthrough }
}

export interface FlagTexts extends RawSettingsResult {
  readonly args: readonly string[]
  readonly passthrough: readonly string[]
}

const FLAG = /^(?<dashes>--?)(?<written>[a-z][^=]*)(?:=(?<value>.*))?$/is

/**
 * Splits arguments into the texts of flags and other words. A flag has one dash or two, as in Go, and its value stands
 * behind "=" or in the next word. Node's `parseArgs` would take `-seed` for four flags, and the value `-5` for one.
 */
export function readFlagTexts(command: Command, argv: readonly string[]): FlagTexts {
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
      // The next word is most likely the value of that flag, so it is not refused as well.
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

/** The text of a flag without a value of its own. Like Go's flags it takes `=1`, `=t`, `=0` and `=f` too. */
function normalizeBoolean(value = 'true'): string {
  if (/^(1|t)$/i.test(value)) return 'true'
  return /^(0|f)$/i.test(value) ? 'false' : value
}

/** Counts the words that are no flags: those in brackets may be left out, and "…" stands for any number. */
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
  return isValidCount ? [] : [{ source: `"${name}"`, message: `takes ${placeholder}` }]
}

/** What is wrong with the use of a flag, whatever its value means. */
function checkFlagUse(command: Command, flag: Flag, text: string, isRepeated: boolean): string | undefined {
  if (flag.of && !flag.of.includes(command.name))
    return `not a flag of "${command.name}", but of ${flag.of.map((name) => `"${name}"`).join(', ')}`
  if (text.trim() === '' && !flag.optional)
    return `its value is missing: ${flag.placeholder ?? 'true or false'}`
  return isRepeated && !flag.multiple && command.rejectsRepeats ? 'it is given twice' : undefined
}

function unknownFlagMessage({ name, flags }: Command, written: string): string {
  const known = Object.keys(flags).filter((flag) => flags[flag]?.of?.includes(name) ?? true)
  const similar = closestMatch(toKebabCase(written), known.map(toKebabCase))
  return `there is no such flag${similar === undefined ? '' : `; did you mean --${similar}?`}`
}

const MAX_EDIT_DISTANCE = 2
const MAX_NAME_LENGTH = 40

/** The name that was probably meant: the one with the fewest letters to change, if these are few. */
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

/** How a flag is written: `--data-dir` for `dataDir`. */
export function flagName(name: string): string {
  return `--${toKebabCase(name)}`
}

function toKebabCase(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)
}

/** A text as a message shows it: on one line and not too long. */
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

/** One entry for each flag, or for each that the command `name` knows. */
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
    aliases = [],
  } = flag
  const letter = aliases.find((alias) => alias.length === 1)
  const short = letter === undefined ? '' : `-${letter}, `
  const head = `  ${short}${flagName(name)}${placeholder === undefined ? '' : ` ${optional ? `[${placeholder}]` : placeholder}`}`
  const text =
    defaultDescription === undefined ? description : `${description} (default: ${defaultDescription})`
  const indent = `\n${' '.repeat(FLAG_WIDTH)}`
  const lines = wrapText(text, LINE_WIDTH - FLAG_WIDTH).join(indent)
  return head.length < FLAG_WIDTH ? `${head.padEnd(FLAG_WIDTH)}${lines}` : `${head}${indent}${lines}`
}

function wrapText(text: string, width: number): string[] {
  return text.match(new RegExp(`\\S.{0,${width - 1}}(?=\\s|$)`, 'g')) ?? []
}

import { errorMessage } from '../../base/errors.ts'
import { type Environment, isSet } from './env.ts'
import { type Parser, decimal, oneOf, text, trueOrFalse, whole } from './parsers.ts'

/** A setting that can come from a flag, an environment variable or a configuration file. */
export interface Setting {
  readonly about: string
  /** Parses the value. A setting without a parser is a boolean flag. */
  readonly parse?: Parser<unknown>
  /** Placeholder for the value in help output, such as `HOST:PORT`. */
  readonly form?: string
  /** Used when the setting is absent. It is parsed like user input. */
  readonly default?: string
  /** Describes the default in help output when there is no fixed default value. */
  readonly shownDefault?: string
  /** The setting can be repeated, and its values are collected in an array. */
  readonly many?: true
  /** The flag can be passed without a value, in which case the value is ''. */
  readonly optional?: true
  /** Alternative names for the setting. */
  readonly aliases?: readonly string[]
}

export type Settings = Readonly<Record<string, Setting>>

type ValueOf<S extends Setting> = S extends { readonly parse: Parser<infer Value> }
  ? S extends { readonly many: true }
    ? readonly Value[]
    : S extends { readonly default: string }
      ? Value
      : Value | undefined
  : boolean

export type SettingValues<S extends Settings> = { readonly [Name in keyof S]: ValueOf<S[Name]> }

/** An unparsed value and its source, such as `--fanout`, `GAMEMESH_FANOUT` or `node.conf:3`. */
export interface SettingText {
  readonly text: string
  readonly where: string
}

export type SettingTexts = ReadonlyMap<string, readonly SettingText[]>

export interface SettingProblem {
  /** Absent if the name does not match any setting. */
  readonly setting?: string
  readonly where: string
  readonly message: string
}

/** The unparsed values from a command line or a file, along with any syntax errors. */
export interface ReadTexts {
  readonly texts: SettingTexts
  readonly problems: readonly SettingProblem[]
}

export interface ParsedSettings<S extends Settings> {
  /** Invalid settings are treated as unset. */
  readonly values: SettingValues<S>
  readonly problems: readonly SettingProblem[]
}

/** Parses every setting. If a single-valued setting appears more than once, the last value wins. */
export function readSettings<S extends Settings>(settings: S, texts: SettingTexts): ParsedSettings<S> {
  const problems: SettingProblem[] = []
  const values = Object.entries(settings).map(
    ([setting, { parse = trueOrFalse, many, default: defaultValue }]) => {
      const input =
        texts.get(setting) ?? (defaultValue === undefined ? [] : [{ text: defaultValue, where: 'default' }])
      const parsed = (many ? input : input.slice(-1)).flatMap(({ text: value, where }) => {
        try {
          return [parse(value)]
        } catch (error) {
          problems.push({ setting, where, message: errorMessage(error) })
          return []
        }
      })
      const isBoolean = settings[setting]?.parse === undefined
      return [setting, many ? parsed : (parsed[0] ?? (isBoolean ? false : undefined))]
    },
  )
  return { values: Object.fromEntries(values) as SettingValues<S>, problems }
}

/** Collects unparsed values from environment variables, ignoring blank ones. */
export function environmentTexts(
  settings: Settings,
  environment: Environment,
  toVariableName: (name: string) => string,
): SettingTexts {
  const texts = new Map<string, readonly SettingText[]>()
  for (const [name, { aliases = [] }] of Object.entries(settings)) {
    const where = [name, ...aliases].map(toVariableName).find((variable) => isSet(environment, variable))
    if (where === undefined) continue
    const value = environment[where] ?? ''
    texts.set(name, [{ text: value.trim(), where }])
  }
  return texts
}

/** Finds a setting by name, ignoring case and separators: `nodeAddr`, `node-addr` and `NODE_ADDR` are equivalent. */
export function settingNamed<S extends Settings>(settings: S, input: string): (keyof S & string) | undefined {
  const normalize = (name: string) => name.replace(/[-_]/g, '').toLowerCase()
  return Object.keys(settings).find((name) =>
    [name, ...(settings[name]?.aliases ?? [])].some((candidate) => normalize(candidate) === normalize(input)),
  )
}

export function count(about: string, min = 0, max = Number.MAX_SAFE_INTEGER) {
  return { form: 'N', parse: whole(min, max), about }
}

export function share(about: string, max = 1) {
  return { form: 'SHARE', parse: decimal(0, max), about: `${about}, 0 to ${max}` }
}

export function choice<const Name extends string>(about: string, names: readonly Name[]) {
  return { form: 'NAME', parse: oneOf(names), about: `${about}: ${names.join(', ')}` }
}

export function file(about: string) {
  return { form: 'FILE', parse: text, about }
}

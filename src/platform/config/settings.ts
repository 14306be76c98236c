import { errorMessage } from '../../base/errors.ts'
import type { Environment } from './env.ts'
import { type Parser, decimal, oneOf, text, booleanValue, wholeNumber } from './parsers.ts'

/** A setting that can come from a flag, an environment variable or a configuration file. */
export interface Setting {
  readonly description: string
  /** Parses the value. A setting without a parser is a boolean flag. */
  readonly parse?: Parser<unknown>
  /** Placeholder for the value in help output, such as `HOST:PORT`. */
  readonly placeholder?: string
  /** The value to use when the setting is absent. The default is parsed like user input. */
  readonly default?: string
  /** Describes the default in help output when there is no fixed default value. */
  readonly defaultDescription?: string
  /** The setting can be repeated, and its values are collected in an array. */
  readonly multiple?: true
  /** If true, the flag can be passed without a value. Its value is then an empty string. */
  readonly optional?: true
  /** The one-letter form of the flag. */
  readonly letter?: string
}

export type Settings = Readonly<Record<string, Setting>>

type ValueOf<S extends Setting> = S extends { readonly parse: Parser<infer Value> }
  ? S extends { readonly multiple: true }
    ? readonly Value[]
    : S extends { readonly default: string }
      ? Value
      : Value | undefined
  : boolean

export type SettingValues<S extends Settings> = { readonly [Name in keyof S]: ValueOf<S[Name]> }

/** An unparsed value and its source, such as `--fanout`, `GAMEMESH_FANOUT` or `node.conf:3`. */
export interface RawSetting {
  readonly text: string
  readonly source: string
}

export type RawSettings = ReadonlyMap<string, readonly RawSetting[]>

export interface SettingProblem {
  /** The name of the setting, or undefined if the input does not match any setting. */
  readonly setting?: string
  readonly source: string
  readonly message: string
}

/** The unparsed values from a command line or a file, along with any syntax errors. */
export interface RawSettingsResult {
  readonly rawSettings: RawSettings
  readonly problems: readonly SettingProblem[]
}

export interface ParsedSettings<S extends Settings> {
  /** Invalid settings are treated as unset. */
  readonly values: SettingValues<S>
  readonly problems: readonly SettingProblem[]
}

/** Parses every setting. If a single-valued setting appears more than once, the last value wins. */
export function readSettings<S extends Settings>(settings: S, rawSettings: RawSettings): ParsedSettings<S> {
  const problems: SettingProblem[] = []
  const values = Object.entries(settings).map(
    ([setting, { parse = booleanValue, multiple, default: defaultValue }]) => {
      const input =
        rawSettings.get(setting) ??
        (defaultValue === undefined ? [] : [{ text: defaultValue, source: 'default' }])
      const parsed = (multiple ? input : input.slice(-1)).flatMap(({ text: value, source }) => {
        try {
          return [parse(value)]
        } catch (error) {
          problems.push({ setting, source, message: errorMessage(error) })
          return []
        }
      })
      const isBoolean = settings[setting]?.parse === undefined
      return [setting, multiple ? parsed : (parsed[0] ?? (isBoolean ? false : undefined))]
    },
  )
  return { values: Object.fromEntries(values) as SettingValues<S>, problems }
}

/** Collects unparsed values from environment variables, ignoring blank ones. */
export function readRawFromEnvironment(
  settings: Settings,
  environment: Environment,
  toVariableName: (name: string) => string,
): RawSettings {
  const rawSettings = new Map<string, readonly RawSetting[]>()
  for (const name of Object.keys(settings)) {
    const source = toVariableName(name)
    const value = environment[source]?.trim()
    if (value) rawSettings.set(name, [{ text: value, source }])
  }
  return rawSettings
}

/** Finds a setting by name, ignoring case and separators: `nodeAddr`, `node-addr` and `NODE_ADDR` are equivalent. */
export function findSetting<S extends Settings>(settings: S, input: string): (keyof S & string) | undefined {
  const normalize = (name: string) => name.replace(/[-_]/g, '').toLowerCase()
  return Object.keys(settings).find((name) =>
    [normalize(name), settings[name]?.letter].includes(normalize(input)),
  )
}

export function count(description: string, min = 0, max = Number.MAX_SAFE_INTEGER) {
  return { placeholder: 'N', parse: wholeNumber(min, max), description }
}

export function share(description: string, max = 1) {
  return { placeholder: 'SHARE', parse: decimal(0, max), description: `${description}, 0 to ${max}` }
}

export function choice<const Name extends string>(description: string, names: readonly Name[]) {
  return { placeholder: 'NAME', parse: oneOf(names), description: `${description}: ${names.join(', ')}` }
}

export function file(description: string) {
  return { placeholder: 'FILE', parse: text, description }
}

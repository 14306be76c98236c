import { errorMessage } from '../../base/errors.ts'
import { type Environment, isSet } from './env.ts'
import { type Parser, decimal, oneOf, text, trueOrFalse, whole } from './parsers.ts'

/** One thing that can be set: by a flag, by a variable of the environment or by a line of a file. */
export interface Setting {
  readonly about: string
  /** Turns the text into the value. Without it the setting is a switch: true or false. */
  readonly parse?: Parser<unknown>
  /** How the value is written, as help shows it: `HOST:PORT`. */
  readonly form?: string
  /** Applies when nothing is set; it is parsed like any other text. */
  readonly default?: string
  /** What help shows as the default, where it is not parsed because it depends on other settings. */
  readonly shownDefault?: string
  /** It may be set several times, and all values count. */
  readonly many?: true
  /** The value may be left out; then it is ''. */
  readonly optional?: true
  /** Other names for the same, such as earlier ones. */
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

/** A text that was written for a setting, and where: `--fanout`, `GAMEMESH_FANOUT` or `node.conf:3`. */
export interface SettingText {
  readonly text: string
  readonly where: string
}

export type SettingTexts = ReadonlyMap<string, readonly SettingText[]>

export interface SettingProblem {
  /** Absent if the name belongs to no setting. */
  readonly setting?: string
  readonly where: string
  readonly message: string
}

/** What a command line or a file says, before its values are parsed. */
export interface ReadTexts {
  readonly texts: SettingTexts
  readonly problems: readonly SettingProblem[]
}

export interface ReadSettings<S extends Settings> {
  /** A setting with a problem counts as not set. */
  readonly values: SettingValues<S>
  readonly problems: readonly SettingProblem[]
}

/** Parses the texts of each setting. Of several texts for one value the last counts. */
export function readSettings<S extends Settings>(settings: S, texts: SettingTexts): ReadSettings<S> {
  const problems: SettingProblem[] = []
  const values = Object.entries(settings).map(([setting, { parse = trueOrFalse, many, default: usual }]) => {
    const written = texts.get(setting) ?? (usual === undefined ? [] : [{ text: usual, where: 'default' }])
    const read = (many ? written : written.slice(-1)).flatMap(({ text: value, where }) => {
      try {
        return [parse(value)]
      } catch (error) {
        problems.push({ setting, where, message: errorMessage(error) })
        return []
      }
    })
    const isSwitch = settings[setting]?.parse === undefined
    return [setting, many ? read : (read[0] ?? (isSwitch ? false : undefined))]
  })
  return { values: Object.fromEntries(values) as SettingValues<S>, problems }
}

/** The texts of variables. A blank one counts as not set. `variableOf` gives the name of a setting's variable. */
export function environmentTexts(
  settings: Settings,
  environment: Environment,
  variableOf: (name: string) => string,
): SettingTexts {
  const texts = new Map<string, readonly SettingText[]>()
  for (const [name, { aliases = [] }] of Object.entries(settings)) {
    const where = [name, ...aliases].map(variableOf).find((variable) => isSet(environment, variable))
    if (where === undefined) continue
    const value = environment[where] ?? ''
    texts.set(name, [{ text: value.trim(), where }])
  }
  return texts
}

/** Finds a setting by any way of writing its name: `nodeAddr`, `node-addr` and `NODE_ADDR` are the same. */
export function settingNamed<S extends Settings>(
  settings: S,
  written: string,
): (keyof S & string) | undefined {
  const plain = (name: string) => name.replace(/[-_]/g, '').toLowerCase()
  return Object.keys(settings).find((name) =>
    [name, ...(settings[name]?.aliases ?? [])].some((one) => plain(one) === plain(written)),
  )
}

export function count(about: string, lowest = 0, highest = Number.MAX_SAFE_INTEGER) {
  return { form: 'N', parse: whole(lowest, highest), about }
}

export function share(about: string, highest = 1) {
  return { form: 'SHARE', parse: decimal(0, highest), about: `${about}, 0 to ${highest}` }
}

export function choice<const Name extends string>(about: string, names: readonly Name[]) {
  return { form: 'NAME', parse: oneOf(names), about: `${about}: ${names.join(', ')}` }
}

export function file(about: string) {
  return { form: 'FILE', parse: text, about }
}

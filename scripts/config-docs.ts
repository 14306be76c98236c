import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { flagName } from '../src/cli/flags.ts'
import { gossiperSettings } from '../src/gossiper/config.ts'
import { nodeSettings } from '../src/mesh-node/config.ts'
import type { Settings } from '../src/platform/config/settings.ts'
import { type Variable, type VariableName, variables } from '../src/backend/config/variables.ts'
import { RUSSIAN } from './config-docs.ru.ts'

// `npm run docs:config` writes `.env.example` and the tables of settings in the documentation.

export type Language = 'en' | 'ru'
type Bilingual = Readonly<Record<Language, string>>

export const PAGES: ReadonlyArray<readonly [file: string, table: () => string]> = [
  ['docs/configuration.md', () => configurationTable('en')],
  ['docs/configuration.ru.md', () => configurationTable('ru')],
  ['docs/mesh.md', () => settingsTable(nodeSettings)],
  ['docs/gossiper.md', () => settingsTable(gossiperSettings)],
]

const SCOPES: Readonly<Record<Variable['scope'], Bilingual>> = {
  every: { en: 'every server', ru: 'все серверы' },
  main: { en: 'main', ru: 'главный' },
  regional: { en: 'regional', ru: 'региональный' },
  embedded: { en: 'embedded', ru: 'embedded' },
  cassandra: { en: 'Cassandra', ru: 'Cassandra' },
}

const HEADINGS: readonly Bilingual[] = [
  { en: 'Variable', ru: 'Переменная' },
  { en: 'For', ru: 'Для' },
  { en: 'Default', ru: 'По умолчанию' },
  { en: 'Meaning', ru: 'Значение' },
]

/** The table of variables in the documentation. */
export function configurationTable(language: Language): string {
  const names = Object.keys(variables) as VariableName[]
  const rows = names.map((name) => {
    const variable: Variable = variables[name]
    const { about, whenUnset = '—' } = language === 'en' ? variable : RUSSIAN[name]
    const shownDefault = variable.default === undefined ? whenUnset : `\`${variable.default}\``
    return [`\`${name}\``, SCOPES[variable.scope][language], shownDefault, about]
  })
  return table([HEADINGS.map((heading) => heading[language]), ...rows])
}

/** The table of the settings of a node or a gossiper, as flags. */
export function settingsTable(settings: Settings): string {
  const rows = Object.entries(settings).map(([name, setting]) => {
    const { form = '', about, parse, default: usual, shownDefault = parse ? '—' : 'off' } = setting
    const flag = `${flagName(name)} ${form}`.trim().replaceAll('|', String.raw`\|`)
    return [`\`${flag}\``, about, usual === undefined ? shownDefault : `\`${usual}\``]
  })
  return table([['Flag', 'Meaning', 'Default'], ...rows])
}

function table([head = [], ...rows]: ReadonlyArray<readonly string[]>): string {
  return [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n')
}

const ENV_EXAMPLE_HEAD = `# Configuration of one Gamemesh server. Copy this file to .env and take the "#" from the lines that you change: what
# stands here are the defaults. A variable that is set in the environment wins over this file.
`

/** The text of `.env.example`. */
export function envExample(): string {
  const entries = Object.entries<Variable>(variables).map(([name, variable]) => {
    const { scope, about, default: usual = '', whenUnset } = variable
    const servers = scope === 'every' ? '' : ` (${SCOPES[scope].en})`
    const unset = whenUnset ? `# Default: ${withoutMarkup(whenUnset)}\n` : ''
    return `# ${withoutMarkup(about)}${servers}\n${unset}#${name}=${usual}\n`
  })
  return [ENV_EXAMPLE_HEAD, ...entries].join('\n')
}

function withoutMarkup(markdown: string): string {
  return markdown.replaceAll('`', '')
}

const TABLE = /(?<=<!-- configuration -->)[^]*(?=<!-- \/configuration -->)/

/** The table that a page holds between its two markers. */
export function tableIn(page: string): string | undefined {
  const [found] = TABLE.exec(page) ?? []
  return found?.includes('<!--') ? undefined : found?.trim()
}

/** The page with today's table; undefined if it has not exactly one place for it. */
export function withTable(page: string, newTable: string): string | undefined {
  if (tableIn(page) === undefined) return undefined
  return page.replace(TABLE, () => `\n\n${newTable}\n\n`)
}

function writeDocuments(): void {
  writeFileSync('.env.example', envExample())
  for (const [file, newTable] of PAGES) {
    const page = existsSync(file) ? withTable(readFileSync(file, 'utf8'), newTable()) : undefined
    if (page === undefined) {
      process.stderr.write(
        `${file} needs one line <!-- configuration --> and, after it, one line <!-- /configuration -->\n`,
      )
      process.exitCode = 1
    } else writeFileSync(file, page)
  }
}

// Tests import this file only for its texts.
if (import.meta.main) writeDocuments()

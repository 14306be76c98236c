import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import type { Spec } from 'envalid'
import { flagName } from '../src/cli/flags.ts'
import { gossiperSettings } from '../src/gossiper/config.ts'
import { nodeSettings } from '../src/mesh-node/config.ts'
import type { Settings } from '../src/platform/config/settings.ts'
import { type VariableName, variableGroups } from '../src/backend/config/variables.ts'
import { RUSSIAN } from './config-docs.ru.ts'

// `npm run docs:config` writes `.env.example` and the tables of settings in the documentation.

export type Language = 'en' | 'ru'
type Bilingual = Readonly<Record<Language, string>>

export const PAGES: ReadonlyArray<readonly [file: string, table: () => string]> = [
  ['docs/reference/settings.md', () => configurationTable('en')],
  ['docs/reference/settings.ru.md', () => configurationTable('ru')],
  ['docs/gossip/mesh.md', () => settingsTable(nodeSettings)],
  ['docs/gossip/gossiper.md', () => settingsTable(gossiperSettings)],
]

const SCOPES: Readonly<Record<keyof typeof variableGroups, Bilingual>> = {
  common: { en: 'every server', ru: 'все серверы' },
  main: { en: 'main', ru: 'главный' },
  regional: { en: 'regional', ru: 'региональный' },
  embedded: { en: 'embedded', ru: 'embedded' },
  cassandra: { en: 'Cassandra', ru: 'Cassandra' },
}

const HEADINGS: readonly Bilingual[] = [
  { en: 'Variable', ru: 'Переменная' },
  { en: 'Applies to', ru: 'Где действует' },
  { en: 'Default', ru: 'По умолчанию' },
  { en: 'Description', ru: 'Описание' },
]

/** Extracts the documentation from the envalid specs. */
function describeVariables() {
  const scopes = Object.keys(variableGroups) as Array<keyof typeof variableGroups>
  return scopes.flatMap((scope) =>
    Object.entries<Spec<unknown>>(variableGroups[scope]).map(([name, spec]) => {
      const [description = '', whenUnset] = (spec.desc ?? '').split(' Default: ')
      return { name: name as VariableName, scope, description, whenUnset, defaultValue: formatDefault(spec) }
    }),
  )
}

/** A spec stores its default in parsed form. If the default is an object, `example` has the unparsed string. */
function formatDefault({ default: value, example }: Spec<unknown>): string | undefined {
  if (Array.isArray(value)) return value.join(',')
  if (typeof value === 'object') return example
  return typeof value === 'string' ? value : JSON.stringify(value)
}

/** Formats the environment variables as a Markdown table. */
export function configurationTable(language: Language): string {
  const rows = describeVariables().map(({ name, scope, defaultValue, ...english }) => {
    const { description, whenUnset = '—' } = language === 'en' ? english : RUSSIAN[name]
    const defaultDescription = defaultValue === undefined ? whenUnset : `\`${defaultValue}\``
    return [`\`${name}\``, SCOPES[scope][language], defaultDescription, description]
  })
  return table([HEADINGS.map((heading) => heading[language]), ...rows])
}

/** Formats the flags of a mesh node or a gossiper as a Markdown table. */
export function settingsTable(settings: Settings): string {
  const rows = Object.entries(settings).map(([name, setting]) => {
    const {
      placeholder = '',
      description,
      parse,
      default: usual,
      defaultDescription = parse ? '—' : 'off',
    } = setting
    const flag = `${flagName(name)} ${placeholder}`.trim().replaceAll('|', String.raw`\|`)
    return [`\`${flag}\``, description, usual === undefined ? defaultDescription : `\`${usual}\``]
  })
  return table([['Flag', 'Meaning', 'Default'], ...rows])
}

function table([head = [], ...rows]: ReadonlyArray<readonly string[]>): string {
  return [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n')
}

const ENV_EXAMPLE_HEAD = `# Configuration for one Gamemesh server. Copy this file to .env and uncomment the lines that you want to change.
# The values shown are the defaults. Environment variables take precedence over this file.
`

/** Returns the contents of `.env.example`. */
export function envExample(): string {
  const entries = describeVariables().map(({ name, scope, description, whenUnset, defaultValue = '' }) => {
    const servers = scope === 'common' ? '' : ` (${SCOPES[scope].en})`
    const unset = whenUnset ? `# Default: ${withoutMarkup(whenUnset)}\n` : ''
    return `# ${withoutMarkup(description)}${servers}\n${unset}#${name}=${defaultValue}\n`
  })
  return [ENV_EXAMPLE_HEAD, ...entries].join('\n')
}

function withoutMarkup(markdown: string): string {
  return markdown.replaceAll('`', '')
}

const TABLE = /(?<=<!-- configuration -->)[^]*(?=<!-- \/configuration -->)/

/** Returns the table between a page's two markers. */
export function tableIn(page: string): string | undefined {
  const [found] = TABLE.exec(page) ?? []
  return found?.includes('<!--') ? undefined : found?.trim()
}

/** Replaces a page's table. Returns undefined unless the page has exactly one pair of markers. */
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
        `${file} must contain exactly one <!-- configuration --> line, followed by one <!-- /configuration --> line\n`,
      )
      process.exitCode = 1
    } else writeFileSync(file, page)
  }
}

// Tests import this module, and must not overwrite the documents.
if (import.meta.main) writeDocuments()

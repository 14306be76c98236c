import type { Spec } from 'envalid'
import { type VariableName, variableGroups } from '../../src/backend/config/variables.ts'
import { flagName, wrapText } from '../../src/cli/flags.ts'
import type { Settings } from '../../src/platform/config/settings.ts'
import { blocks, code, linkPages, table } from './markdown.ts'
import { RUSSIAN } from './settings.ru.ts'

type Language = 'en' | 'ru'
type Bilingual = Readonly<Record<Language, string>>

const COMMENT_COLUMNS = 120

const SCOPES: Readonly<Record<keyof typeof variableGroups, Bilingual>> = {
  common: { en: 'every server', ru: 'все серверы' },
  main: { en: 'main', ru: 'главный' },
  regional: { en: 'regional', ru: 'региональный' },
  embedded: { en: 'embedded', ru: 'embedded' },
  cassandra: { en: 'Cassandra', ru: 'Cassandra' },
}

const DEFAULT: Bilingual = { en: 'Default', ru: 'По умолчанию' }
const APPLIES_TO: Bilingual = { en: 'Applies to', ru: 'Где действует' }

/** A variable belongs to the first subject that matches its name, or else to `SERVER`. */
const SERVER: Bilingual = { en: 'Server', ru: 'Сервер' }
const SUBJECTS: ReadonlyArray<Bilingual & { readonly names: RegExp }> = [
  { en: 'Game and matchmaking', ru: 'Игра и подбор игроков', names: /^(GAME|MATCH)_/ },
  { en: 'Authentication', ru: 'Аутентификация', names: /^(PLAYER_(?!URL)|AUTH|GUESTS|TRUST_PROXY|SCORE_)/ },
  { en: 'Sessions', ru: 'Сессии', names: /SESSION_/ },
  {
    en: 'Regions and failover',
    ru: 'Регионы и переключение при сбоях',
    names: /^(REGI|IS_MAIN|MAIN_|INSTANCE_|MESH_|PUBLIC_URL|PLAYER_URL|PLACEMENT_|FAILOVER_|RELOCATIONS_)/,
  },
  { en: 'Storage', ru: 'Хранилище', names: /^(STORAGE|DATA_DIR|CASSANDRA_)/ },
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

/** Gives each environment variable a heading, so that a search or a link leads straight to it. */
export function settings(language: Language): string {
  const entries = describeVariables().map(({ name, scope, defaultValue, ...english }) => {
    const { description, whenUnset = '—' } = language === 'en' ? english : RUSSIAN[name]
    const facts = [`**${DEFAULT[language]}:** ${defaultValue === undefined ? whenUnset : code(defaultValue)}`]
    if (scope === 'main' || scope === 'regional')
      facts.push(`**${APPLIES_TO[language]}:** ${SCOPES[scope][language]}`)
    return {
      subject: SUBJECTS.find(({ names }) => names.test(name)) ?? SERVER,
      text: blocks(`### ${code(name)}`, linkPages(description).replace(/\.?$/, '.'), facts.join(' · ')),
    }
  })
  return blocks(
    ...[SERVER, ...SUBJECTS].flatMap((subject) => [
      `## ${subject[language]}`,
      ...entries.filter((entry) => entry.subject === subject).map(({ text }) => text),
    ]),
  )
}

/** Formats the flags of a mesh node or a gossiper. */
export function flagTable(flags: Settings): string {
  const rows = Object.entries(flags).map(([name, setting]) => {
    const {
      placeholder = '',
      description,
      parse,
      default: usual,
      defaultDescription = parse ? '—' : 'off',
    } = setting
    const flag = `${flagName(name)} ${placeholder}`.trim()
    return [code(flag), description, usual === undefined ? defaultDescription : code(usual)]
  })
  return table(['Flag', 'Meaning', 'Default'], rows)
}

const ENV_EXAMPLE_HEAD = `# Configuration for one Gamemesh server. Copy this file to .env and uncomment the lines that you want to change.
# The values shown are the defaults. Environment variables take precedence over this file.
`

/** Returns the contents of `.env.example`. */
export function envExample(): string {
  const entries = describeVariables().map(({ name, scope, description, whenUnset, defaultValue = '' }) => {
    const servers = scope === 'common' ? '' : ` (${SCOPES[scope].en})`
    const unset = whenUnset ? toComment(`Default: ${whenUnset}`) : ''
    return `${toComment(description + servers)}${unset}#${name}=${defaultValue}\n`
  })
  return [ENV_EXAMPLE_HEAD, ...entries].join('\n')
}

function toComment(markdown: string): string {
  const lines = wrapText(markdown.replaceAll('`', ''), COMMENT_COLUMNS - '# '.length)
  return lines.map((line) => `# ${line}\n`).join('')
}

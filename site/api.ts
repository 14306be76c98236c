// Writes the API pages in docs/reference from the doc comments. With `--check`, it fails if a page is out of date.
// TypeDoc reads the code. Its Markdown plugin would title a method `move()`, but readers search for `match.move`.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Application, type DeclarationReflection } from 'typedoc'
import { renderExports } from './api-markdown.ts'

interface Page {
  readonly file: string
  readonly title: string
  readonly intro: string
  readonly modules: readonly string[]
  readonly includes?: (name: string) => boolean
  /** The exports that come first, in this order. The others follow under "Types". */
  readonly main: readonly string[]
}

const ROOT = join(import.meta.dirname, '..')
const FOLDERS = [
  '',
  'boardgame-io',
  'client',
  'client/boardgame-io',
  'client/react',
  'local',
  'mesh/sdk',
  'testing',
  'vite',
]
const isForRules = (name: string) => name.startsWith('Rules')

const PAGES: readonly Page[] = [
  {
    file: 'client-api.md',
    title: 'Client API',
    intro:
      'Everything that `@gamemesh/client` exports. For an introduction, see [JavaScript](../clients/javascript.md). ' +
      'A call that fails throws or rejects with a [`GamemeshError`](#gamemesherror), and [Errors](errors.md) explains each `code`.',
    modules: ['client'],
    main: [
      'connect',
      'loginAsGuest',
      'Gamemesh',
      'GameSession',
      'SessionEvents',
      'Match',
      'MatchEvents',
      'SpectatedMatch',
      'SpectatedMatchEvents',
      'GamemeshError',
    ],
  },
  {
    file: 'react-api.md',
    title: 'React API',
    intro:
      'Everything that `@gamemesh/client/react` exports. For an introduction, see [React](../clients/react.md).',
    modules: ['client/react'],
    main: ['useGuest', 'useSession', 'useMatch', 'useLobbies', 'useChat', 'useLog', 'useMatchTime'],
  },
  {
    file: 'local-api.md',
    title: 'Local play API',
    intro:
      'Everything that `@gamemesh/client/local` exports. For an introduction, see [Offline play](../build/offline.md).',
    modules: ['local'],
    main: ['LocalGame', 'LocalOptions'],
  },
  {
    file: 'boardgame-io-api.md',
    title: 'boardgame.io API',
    intro:
      'What `gamemesh/boardgame-io` and `@gamemesh/client/boardgame-io` export. Both are experimental. ' +
      'For an introduction, see [boardgame.io](../start/boardgame-io.md).',
    modules: ['boardgame-io', 'client/boardgame-io'],
    main: [
      'fromBoardgameIO',
      'BoardgameOptions',
      'BoardgameRules',
      'botTask',
      'gamemeshTransport',
      'TransportOptions',
    ],
  },
  {
    file: 'rules-api.md',
    title: 'Rules API',
    intro:
      'What a rules module exports, receives and returns. Import these types from `gamemesh`. For an introduction, see [Rules](../build/rules.md).',
    modules: ['index'],
    includes: isForRules,
    main: ['Rules', 'RulesEvent', 'RulesContext', 'RulesOutcome'],
  },
  {
    file: 'server-api.md',
    title: 'Server API',
    intro:
      'What `gamemesh` exports for a server with your own routes and hooks. For an introduction, see [Hooks](../build/hooks.md).',
    modules: ['index', 'vite'],
    includes: (name) => !isForRules(name),
    main: [
      'serve',
      'ServeOptions',
      'BeforeStart',
      'BeforeTicket',
      'BeforeChat',
      'OnSessionEvent',
      'OnMatchEvent',
      'OnTask',
      'TaskRequest',
      'RouteContext',
      'createServer',
      'loadConfig',
      'Server',
      'gamemesh',
    ],
  },
  {
    file: 'testing-api.md',
    title: 'Testing API',
    intro:
      'Everything that `gamemesh/testing` exports. For an introduction, see [Test rules](../build/testing-rules.md).',
    modules: ['testing'],
    main: ['startMatch', 'MatchOptions', 'TestMatch', 'RulesBugError'],
  },
  {
    file: 'mesh-api.md',
    title: 'Mesh API',
    intro:
      'What `@gamemesh/mesh` and `gamemesh/gossip` export. For an introduction, see [The mesh](../gossip/mesh.md).',
    modules: ['mesh/sdk'],
    main: ['createNode', 'NodeOptions', 'GossipNode', 'NodeEvent', 'ValueType'],
  },
]

async function readModules(): Promise<readonly DeclarationReflection[]> {
  const app = await Application.bootstrap({
    entryPoints: FOLDERS.map((folder) => join(ROOT, 'src', folder, 'index.ts').replaceAll('\\', '/')),
    tsconfig: join(ROOT, 'tsconfig.build.json'),
    // Otherwise, a change to any file can reorder the members of a union.
    compilerOptions: { stableTypeOrdering: true },
    readme: 'none',
    disableSources: true,
    skipErrorChecking: true,
    excludeExternals: true,
    excludePrivate: true,
    sort: ['source-order'],
    logLevel: 'Warn',
  })
  const project = await app.convert()
  if (!project?.children) throw new Error('TypeDoc could not read the sources')
  return project.children
}

function renderPage({ title, intro, modules, includes = () => true, main }: Page): string {
  const exports = allModules
    .filter(({ name }) => modules.includes(name))
    .flatMap(({ children = [] }) => children)
    .filter(({ name }) => includes(name))
  const notice = '<!-- Generated from the doc comments by `npm run docs:api`. Do not edit. -->'
  return `${[`# ${title}`, notice, intro, ...renderExports(exports, main)].join('\n\n')}\n`
}

const allModules = await readModules()

for (const page of PAGES) {
  const path = join(ROOT, 'docs/reference', page.file)
  const markdown = renderPage(page)

  if (!process.argv.includes('--check')) writeFileSync(path, markdown)
  else if (readFileSync(path, 'utf8') !== markdown) {
    process.stderr.write(`docs/reference/${page.file} is stale; run "npm run docs:api"\n`)
    process.exitCode = 1
  }
}

// Until the first release, the documentation installs Gamemesh from a clone. Delete the edits after that release.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

type Edit = readonly [before: RegExp | string, after: string]

const NEW_GAME: Edit = [
  './bin/gamemesh.js new ../my-game\ncd ../my-game',
  'npx gamemesh new my-game\ncd my-game',
]
/** The README's reader is in the clone by then, so the game still belongs beside it. */
const NEW_GAME_BESIDE_CLONE: Edit = ['./bin/gamemesh.js new ../my-game', 'npx gamemesh new ../my-game']
const NPX_COMMANDS: Edit = [/\.\/bin\/gamemesh\.js/g, 'npx gamemesh']
/** Only for pages that start the local cluster. In a game's project, `npm start` runs that game's server. */
const NPX_START: Edit = [/npm start(?: --(?= ))?/g, 'npx gamemesh start']
const ROADMAP: Edit = [/^- \[ \](?=.* npm$)/m, '- [x]']
const installPackage = (name: string): Edit => [
  /^The package is not on npm\..*?\.tgz$/ms,
  `\`\`\`sh\nnpm install ${name}`,
]

export const EDITS: Readonly<Record<string, readonly Edit[]>> = {
  'README.md': [NEW_GAME_BESIDE_CLONE, ROADMAP],
  'README.ru.md': [NEW_GAME_BESIDE_CLONE, ROADMAP],
  'docs/start/tutorial.md': [
    [/a \[clone of this repository\]\(.*?\), Node 26 or later,/, 'Node 26 or later'],
    ['In the root of the clone, run:\n\n', ''],
    NEW_GAME,
    ['The project has its own copy of Gamemesh, so it does not depend on the clone. ', ''],
  ],
  'docs/start/boardgame-io.md': [[/In a \[clone of this repository\]\(.*?\), create/, 'Create'], NEW_GAME],
  'docs/start/quick-start.md': [
    ['You need Git, and Node 26 or later.', 'You need Node 26 or later.'],
    [/^Copy the repository's URL.*/m, 'In an empty folder, run:'],
    [/^git clone .*\ncd gamemesh\nnpm start$/m, 'npx gamemesh start'],
    ['The first run installs the dependencies. The command then starts', 'It starts'],
    NPX_START,
    NPX_COMMANDS,
  ],
  'docs/build/sessions.md': [NPX_START, NPX_COMMANDS],
  'docs/operate/backups.md': [NPX_COMMANDS],
  'docs/operate/console.md': [NPX_START, NPX_COMMANDS],
  'docs/operate/placement.md': [NPX_COMMANDS],
  'docs/operate/troubleshooting.md': [NPX_START],
  'docs/reference/cassandra-backups.md': [NPX_COMMANDS],
  'docs/reference/cli.md': [NPX_START, NPX_COMMANDS],
  'docs/reference/http.md': [NPX_START],
  'docs/reference/settings.md': [NPX_START],
  'docs/reference/settings.ru.md': [NPX_START],
  'docs/build/hooks.md': [
    [/The package is not on npm, .*?\.tgz`/, 'In another project, run `npm install gamemesh`'],
  ],
  'docs/clients/javascript.md': [
    [/It is not on npm, .*?\.tgz`/, 'In another project, run `npm install @gamemesh/client`'],
  ],
  'packages/client/README.md': [installPackage('@gamemesh/client')],
  'packages/gamemesh/README.md': [installPackage('gamemesh'), [/\.\/node_modules\/\.bin\//g, 'npx ']],
  'packages/mesh/README.md': [installPackage('@gamemesh/mesh')],
}

/** Makes the documentation install the packages from npm. It changes nothing after the first release. */
export function syncInstructions(root: string): void {
  for (const [page, edits] of Object.entries(EDITS)) {
    let text = readFileSync(join(root, page), 'utf8')
    for (const [before, after] of edits) text = text.replace(before, after)
    writeFileSync(join(root, page), text)
  }
}

/** A reader of the published package has no clone. A line that mentions a clone keeps the clone's command. */
export function withNpxCommands(page: string): string {
  return page.replaceAll(/^(?!.*\bclone\b).+/gm, (line) =>
    line.replaceAll('./bin/gamemesh.js', 'npx gamemesh'),
  )
}

export function checkInstructions(root: string): void {
  for (const page of Object.keys(EDITS)) {
    const outdated = page.startsWith('docs/start/')
      ? /\bclone\b|\bnpm start --|bin\/gamemesh\.js|\bGit\b|repository's URL/
      : /not on npm|gamemesh\.js new/
    const [found] = outdated.exec(readFileSync(join(root, page), 'utf8')) ?? []
    if (found)
      throw new Error(`${page} still says "${found}"; run "npm run release -- sync", or edit the page`)
  }
}

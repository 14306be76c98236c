import { readdirSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { execPinnedNode, isNodeTooOld } from './scripts/pinned-node.js'

// npm and npx put the pinned Node on PATH, but an editor may start Jest on an older Node that cannot run TypeScript.
if (isNodeTooOld()) await execPinnedNode([...process.execArgv, ...process.argv.slice(1)])

const SUPPORT = '<rootDir>/test/support/jest'

/** The unit tests are in the folders of `test/` that mirror `src/` and `web/`. */
const UNIT_FOLDERS = [...readdirSync(new URL('src', import.meta.url)), 'web']

/**
 * The tests, grouped by what they need, as patterns relative to `test/`. A file belongs to the first project that matches it.
 * Jest runs a project's `globalSetup` only if one of its files is selected.
 *
 * The site tests measure real failovers, so they run in a separate phase, in which only low-priority simulations share the machine.
 */
const PROJECTS = [
  { name: 'sites', pattern: 'cassandra/own-cluster/sites', setup: 'check-own-cluster.ts', phase: 'sites' },
  {
    name: 'simulations',
    pattern: '(?<=(deep|full)/)(lab/simulator|simulation)/',
    setup: 'global-setup.ts',
    phase: 'sites',
    setupFiles: [`${SUPPORT}/lower-priority.ts`],
  },
  { name: 'own-node', pattern: 'cassandra/own-node/', setup: 'check-own-node.ts' },
  { name: 'own-cluster', pattern: 'cassandra/own-cluster/', setup: 'check-own-cluster.ts' },
  { name: 'cassandra', pattern: 'cassandra/', setup: 'start-cassandra.ts' },
  { name: 'compose', pattern: 'deploy/compose', setup: 'check-compose.ts' },
  { name: 'conformance', pattern: 'conformance/', setup: 'build-drivers.ts' },
  { name: 'browser', pattern: 'browser/', setup: 'start-browser.ts' },
  {
    name: 'unit',
    pattern: `(?<!(deep|full)/)(${UNIT_FOLDERS.join('|')})/`,
    setup: 'global-setup.ts',
    setupFiles: [`${SUPPORT}/forbid-processes.ts`],
  },
  { name: 'node', pattern: '', setup: 'global-setup.ts' },
]

function createConfig(ignored, extraWorkers) {
  const testFolder = `^${import.meta.dirname.replaceAll('\\', '/').replaceAll(/[^\w/-]/g, String.raw`\$&`)}/test/(deep/|full/)?`
  return {
    rootDir: import.meta.dirname,
    // More workers than cores, because many tests spend time waiting for servers.
    maxWorkers: availableParallelism() + extraWorkers,
    globalTeardown: `${SUPPORT}/global-teardown.ts`,
    testSequencer: `${SUPPORT}/sequencer.js`,
    reporters: [
      'default',
      '<rootDir>/test/deep/conformance/table-reporter.ts',
      `${SUPPORT}/count-reporter.ts`,
      `${SUPPORT}/hang-reporter.ts`,
    ],
    projects: PROJECTS.map(({ name, pattern, setup, phase = 'main', setupFiles = [] }, index) => ({
      displayName: name,
      rootDir: import.meta.dirname,
      // Runs test files in ordinary Node processes, which strip types themselves and load each module only once.
      // Jest runs projects with different runner options one after the other.
      runner: ['jest-light-runner', { runtime: 'child_process', phase }],
      transform: {},
      testRegex: String.raw`${testFolder}(?=${pattern}).*\.test\.ts$`,
      testPathIgnorePatterns: [
        ...ignored,
        ...PROJECTS.slice(0, index).map((other) => testFolder + other.pattern),
      ],
      globalSetup: `${SUPPORT}/${setup}`,
      setupFiles: [`${SUPPORT}/setup-worker.ts`, ...setupFiles],
    })),
  }
}

export const deepConfig = createConfig(['/test/(?!deep/)'], 1)

// Deep tests are slow, so they run only when the command line names one, as an editor does.
const namesDeepTest = process.argv.some((arg) => /\b(deep|full)[\\/]/.test(arg))
const config = createConfig(namesDeepTest ? [] : ['/test/(deep|full)/'], 2)
export default config

export const unitConfig = {
  ...config,
  projects: config.projects.filter(({ displayName }) => displayName === 'unit'),
}

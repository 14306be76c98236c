import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import { spawnSync } from 'node:child_process'
import {
  appendFileSync,
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { itNeeding } from '#support/needs.ts'
import { pretendNode } from './pretend-node.ts'

const SCRIPTS = join(import.meta.dirname, '../../../../scripts')
const INSTALL_TIMEOUT_MS = 120_000

let root: string

function put(path: string, content = ''): string {
  const target = join(root, path)
  mkdirSync(dirname(target), { recursive: true })
  writeFileSync(target, content)
  return target
}

/** Creates a checkout that has its dependencies but no build. */
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'gamemesh-set-up-'))
  for (const file of ['package.json', 'package-lock.json', 'node_modules/.gamemesh-lock.json'])
    put(file, '{"type":"module"}')
  for (const file of ['tsconfig.json', 'tsconfig.build.json', 'src/main.ts', 'web/page.tsx', 'dist/main.js'])
    put(file)
  for (const tool of ['node_modules/typescript/bin/tsc', 'scripts/build-web.js']) put(tool)
  for (const script of ['setup.js', 'setup-state.js', 'pinned-node.js', 'provide-node.js'])
    copyFileSync(join(SCRIPTS, script), join(root, 'scripts', script))
})

afterEach(() => rmSync(root, { recursive: true }))

function setUp(timeout: number, variables: Record<string, string> = {}) {
  const env = { ...process.env, ...variables }
  return spawnSync(process.execPath, [join(root, 'scripts/setup.js')], { timeout, env, encoding: 'utf8' })
}

it('[CLI-10] setup takes over the lock of a killed setup process', () => {
  const { pid } = spawnSync(process.execPath, ['--version'])
  put('.setup-running/pid', String(pid))
  expect(setUp(20_000)).toMatchObject({ status: 0, stderr: '' })
  expect(existsSync(join(root, 'dist/.built'))).toBe(true)
  expect(existsSync(join(root, '.setup-running'))).toBe(false)
})

it('[CLI-10] setup waits for a concurrent setup process', () => {
  put('.setup-running/pid', String(process.pid))
  expect(setUp(1_500)).toMatchObject({ status: null, signal: 'SIGTERM' })
  expect(existsSync(join(root, 'dist/.built'))).toBe(false)
})

it('[CLI-10] setup runs on early versions of Node 20, whose directory entries have no parentPath', () => {
  for (const file of ['examples/cards/game.ts', 'dist/.built']) put(file)
  const earlyNode = `import { Dirent } from 'node:fs'
    Object.defineProperty(Dirent.prototype, 'parentPath', { set() {} })`
  const NODE_OPTIONS = `--import="data:text/javascript,${encodeURIComponent(earlyNode)}"`

  expect(setUp(20_000, { NODE_OPTIONS })).toMatchObject({ status: 0, stderr: '' })
})

it('[CLI-10] setup rebuilds after a dependency update, because the build bundles some dependencies', () => {
  put('examples/cards/game.ts')
  const builtAtMs = () => statSync(join(root, 'dist/.built')).mtimeMs
  setUp(20_000)
  const firstBuildAtMs = builtAtMs()

  for (const file of ['package-lock.json', 'node_modules/.gamemesh-lock.json']) put(file, '{"changed":true}')

  expect(setUp(20_000)).toMatchObject({ status: 0 })
  expect(builtAtMs()).toBeGreaterThan(firstBuildAtMs)
})

describe('the pinned Node', () => {
  const itWithShell = itNeeding('a POSIX shell')
  const hasPinnedNode = () => existsSync(join(root, 'node_modules/.bin/node'))

  /**
   * Stands in for npm. It installs a package that contains Node, or records which Node would install the dependencies.
   */
  const NPM = `#!/bin/sh
    if [ "$1" = ci ]; then rm -f node_modules/.bin/node; exit; fi
    if [ "$2" = --no-save ]; then command -v node >installed-with; exit; fi
    mkdir -p "node_modules/\${2%@*}/bin" && ln -s '${process.execPath}' "node_modules/\${2%@*}/bin/node"`

  function runOn(node: string, command: string, npm = NPM) {
    chmodSync(put('tools/npm', npm), 0o755)
    const env = { ...process.env, PATH: `${join(root, 'tools')}:${process.env['PATH']}` }
    const args = [pretendNode(node), ...`scripts/${command}`.split(' ')]
    return spawnSync(process.execPath, args, { cwd: root, env, encoding: 'utf8' })
  }

  for (const [node, command, downloads] of [
    ['20.20.2', 'setup.js --to-run', true],
    ['22.23.0', 'setup.js --to-run', false],
    ['24.14.0', 'setup.js', true],
    ['26.0.0', 'setup.js', false],
    ['23.11.0', 'provide-node.js', true],
    ['24.14.0', 'provide-node.js', false],
  ] as const)
    itWithShell(`[CLI-1020] is ${downloads ? '' : 'not '}downloaded by ${command} on Node ${node}`, () => {
      expect(runOn(node, command)).toMatchObject({ status: 0 })
      expect(hasPinnedNode()).toBe(downloads)
    })

  for (const command of ['setup.js', 'provide-node.js'])
    itWithShell(`[CLI-1020] runs npm for ${command}, so that no native package is skipped`, () => {
      put('package-lock.json', '{"changed":true}')

      expect(runOn('20.11.1', command)).toMatchObject({ status: 0 })
      expect(readFileSync(join(root, 'installed-with'), 'utf8')).toContain(
        join(root, 'node_modules/.bin/node'),
      )
    })

  for (const command of ['setup.js', 'provide-node.js'])
    itWithShell(`[CLI-1020] is replaced by ${command} if another version was downloaded earlier`, () => {
      chmodSync(put('node_modules/.bin/node', '#!/bin/sh\necho v26.0.0'), 0o755)

      expect(runOn('26.0.0', command)).toMatchObject({ status: 0 })
      expect(realpathSync(join(root, 'node_modules/.bin/node'))).toBe(realpathSync(process.execPath))
    })

  itWithShell(
    '[CLI-1020] is downloaded for a project that pnpm has installed, which npm must not change',
    () => {
      put('node_modules/.pnpm/lock.yaml')

      expect(runOn('20.20.2', 'provide-node.js')).toMatchObject({ status: 0 })
      expect(hasPinnedNode()).toBe(true)
      expect(existsSync(join(root, 'installed-with'))).toBe(false)
    },
  )

  itWithShell('[CLI-1020] fails the setup if it cannot be downloaded, and says what to install', () => {
    const stderr = expect.stringMatching(/setup failed.*install Node 26 from/s)

    expect(runOn('20.20.2', 'setup.js', '#!/bin/sh\nexit 1')).toMatchObject({ status: 1, stderr })
    expect(existsSync(join(root, '.setup-running'))).toBe(false)
  })
})

describe('a checkout without its build tools', () => {
  /** Declares the tools as local packages, so that the real npm can install them offline. */
  beforeEach(() => {
    rmSync(join(root, 'node_modules'), { recursive: true })
    put('tools/bundler/package.json', '{"name":"bundler","version":"1.0.0"}')
    put('tools/typescript/package.json', '{"name":"typescript","version":"1.0.0"}')
    put('tools/typescript/bin/tsc')
    put('scripts/build-web.js', "import '../node_modules/bundler/index.js'")
    put('tools/bundler/index.js')
    put('.npmrc', 'install-links=true\n')

    const dependencies = {
      devDependencies: { bundler: 'file:tools/bundler' },
      // The real compiler's native binary is an optional dependency.
      optionalDependencies: { typescript: 'file:tools/typescript' },
    }
    const packages = {
      '': dependencies,
      'node_modules/bundler': { version: '1.0.0', resolved: 'file:tools/bundler', dev: true },
      'node_modules/typescript': { version: '1.0.0', resolved: 'file:tools/typescript', optional: true },
    }
    put('package.json', JSON.stringify({ type: 'module', ...dependencies }))
    put('package-lock.json', JSON.stringify({ lockfileVersion: 3, packages }))
  })

  it('[CLI-10] is set up with NODE_ENV=production, even if an earlier setup recorded success', () => {
    copyFileSync(join(root, 'package-lock.json'), put('node_modules/.gamemesh-lock.json'))

    expect(setUp(INSTALL_TIMEOUT_MS, { NODE_ENV: 'production' })).toMatchObject({ status: 0 })
    expect(existsSync(join(root, 'dist/.built'))).toBe(true)
  })

  it('[CLI-10] reports the build that follows the installation', () => {
    expect(setUp(INSTALL_TIMEOUT_MS).stderr).toMatch(/installing dependencies[^]*gamemesh: building\n$/)
  })

  it("[CLI-10] is set up if npm passes on the user's allow-scripts setting", () => {
    expect(setUp(INSTALL_TIMEOUT_MS, { npm_config_allow_scripts: 'esbuild' })).toMatchObject({ status: 0 })
  })

  it('[CLI-10] is set up if npm is configured to omit dependencies and ignore scripts', () => {
    appendFileSync(join(root, '.npmrc'), 'omit[]=dev\nomit[]=optional\nignore-scripts=true\n')

    expect(setUp(INSTALL_TIMEOUT_MS)).toMatchObject({ status: 0 })
    expect(existsSync(join(root, 'dist/.built'))).toBe(true)
  })
})

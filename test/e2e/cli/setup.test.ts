import { afterEach, beforeEach, expect, it } from '@jest/globals'
import { spawnSync } from 'node:child_process'
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'

const SCRIPTS = join(import.meta.dirname, '../../../scripts')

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
  for (const script of ['setup.js', 'setup-state.js'])
    copyFileSync(join(SCRIPTS, script), join(root, 'scripts', script))
  mkdirSync(join(root, 'node_modules/node/bin'), { recursive: true })
  symlinkSync(process.execPath, join(root, 'node_modules/node/bin/node'))
})

afterEach(() => rmSync(root, { recursive: true }))

function setUp(timeout: number) {
  return spawnSync(process.execPath, [join(root, 'scripts/setup.js')], { timeout, encoding: 'utf8' })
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

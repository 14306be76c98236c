import { afterAll, beforeAll, beforeEach, describe, expect, it } from '@jest/globals'
import { type ChildProcess, spawn } from 'node:child_process'
import {
  chmodSync,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { readProjectFile } from '#support/project-files.ts'
import { itNeeding } from '#support/needs.ts'
import { pretendNode } from './pretend-node.ts'

const LAUNCHER = fileURLToPath(new URL('../../../../bin/gamemesh.js', import.meta.url))
const SCRIPTS = fileURLToPath(new URL('../../../../scripts', import.meta.url))

const itWithShell = itNeeding('a POSIX shell')

let root: string

function put(path: string, content: string): string {
  const target = join(root, path)
  mkdirSync(dirname(target), { recursive: true })
  writeFileSync(target, content)
  return target
}

beforeAll(() => {
  root = mkdtempSync(join(tmpdir(), 'gamemesh-bin-'))
  mkdirSync(join(root, 'bin'))
  copyFileSync(LAUNCHER, join(root, 'bin', 'gamemesh.js'))
  mkdirSync(join(root, 'scripts'))
  for (const script of ['setup-state.js', 'pinned-node.js'])
    copyFileSync(join(SCRIPTS, script), join(root, 'scripts', script))
  put('package.json', '{"type":"module"}')
  put('without-execve.cjs', 'process.execve = undefined')
})

afterAll(() => rmSync(root, { recursive: true }))

beforeEach(() => {
  for (const folder of ['src', 'dist', 'node_modules'])
    rmSync(join(root, folder), { recursive: true, force: true })
  put('package-lock.json', '{}')
  put('scripts/setup.js', 'process.stdout.write("set up, ")')
})

const HOUR_MS = 3_600_000
const inAnHour = new Date(Date.now() + HOUR_MS)
const inTwoHours = new Date(Date.now() + 2 * HOUR_MS)

interface Launched {
  readonly status: number | null
  readonly output: string
}

interface LaunchOptions {
  readonly args?: readonly string[]
  /** The version that the launcher's Node reports. */
  readonly node?: string
  /** Called once, when the command prints "waiting". */
  readonly whenWaiting?: (launcher: ChildProcess) => void
}

function launch({
  args = [],
  node = process.versions.node,
  whenWaiting,
}: LaunchOptions = {}): Promise<Launched> {
  return new Promise((resolve) => {
    const withoutExecve = node.startsWith('20.') ? ['--require', join(root, 'without-execve.cjs')] : []
    const preload = [pretendNode(node), ...withoutExecve]
    const child = spawn(process.execPath, [...preload, join(root, 'bin', 'gamemesh.js'), ...args])
    let output = ''
    const collect = (chunk: Buffer) => {
      const waited = output.includes('waiting')
      output += chunk.toString()
      if (!waited && output.includes('waiting')) whenWaiting?.(child)
    }
    child.stdout.on('data', collect)
    child.stderr.on('data', collect)
    child.once('close', (status) => resolve({ status, output }))
  })
}

/** Installs a fake pinned Node that prints a marker when it runs. */
function pinNode(): void {
  const script = `#!/bin/sh\nprintf 'pinned, '\nexec '${process.execPath}' "$@"\n`
  chmodSync(put('node_modules/.bin/node', script), 0o755)
}

/** A script that waits for SIGTERM or an IPC disconnect, and prints which occurred. */
const WAITS = `
const timer = setInterval(() => {}, 1000)
const goOn = (why) => { clearInterval(timer); console.log(why); process.exitCode = 7; process.channel?.unref() }
process.once('SIGTERM', () => goOn('SIGTERM'))
process.once('disconnect', () => goOn('alone'))
console.log('waiting')
`

describe('bin/gamemesh.js', () => {
  it('[CLI-10] runs setup, and then runs the build output', async () => {
    put('src/cli/main.ts', 'console.log("sources")')
    const build = `import { mkdirSync, writeFileSync } from 'node:fs'
      mkdirSync(new URL('../dist/cli', import.meta.url), { recursive: true })
      writeFileSync(new URL('../dist/cli/main.js', import.meta.url), 'console.log("dist", ...process.argv.slice(2))')`
    put('scripts/setup.js', build)
    expect(await launch({ args: ['up', '--port', '1'] })).toEqual({
      status: 0,
      output: 'dist up --port 1\n',
    })
  })

  it("[CLI-10] runs dist in a packaged copy, and exits with the command's status", async () => {
    put('dist/cli/main.js', 'console.log("dist"); process.exitCode = 2')
    expect(await launch()).toEqual({ status: 2, output: 'set up, dist\n' })
  })

  it('[CLI-10] skips setup until a source file changes', async () => {
    put('node_modules/.gamemesh-lock.json', '{}')
    put('node_modules/typescript/bin/tsc', '')
    for (const file of ['tsconfig.json', 'tsconfig.build.json']) put(file, '{}')
    const source = put('src/cli/main.ts', '')
    put('web/page.tsx', '')
    put('examples/cards/game.ts', '')
    put('dist/cli/main.js', 'console.log("dist")')
    const builtMark = put('dist/.built', '')
    utimesSync(builtMark, inAnHour, inAnHour)
    // Emacs creates a dangling symlink like this for a file with unsaved changes.
    symlinkSync('/nowhere', join(root, 'src/cli/.#main.ts'), 'junction')
    expect(await launch()).toEqual({ status: 0, output: 'dist\n' })
    utimesSync(source, inTwoHours, inTwoHours)
    expect(await launch()).toEqual({ status: 0, output: 'set up, dist\n' })
    rmSync(join(root, 'package-lock.json'))
    expect(await launch()).toEqual({ status: 0, output: 'dist\n' })
  })

  it('[CLI-10] stops if setup fails', async () => {
    put('scripts/setup.js', 'process.exitCode = 3')
    put('dist/cli/main.js', 'console.log("dist")')
    expect(await launch()).toEqual({ status: 3, output: '' })
  })

  itWithShell('[CLI-1020] stays on a supported Node, even if the pinned one is there', async () => {
    pinNode()
    put('dist/cli/main.js', 'console.log("dist")')
    expect(await launch({ node: '22.23.0' })).toEqual({ status: 0, output: 'set up, dist\n' })
  })

  it('[CLI-1020] names the supported versions if an installed package runs on another one', async () => {
    rmSync(join(root, 'package-lock.json'))
    const { engines } = JSON.parse(readProjectFile('package.json'))
    const { status, output } = await launch({ node: '24.8.0' })

    expect(status).toBe(1)
    expect(output).toContain(`Node ${engines.node} is required`)
    expect(output).toContain('run "npx gamemesh@latest"')
  })

  it('[PACK-841] an installed package runs "new" on Node 20', async () => {
    rmSync(join(root, 'package-lock.json'))
    put('dist/cli/main.js', 'console.log("dist")')
    expect(await launch({ args: ['new', 'game'], node: '20.20.2' })).toEqual({ status: 0, output: 'dist\n' })
  })

  // Node 20 has no `process.execve`.
  for (const node of ['20.20.2', '22.20.0']) {
    itWithShell(`[CLI-10] switches to the pinned Node (Node ${node})`, async () => {
      pinNode()
      put('dist/cli/main.js', 'console.log("dist", ...process.argv.slice(2)); process.exitCode = 2')
      const launched = await launch({ args: ['serve', 'a b'], node })
      expect(launched).toEqual({ status: 2, output: 'set up, pinned, dist serve a b\n' })
    })

    itWithShell(`[CLI-10] forwards signals to the command (Node ${node})`, async () => {
      pinNode()
      put('dist/cli/main.js', WAITS)
      const launched = await launch({ node, whenWaiting: (launcher) => launcher.kill('SIGTERM') })
      expect(launched).toEqual({ status: 7, output: 'set up, pinned, waiting\nSIGTERM\n' })
    })
  }

  itWithShell('[CLI-10] disconnects from the command when the launcher is killed', async () => {
    pinNode()
    put('dist/cli/main.js', WAITS)
    const { output } = await launch({ node: '20.20.2', whenWaiting: (launcher) => launcher.kill('SIGKILL') })
    expect(output).toBe('set up, pinned, waiting\nalone\n')
  })
})

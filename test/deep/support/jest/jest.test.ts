import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { pathToFileURL } from 'node:url'
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import { eventually } from '#support/eventually.ts'
import { ROOT } from '#support/project-files.ts'

interface Config {
  readonly projects: readonly { readonly displayName: string }[]
}

const { default: ourConfig }: { default: Config } = await import(
  pathToFileURL(join(ROOT, 'jest.config.js')).href
)

describe('a Jest run', () => {
  let folder: string
  beforeEach(() => void (folder = realpathSync(mkdtempSync(join(tmpdir(), 'gamemesh-fixtures-')))))
  afterEach(() => rmSync(folder, { recursive: true }))

  /** Runs the given files as one of our projects. */
  function runJest(projectName: string, files: Record<string, string>, env: NodeJS.ProcessEnv = {}) {
    const project = ourConfig.projects.find(({ displayName }) => displayName === projectName)
    const config = {
      ...ourConfig,
      projects: undefined,
      ...project,
      roots: [folder],
      testRegex: String.raw`\.test\.ts$`,
    }
    for (const [name, source] of Object.entries(files)) writeFileSync(join(folder, `${name}.test.ts`), source)
    const args = [
      'node_modules/jest/bin/jest.js',
      '--config',
      JSON.stringify(config),
      '--cacheDirectory',
      join(folder, 'cache'),
    ]
    const { PATH, NODE_COMPILE_CACHE } = process.env
    const child = spawn(process.execPath, args, {
      cwd: ROOT,
      env: { PATH, NODE_COMPILE_CACHE, ...env },
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    const result = Promise.all([text(child.stdout), once(child, 'exit')]).then(([stdout, [status]]) => ({
      stdout,
      status,
    }))
    return { child, result, report: text(child.stderr) }
  }

  it('counts a file that cannot load as a failure', async () => {
    const { result } = runJest('node', {
      mixed: "it('passes', () => {}); it('fails', () => expect(1).toBe(2))",
      broken: "import './missing.ts'",
    })
    expect(await result).toEqual({ stdout: '1 passed, 2 failed\n', status: 1 })
  })

  it('fails a test or hook that exceeds its timeout, and runs the remaining tests', async () => {
    const hangs = `
      it('hangs', () => new Promise(() => {}), 50)
      it('passes', () => {})
      afterAll(() => new Promise(() => {}), 50)`
    const { result, report } = runJest('node', { hangs })
    expect(await result).toEqual({ stdout: '1 passed, 2 failed\n', status: 1 })
    expect(await report).toContain('Exceeded the timeout of 50 ms')
  })

  it('lists the ten slowest files, and the reason for each skipped test', async () => {
    const names = Array.from({ length: 10 }, (_, index) => `fast-${index}`)
    const { result } = runJest('node', {
      ...Object.fromEntries(names.map((name) => [name, "it('passes', () => {})"])),
      slow: "it('waits', () => new Promise((resolve) => setTimeout(resolve, 1000)))",
      skipped: "it.skip('mounts a disk (skipped: needs root)', () => {})",
    })
    const { stdout } = await result
    expect(stdout).toMatch(/^Slowest files:\n( +[\d.]+ s .+\n){10}Skipped tests:\n/)
    expect(stdout).toContain('slow.test.ts')
    expect(stdout).toContain('mounts a disk (skipped: needs root)')
  })

  it('fails a unit test that starts a process', async () => {
    const files = {
      starts: "import { execSync } from 'node:child_process'; it('starts', () => execSync('true'))",
    }
    expect(await runJest('node', files).result).toEqual({ stdout: '1 passed, 0 failed\n', status: 0 })
    expect(await runJest('unit', files).result).toEqual({ stdout: '0 passed, 1 failed\n', status: 1 })
  })

  it('skips the files that need an unavailable Cassandra and says why, except in CI', async () => {
    const files = { store: "it('connects', () => expect('Cassandra').toBe('available'))" }
    const env = { CASSANDRA_TEST_HOSTS: '127.0.0.1:1' }
    const { result, report } = runJest('cassandra', files, env)
    expect(await report).toContain('Test Suites: 1 skipped')
    expect(await report).not.toContain('PASS')
    expect(await result).toEqual({
      stdout: expect.stringMatching(/need Cassandra:\n.*127\.0\.0\.1:1.*\n0 passed, 0 failed\n$/),
      status: 0,
    })
    expect(await runJest('cassandra', files, { ...env, CI: 'true' }).result).toEqual({
      stdout: '0 passed, 1 failed\n',
      status: 1,
    })
  })

  it('skips the Compose test with an explanation if Docker is unavailable, unless a Compose command is configured', async () => {
    const files = { stack: "it('starts', () => expect('Docker').toBe('available'))" }
    const env = { DOCKER_HOST: 'tcp://127.0.0.1:1', CI: 'true' }
    expect(await runJest('compose', files, env).result).toEqual({
      stdout: expect.stringMatching(
        /need a Docker engine and Compose:\n {2}docker version: [^]+\n0 passed, 0 failed\n$/,
      ),
      status: 0,
    })
    expect(
      await runJest('compose', files, { ...env, GAMEMESH_TEST_COMPOSE: 'docker compose' }).result,
    ).toEqual({
      stdout: '0 passed, 1 failed\n',
      status: 1,
    })
  })

  it.each(['SIGTERM', 'SIGKILL'] as const)(
    'stops the servers that its tests started after %s',
    async (signal) => {
      const report = join(folder, 'server.json')
      const server = `
      const server = require('net').createServer().listen(0, '127.0.0.1', () => require('fs').writeFileSync(
        ${JSON.stringify(report)}, JSON.stringify({ port: server.address().port, runFolder: process.env.GAMEMESH_TEST_FOLDER })))
      setTimeout(() => process.exit(), 300_000)`
      const hangs = `
      import { spawn } from 'node:child_process'
      it('hangs', () => new Promise(() => spawn(process.execPath, ['-e', ${JSON.stringify(server)}], { detached: true })))`
      const { child, result } = runJest('node', { hangs }, { TMPDIR: folder })
      const { port, runFolder } = await eventually('the server', () =>
        JSON.parse(readFileSync(report, 'utf8')),
      )
      child.kill(signal)
      await result
      await eventually('a closed port', async () => {
        const socket = connect(port, '127.0.0.1')
        return once(socket, 'connect').then(
          () => void socket.destroy(),
          () => true,
        )
      })
      // Only a signal that can be handled lets Jest delete its temporary folder.
      expect(existsSync(runFolder)).toBe(signal === 'SIGKILL')
    },
  )
})

import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { callCli } from '#support/cli.ts'
import { closed, listenOn, runGamemesh } from '#support/e2e/gamemesh-process.ts'

let folder: string

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'gamemesh-serve-'))
})

afterAll(() => rmSync(folder, { recursive: true }))

function serve(environment: Record<string, string>, command = 'serve') {
  return callCli([command], { folder, environment })
}

/** A server with valid settings changes V8's flags and handles signals, so it needs its own process. */
function serveInChild(environment: Record<string, string>) {
  return runGamemesh(['serve'], { folder, environment }).finished
}

describe('gamemesh serve with an invalid configuration', () => {
  it('[CLI-2] reports a port in use in one line, suggests a fix, and exits with status 1', async () => {
    const blocker = await listenOn(0)
    const { port } = blocker.address() as AddressInfo
    const { status, stderr } = await serveInChild({
      HOST: '127.0.0.1',
      PORT: String(port),
      STORAGE: 'embedded',
    })
    await closed(blocker)
    expect(stderr).toBe(
      `gamemesh: 127.0.0.1:${port} is in use by another program: stop it, or choose another PORT\n`,
    )
    expect(status).toBe(1)
  })

  it('[CFG-3] reports each invalid value on a separate line and exits with status 2', async () => {
    const { status, stderr, stdout } = await serve({
      PORT: 'abc',
      IS_MAIN: 'false',
      CASSANDRA_KEYSPACE: 'a;drop',
      CASSANDRA_TLS: 'true',
      CASSANDRA_TLS_CA_FILE: 'missing.pem',
    })
    expect(stderr.trim().split('\n')).toEqual([
      'gamemesh: PORT: "abc" is not a whole number from 0 to 65535',
      expect.stringMatching(/^gamemesh: REGION: is required/),
      expect.stringMatching(/^gamemesh: MAIN_SERVER_URL: is required/),
      expect.stringMatching(/^gamemesh: CASSANDRA_KEYSPACE: "a;drop" is not a valid keyspace name/),
      expect.stringMatching(/^gamemesh: CASSANDRA_TLS_CA_FILE: .*missing\.pem/),
    ])
    expect([status, stdout]).toEqual([2, ''])
  })

  it('[CFG-15] exits with status 2 if AUTH=required has no PLAYER_KEY, and says what to set', async () => {
    expect(
      await serve({ AUTH: 'required', STORAGE: 'embedded', HOST: '127.0.0.1', PORT: '0' }),
    ).toMatchObject({
      status: 2,
      stdout: '',
      stderr:
        "gamemesh: PLAYER_KEY: is required when AUTH=required; set it to your login service's secret or JWKS URL\n",
    })
  })

  it('[CFG-3] reads .env, and reports when its settings make "start" run a single server', async () => {
    writeFileSync(join(folder, '.env'), 'REGION=eu\nPORT=70000\n')
    try {
      const { status, stderr } = await serve({}, 'start')
      expect(stderr).toContain('REGION is set (environment or .env), so a single server is starting')
      expect(stderr).toContain('PORT: "70000"')
      expect(status).toBe(2)
    } finally {
      rmSync(join(folder, '.env'))
    }
  })

  it('[CFG-3] reports each invalid line in .env without printing its content', async () => {
    writeFileSync(join(folder, '.env'), 'PORT=70000\nhush hush\n')
    try {
      const { status, stderr } = await serve({})
      expect(stderr.trim().split('\n')).toEqual([
        'gamemesh: .env: line 2 is not NAME=value',
        expect.stringMatching(/^gamemesh: PORT: "70000"/),
      ])
      expect(status).toBe(2)
    } finally {
      rmSync(join(folder, '.env'))
    }
  })
})

describe('the gamemesh command', () => {
  it('[CLI-1] exits with status 2 if the command is unknown or missing', async () => {
    const unknown = await callCli(['deploy'], { folder })
    expect([unknown.status, unknown.stderr]).toEqual([2, expect.stringContaining('unknown command: deploy')])
    const none = await callCli([], { folder })
    expect([none.status, none.stderr]).toEqual([2, expect.stringContaining('--help')])
  })

  it('[CLI-1] prints --help and --version to stdout', async () => {
    const help = await callCli(['--help'], { folder })
    expect([help.status, help.stdout]).toEqual([0, expect.stringContaining('gamemesh <command>')])
    const version = await callCli(['--version'], { folder })
    expect([version.status, version.stdout]).toEqual([0, expect.stringMatching(/^\d+\.\d+\.\d+(-\S+)?\n$/)])
  })
})

it('[CFG-3] loadConfig does not read process.env, print output or exit', async () => {
  const module = new URL('../../../../dist/backend/config/server-config.js', import.meta.url)
  const script = `
      const { loadConfig } = await import(${JSON.stringify(module)})
      try { loadConfig({ PORT: 'abc' }) } catch {}
      console.log(loadConfig({}).host)`
  const output = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', script], {
    env: { HOST: '127.0.0.1' },
  })
  expect(output).toEqual({ stdout: '0.0.0.0\n', stderr: '' })
})

describe('gamemesh serve without Cassandra', () => {
  it('[CAS-43] reports the address and the remedy in one line, and exits with status 1', async () => {
    const { status, stderr } = await serveInChild({
      CASSANDRA_HOSTS: '127.0.0.1:1',
      STORAGE_WAIT_SECONDS: '0.1',
    })
    expect(stderr).toMatch(
      /^gamemesh: could not connect to Cassandra at 127.0.0.1:1 within 0.1 s .*STORAGE_WAIT_SECONDS\n$/,
    )
    expect(status).toBe(1)
  })
})

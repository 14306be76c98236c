import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { RUNNING_FILE } from '#src/cli/up/running-cluster.ts'
import { callCli } from '#support/cli.ts'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'
import { type Running, runGamemesh } from '#support/e2e/gamemesh-process.ts'

const PLAYER_KEY = 'the secret of the login service 01'

const root = mkdtempSync(join(tmpdir(), 'gamemesh-find-'))
const folder = join(root, 'project')
const dataDir = join(root, 'elsewhere')
let cluster: Running
let url: string

beforeAll(async () => {
  mkdirSync(folder)
  const port = await freePorts(3)
  url = `http://127.0.0.1:${port}`
  cluster = runGamemesh(['start', '--port', String(port), '--data-dir', dataDir], {
    folder,
    environment: {
      PLAYER_KEY,
      SESSION_TTL_SECONDS: '90',
      SESSION_RETENTION_DAYS: '7',
      REQUEST_TIMEOUT_SECONDS: '60',
    },
  })
  await eventually('the servers run', () => cluster.written().stdout.includes('Ctrl-C'))
})

afterAll(async () => {
  cluster.signal('SIGTERM')
  await cluster.finished
  rmSync(root, { recursive: true })
})

function run(command: string, environment: Record<string, string> = {}, workingDirectory = folder) {
  return callCli(command.split(' '), { folder: workingDirectory, environment })
}

describe('while a protected cluster runs with its own ports, data folder and TTL', () => {
  it('[CLI-25] token issues a token that the cluster accepts', async () => {
    const { stdout, stderr } = await run('token me', { CASSANDRA_HOME: '/opt/cassandra' })
    expect(stderr).toBe('')
    const headers = { authorization: `Bearer ${stdout.trim()}` }
    await eventually('it is accepted', async () => (await fetch(`${url}/api/servers`, { headers })).ok)
  })

  it.each([
    ['settings', /^stored settings: .* SESSION_TTL_SECONDS=90\nthe cluster is protected.*\n$/],
    ['backup copy', /^copied \S+elsewhere to copy/],
    ['top', /connected to main/],
    ['regions undrain eu', /no longer drained/],
  ])('[CLI-25] "%s" works without environment variables', async (command, stdout) => {
    expect(await run(command)).toMatchObject({ status: 0, stdout: expect.stringMatching(stdout), stderr: '' })
    expect(existsSync(join(folder, 'data'))).toBe(false)
  })

  it('[CLI-25, CLI-21] doctor detects the TTL and the retention period, and notes only that it has no queue file', async () => {
    // On a busy machine, the servers can suspect each other for a moment.
    const { stdout } = await eventually('doctor passes', async () => {
      const result = await run('doctor')
      return result.status === 0 && !/^warn/m.test(result.stdout) && result
    })
    expect(stdout).toMatch(/^(ok .*\n){7}note +the open matches were not checked.*\n +set MATCH_QUEUES.*\n$/)
  })

  it("[CLI-25] the cluster's discovery file does not contain PLAYER_KEY", () => {
    const content = readFileSync(join(folder, RUNNING_FILE), 'utf8')
    expect(content).toContain(dataDir)
    expect(content).not.toContain(PLAYER_KEY)
  })

  it("[CLI-25] environment variables take precedence over the cluster's settings", async () => {
    const { stdout } = await run('settings', { SESSION_TTL_SECONDS: '5' })
    expect(stdout).toMatch(/^this environment has .* SESSION_TTL_SECONDS=5;/m)
    const other = await run('settings', { STORAGE: 'embedded', DATA_DIR: join(root, 'other') })
    expect(other.stdout).toMatch(/SESSION_TTL_SECONDS=0\nthe cluster is open/)
  })

  it.each([
    { CASSANDRA_KEYSPACE: 'production' },
    { CASSANDRA_HOST: 'typo' },
    { STORAGE: 'cassandra' },
    { IS_MAIN: 'true' },
  ])('[CLI-25] %j selects Cassandra instead of the local data', async (environment) => {
    const { status, stderr } = await run('backup unwanted', environment)
    expect([status, stderr]).toEqual([2, expect.stringContaining('this environment uses Cassandra')])
  })

  it('[CLI-25] a command that needs the store does not use the local cluster if GAMEMESH_URL is set', async () => {
    const environment = { GAMEMESH_URL: 'https://production.example' }
    const { status, stdout, stderr } = await run('token --revoke arena', environment)
    expect([status, stdout, stderr]).toEqual([2, '', expect.stringContaining('cannot use GAMEMESH_URL')])
    expect((await run('token --list', { ...environment, DATA_DIR: dataDir })).status).toBe(0)
  })

  it('[CLI-25] a misspelled DATA_DIR causes an error instead of creating a store', async () => {
    const { status, stderr } = await run('token me', { DATA_DIR: 'typo' })
    expect([status, stderr]).toEqual([1, expect.stringContaining('DATA_DIR is typo')])
    expect(existsSync(join(folder, 'typo'))).toBe(false)
  })
})

it('[CLI-25] the data of a stopped or crashed cluster is used only on request', async () => {
  const stopped = join(root, 'stopped')
  mkdirSync(stopped)
  await run('token me', { STORAGE: 'embedded' }, stopped)
  // A crash leaves this file behind, with the ID of a process that has ended.
  const { pid } = spawnSync(process.execPath, ['--version'])
  writeFileSync(
    join(stopped, RUNNING_FILE),
    JSON.stringify({ pid, variables: { DATA_DIR: join(stopped, 'data') } }),
  )

  const rejected = await run('secret --renew', {}, stopped)
  expect(rejected).toMatchObject({ status: 1, stdout: '' })
  expect(rejected.stderr).toMatch(/^gamemesh: no cluster found: [^]*STORAGE=embedded[^]*CASSANDRA_HOSTS/)
  expect(rejected.stderr).toMatch(/single server.*IS_MAIN=true/)
  expect((await run('secret --renew', { STORAGE: 'embedded' }, stopped)).status).toBe(0)
})

import { execFileSync } from 'node:child_process'
import { afterEach, beforeEach, describe, expect } from '@jest/globals'
import { mkdirSync, mkdtempSync, readFileSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import {
  type Running,
  type RunOptions,
  closed,
  listenOn,
  pidOf,
  runGamemesh,
  serverPids,
} from '#support/e2e/gamemesh-process.ts'
import { callCli } from '#support/cli.ts'
import { eventually } from '#support/eventually.ts'
import { snapshotFolder } from '#support/folder-snapshot.ts'
import { freePorts } from '#support/ports.ts'
import { itNeeding } from '#support/needs.ts'

let folder: string
let port: number
const running: Running[] = []

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'gamemesh-up-'))
  port = await freePorts(3)
})

afterEach(async () => {
  for (const gamemesh of running.splice(0)) {
    gamemesh.signal('SIGTERM')
    await gamemesh.finished
  }
  rmSync(folder, { recursive: true })
})

function run(command: string, options: Partial<RunOptions> = {}): Running {
  const environment = { REQUEST_TIMEOUT_SECONDS: '60', ...options.environment }
  const gamemesh = runGamemesh([...command.split(' '), '--port', String(port)], {
    ...options,
    folder,
    environment,
  })
  running.push(gamemesh)
  return gamemesh
}

async function runUntilReady(command: string, options?: Partial<RunOptions>): Promise<Running> {
  const gamemesh = run(command, options)
  await eventually('the addresses are shown', () => gamemesh.written().stdout.includes('Ctrl-C'))
  return gamemesh
}

function url(index: number, path: string): string {
  return `http://127.0.0.1:${port + index}${path}`
}

interface SessionBody {
  readonly session_id: string
  readonly user_id: string
  readonly region: string
  readonly status: string
}

async function post(path: string, body: unknown, index = 0): Promise<SessionBody> {
  const response = await fetch(url(index, path), {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  })
  if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`)
  return (await response.json()) as SessionBody
}

/** A zombie counts as dead, because it has exited and is only waiting to be reaped. */
function isAlive(pid: number): boolean {
  try {
    return !/^State:\s+Z/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'))
  } catch {
    return false
  }
}

async function portIsFree(wanted: number): Promise<true> {
  await closed(await listenOn(wanted))
  return true
}

/** Sends the sample request from the banner. A shell expands the token. */
async function sendSampleRequest(gamemesh: Running): Promise<SessionBody> {
  const line = /^ {2}curl .*$/m.exec(gamemesh.written().stdout)?.[0] ?? ''
  const [, target = '', body = ''] = /-X POST (\S+) .* -d '(.*)'$/.exec(line) ?? []
  const [, authorization] = /-H "Authorization: ([^"]*)"/.exec(line) ?? []
  const token =
    authorization && execFileSync('sh', ['-c', `printf %s "${authorization}"`], { encoding: 'utf8' })
  const headers = { 'content-type': 'application/json', ...(token && { authorization: token }) }
  const response = await fetch(target, { method: 'POST', headers, body })
  return (await response.json()) as SessionBody
}

const it = itNeeding('Linux')

describe('gamemesh up', () => {
  it("[CLI-2, CLI-7, CLI-8] serves the banner's sample request, stops cleanly on Ctrl-C, keeps the session, and stops all servers if it is killed", async () => {
    const gamemesh = await runUntilReady('up')
    const session = await sendSampleRequest(gamemesh)
    expect(session).toMatchObject({ user_id: 'alice', region: 'eu', status: 'active' })
    const pids = serverPids(gamemesh.pid)
    expect(pids).toHaveLength(3)
    gamemesh.signal('SIGINT')
    expect(await gamemesh.finished).toMatchObject({ status: 0, stderr: expect.stringContaining('stopped') })
    expect(pids.filter(isAlive)).toEqual([])
    for (const index of [0, 1, 2]) expect(await portIsFree(port + index)).toBe(true)
    expect(readdirSync(folder)).toEqual(['data'])
    expect(readdirSync(join(folder, 'data', 'logs'))).toEqual([
      `eu-${port + 1}.log`,
      `main-${port}.log`,
      `us-${port + 2}.log`,
    ])

    writeFileSync(join(folder, 'data', 'eu.down'), '')
    const restarted = await runUntilReady('up')
    expect(readdirSync(join(folder, 'data'))).not.toContain('eu.down')
    expect(await post('/game/start', { user_id: 'alice', region: 'eu' })).toEqual(session)
    const orphans = serverPids(restarted.pid)
    restarted.signal('SIGKILL')
    await restarted.finished
    try {
      await eventually('the servers end', () => orphans.every((pid) => !isAlive(pid)))
      for (const index of [0, 1, 2]) expect(await portIsFree(port + index)).toBe(true)
    } finally {
      for (const pid of orphans.filter(isAlive)) process.kill(pid, 'SIGKILL')
    }
  })

  it('[CLI-2, CLI-8] under "npm start", ignores STORAGE, adds a token to the sample request, and stops if a signal kills npm', async () => {
    const npmsShell = await runUntilReady('start', {
      environment: {
        npm_lifecycle_event: 'start',
        STORAGE: 'cassandra',
        PLAYER_KEY: 'the secret of the login service 01',
        DATA_DIR: 'protected data',
      },
      under: ['/bin/sh', '-c', '"$@"; exit $?', 'sh'],
    })
    expect(npmsShell.written().stderr).toContain('STORAGE is set, but')
    await expect(post('/game/start', { user_id: 'alice', region: 'eu' })).rejects.toThrow('401')
    expect(await sendSampleRequest(npmsShell)).toMatchObject({ user_id: 'alice', status: 'active' })

    npmsShell.signal('SIGTERM')
    // The output stream closes when the last process that shares it exits.
    expect((await npmsShell.finished).stderr).toContain('gamemesh: stopped')
  })

  it('[CLI-2, CLI-7] restarts a killed server with its data, except while its .down file exists', async () => {
    const gamemesh = await runUntilReady('up')
    const waitForNotice = (text: string) => eventually(text, () => gamemesh.written().stderr.includes(text))
    const [data, moved] = [join(folder, 'data'), join(folder, 'moved')]
    renameSync(data, moved)
    await post('/api/demo', { do: 'kill', region: 'eu' })
    await waitForNotice('cannot kill eu: ENOENT')
    renameSync(moved, data)
    const inEu = await post('/game/start', { user_id: 'dora' }, 1)
    const inUs = await post('/game/start', { user_id: 'carol' }, 2)
    expect([inEu.region, inUs.region]).toEqual(['eu', 'us'])

    const file = join(data, 'eu.down')
    writeFileSync(file, '')
    await waitForNotice('eu was killed')
    await eventually('the port of eu is free', () => portIsFree(port + 1))
    expect(await post('/game/start', { user_id: 'emil', region: 'eu' })).toMatchObject({ status: 'active' })

    const killed = pidOf(gamemesh.pid, 'us')
    process.kill(killed, 'SIGKILL')
    await waitForNotice('us is running again')
    expect(gamemesh.written().stderr).toContain('us exited (killed by SIGKILL); restarting')
    expect(await post('/game/exit', { session_id: inUs.session_id }, 2)).toMatchObject({ status: 'exited' })
    expect(pidOf(gamemesh.pid, 'us')).not.toBe(killed)

    expect(serverPids(gamemesh.pid)).toHaveLength(2)
    rmSync(file)
    await waitForNotice('eu is running again')
    expect(await post('/game/start', { user_id: 'dora', region: 'eu' }, 1)).toEqual(inEu)
  })

  it('[CLI-2] reports a busy port, stops all its processes, and exits with status 1', async () => {
    const blocker = await listenOn(port + 1)
    const finished = await run('up').finished
    await closed(blocker)
    expect(finished).toMatchObject({ status: 1, stdout: '' })
    expect(finished.stderr.trim().split('\n')).toEqual([
      expect.stringMatching(new RegExp(`port ${port + 1} is busy: .*: /.*/bin/gamemesh.js up --port 9080$`)),
    ])
    expect(readdirSync(folder)).toEqual([])
    for (const index of [0, 1, 2]) expect(await portIsFree(port + index)).toBe(true)
  })

  for (const badPort of ['0', 'abc']) {
    it(`[CLI-2] rejects PORT=${badPort} with status 2, as does "start"`, async () => {
      for (const command of ['up', 'start']) {
        const rejected = await callCli([command], { folder, environment: { PORT: badPort } })
        expect(rejected).toMatchObject({ status: 2, stdout: '' })
        expect(rejected.stderr.trim().split('\n')).toEqual([
          expect.stringMatching(
            new RegExp(`^gamemesh: PORT: "${badPort}" is not a whole number from 1 to 65533`),
          ),
        ])
      }
    })
  }

  it('[CFG-3] lists all configuration errors together', async () => {
    writeFileSync(join(folder, '.env'), 'LOG_LEVEL=loud\nthis is not an assignment\n')
    const rejected = await callCli(['up'], { folder, environment: { PORT: 'abc', HOST: '999.1.1.1' } })
    expect(rejected.status).toBe(2)
    expect(rejected.stderr.trim().split('\n')).toEqual([
      'gamemesh: .env: line 2 is not NAME=value',
      expect.stringMatching(/^gamemesh: HOST: "999\.1\.1\.1" is not a hostname/),
      expect.stringMatching(/^gamemesh: PORT: "abc"/),
      expect.stringMatching(/^gamemesh: LOG_LEVEL: "loud"/),
    ])
  })

  it('[CLI-2] rejects a non-local HOST with status 1', async () => {
    const environment = { HOST: '192.0.2.1', PORT: String(port) }
    const rejected = await callCli(['up'], { folder, environment })
    expect([rejected.status, rejected.stderr]).toEqual([
      1,
      'gamemesh: HOST=192.0.2.1 is not an address of this machine (EADDRNOTAVAIL): ' +
        'set HOST to one of its addresses, or unset HOST to use 127.0.0.1\n',
    ])
  })

  it('[CLI-12] rejects a data folder that has unrelated files, and does not write to it', async () => {
    writeFileSync(join(folder, 'photo.jpg'), '')
    const args = ['up', '--port', String(port), '--data-dir', '.']
    const rejected = await callCli(args, { folder })
    expect(rejected.status).toBe(1)
    expect(rejected.stderr).toMatch(/^gamemesh: the data folder .* contains other files \(photo\.jpg\).*\n$/)
    expect(readdirSync(folder)).toEqual(['photo.jpg'])
  })

  it('[EMB-4] rejects a data folder in another format, says what to do, and does not write to it', async () => {
    const dataDir = join(folder, 'data')
    mkdirSync(dataDir)
    writeFileSync(join(dataDir, 'data-v2.mdb'), 'sessions')
    const before = snapshotFolder(dataDir)
    const rejected = await callCli(['up', '--port', String(port)], { folder })
    expect(rejected.status).toBe(1)
    expect(rejected.stderr).toMatch(/^gamemesh: .* another version of Gamemesh .* To keep the data, .*\n$/)
    expect(snapshotFolder(dataDir)).toEqual(before)
  })

  it('[CLI-12] reports an unwritable log file, suggests a fix, and exits with status 1', async () => {
    mkdirSync(join(folder, 'data', 'logs', `main-${port}.log`), { recursive: true })
    const rejected = await callCli(['up', '--port', String(port)], { folder })
    expect(rejected).toMatchObject({ status: 1, stdout: '' })
    expect(rejected.stderr).toMatch(
      /^gamemesh: the data folder cannot be used: EISDIR.*; choose another with --data-dir\n$/,
    )
  })

  it('[CLI-8, DEV-980] stops all its processes if it is interrupted during startup', async () => {
    // This server never becomes ready. It runs until the supervisor closes its IPC channel.
    writeFileSync(
      join(folder, 'server.ts'),
      "enum NeedsCompiler {}; process.on('message', () => {}); console.log(String(process.pid))",
    )
    const readLog = (name: string) => readFileSync(join(folder, 'data', 'logs', `${name}.log`), 'utf8')
    const gamemesh = run('up server.ts')
    const pid = await eventually(
      'the first server is launched',
      () => Number(readLog(`main-${port}`)) || undefined,
    )

    gamemesh.signal('SIGINT')
    expect((await gamemesh.finished).status).toBe(0)
    expect(isAlive(pid)).toBe(false)
    expect(readLog(`us-${port + 2}`)).toBe('')
  })
})

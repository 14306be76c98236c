import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { cpSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import supertest from 'supertest'
import { MatchCluster } from '../../support/match-cluster.ts'
import { freePorts } from '../../support/ports.ts'
import { sendWithRetries } from '../../support/waiting-player.ts'
import { readProjectFile, ROOT } from '../../tidy/project-files.ts'
import { eventually, runGamemesh } from '../gamemesh-process.ts'

const run = promisify(execFile)
const MATCH_WEBHOOK_SECRET = randomBytes(32).toString('base64')
/** The example is copied here, so that its dependencies are not installed in the checkout. */
const folder = mkdtempSync(join(tmpdir(), 'gamemesh-colyseus-'))
const example = join(folder, 'examples/colyseus')
const store = { STORAGE: 'embedded', DATA_DIR: join(folder, 'data') }
const cluster = new MatchCluster({ ...store, MATCH_WEBHOOK_SECRET })
const children: ChildProcess[] = []
let url: string
let operator: ReturnType<typeof supertest.agent>
let allocatorUrl: string
let allocator: Program

type Program = ReturnType<typeof start>

function start(script: string, argument: string) {
  const env = { PATH: process.env['PATH'], MATCH_WEBHOOK_SECRET, GAMEMESH_URLS: url }
  // A process group lets the test kill the allocator together with its game servers.
  const child = spawn(process.execPath, [script, argument], { cwd: example, env, detached: true })
  children.push(child)
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (data) => (output += data))
  return {
    click: (times: number) => child.stdin.write('\n'.repeat(times)),
    /** Waits for the pattern, and discards the output up to the end of the match. */
    prints: (pattern: RegExp) =>
      eventually(`${script} ${argument} prints ${pattern}`, () => {
        const match = pattern.exec(output)
        if (!match) throw new Error(`the output is ${JSON.stringify(output)}`)
        output = output.slice(match.index + match[0].length)
        return match
      }),
  }
}

beforeAll(async () => {
  const filter = (path: string) => basename(path) !== 'node_modules'
  cpSync(join(ROOT, 'examples/colyseus'), example, { recursive: true, filter })
  for (const name of ['src', 'package.json', 'tsconfig.json'])
    symlinkSync(join(ROOT, name), join(folder, name))
  const port = await freePorts(1)
  allocatorUrl = `http://127.0.0.1:${port}`
  const queues = JSON.parse(readProjectFile('examples/colyseus/queues.json').replace(':2567', `:${port}`))
  const [server] = await Promise.all([
    cluster.addServer({}, queues),
    run('npm', ['ci', '--no-audit', '--no-fund', '--prefer-offline'], { cwd: example }),
  ])
  url = server.url
  const { stdout: token } = await runGamemesh(['token', 'tester'], { folder, environment: store }).finished
  operator = supertest.agent(url).auth(token.trim(), { type: 'bearer' })
  allocator = start('main.ts', String(port))
  await allocator.prints(/Allocator/)
})

afterAll(async () => {
  for (const { pid, exitCode } of children) if (pid && exitCode === null) process.kill(-pid, 'SIGKILL')
  await cluster[Symbol.asyncDispose]()
  rmSync(folder, { recursive: true })
})

/** Waits until both players are on the same new game server and see this score. */
async function joinedWith(players: readonly Program[], aliceScore: number, bobScore: number) {
  for (const player of players) {
    const [, scores = ''] = await player.prints(/Joined .*\n(.*)\n/)
    expect(scores.split(', ').sort()).toEqual([`alice ${aliceScore}`, `bob ${bobScore}`])
  }
  const { match } = await sendWithRetries('GET', `${url}/game/players/alice/ticket`)
  const [, pid] = await allocator.prints(new RegExp(`epoch ${match.epoch}: started process (\\d+)`))
  return { ...match, pid: Number(pid) }
}

/** Tries to join with a forged token, to join with no token, and to create a room. Returns the errors. */
async function intrude(server: { url: string; room_id: string }): Promise<unknown> {
  const script = `
    import { Client } from '@colyseus/sdk'
    const [url, roomId] = process.argv.slice(1)
    const client = new Client(url)
    const results = await Promise.allSettled([
      client.joinById(roomId, { joinToken: 'x'.repeat(43) }),
      client.joinById(roomId),
      client.create('race', { teams: [] }),
    ])
    console.log(JSON.stringify(results.map(({ reason }) => reason?.message)))
    process.exit()`
  const { stdout } = await run(process.execPath, ['-e', script, '--', server.url, server.room_id], {
    cwd: example,
  })
  return JSON.parse(stdout)
}

function exits(pid: number): Promise<boolean> {
  return eventually(`process ${pid} exits`, () => {
    try {
      return process.kill(pid, 0) && undefined
    } catch {
      return true
    }
  })
}

it('[MATCH-66] the Colyseus example has no type errors', async () => {
  const compiler = join(ROOT, 'node_modules/typescript/bin/tsc')
  const { stdout } = await run(process.execPath, [compiler], { cwd: example }).catch((error) => error)
  expect(stdout).toBe('')
})

it('[MATCH-66] the allocator rejects a request without a valid signature', async () => {
  const headers = {
    'webhook-id': 'forged_1',
    'webhook-timestamp': String(Math.floor(Date.now() / 1000)),
    'webhook-signature': `v1,${randomBytes(32).toString('base64')}`,
  }
  await supertest(allocatorUrl).post('/allocate').set(headers).send({ match_id: 'forged' }).expect(401)
  await supertest(allocatorUrl).post('/allocate').expect(401)
})

it('[MATCH-66] a match continues with the same score after its Colyseus process is killed or frozen', async () => {
  const [alice, bob] = [start('player.ts', 'alice'), start('player.ts', 'bob')]
  const first = await joinedWith([alice, bob], 0, 0)
  const path = `/game/matches/${first.match_id}`
  expect(await intrude(first.server)).toEqual(['onAuth failed', 'onAuth failed', 'invalid method "create"'])
  alice.click(4)
  bob.click(7)
  await eventually('the score is saved', async () => {
    expect((await operator.get(path)).body.state).toEqual({ scores: { alice: 4, bob: 7 } })
    return true
  })

  process.kill(first.pid, 'SIGKILL')
  const second = await joinedWith([alice, bob], 4, 7)
  expect(second.pid).not.toBe(first.pid)

  // Bob's winning clicks reach a frozen process, which resumes only after it has been replaced.
  process.kill(second.pid, 'SIGSTOP')
  bob.click(3)
  await operator.post(`${path}/unreachable`).send({ epoch: second.epoch }).expect(200)
  const third = await joinedWith([alice, bob], 4, 7)
  process.kill(second.pid, 'SIGCONT')
  await allocator.prints(new RegExp(`Process ${second.pid} is stopping.*superseded`))
  await exits(second.pid)

  alice.click(6)
  for (const player of [alice, bob]) {
    const [, result = ''] = await player.prints(/The match ended \(finished\): (.*)\n/)
    expect(JSON.parse(result)).toEqual({ winner: 'alice', scores: { alice: 10, bob: 7 } })
  }
  await exits(third.pid)
})

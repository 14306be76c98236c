// Tests the TypeScript client against real servers.
// The scenarios that apply to every client are in test/deep/conformance.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { afterAll, afterEach, beforeAll, describe, expect, it } from '@jest/globals'
import { connect, GamemeshError, type GameSession } from '#src/client/index.ts'
import { InProcessCluster, type InProcessServer } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { FaultyProxy } from '#support/e2e/faulty-proxy.ts'
import { FeedClient } from '#support/e2e/live-server.ts'

// With this policy, every start except a retry creates a new session.
const cluster = new InProcessCluster({ ACTIVE_SESSION_POLICY: 'allow' })
let main: InProcessServer
let lines: FaultyProxy
const sessions: GameSession[] = []

beforeAll(async () => {
  main = (await cluster.addLocalServers()).main
  lines = await FaultyProxy.open(main.port, 3)
})

afterEach(() => {
  for (const session of sessions.splice(0)) session.disconnect()
  lines.delay(0)
  lines.drop()
})

afterAll(async () => {
  lines.close()
  await cluster.close()
})

/** Starts a player's session and records every event that the game receives. */
async function play(userId: string, url = lines.url) {
  const session = await (await connect(url)).start(userId)
  sessions.push(session)
  const events: string[] = []
  session.on('connection', ({ status }) => events.push(status))
  session.on('moved', ({ from, to }) => events.push(`${from} -> ${to}`))
  session.on('ended', ({ reason }) => events.push(reason))
  const waitForEvent = (what: string) => eventually(what, () => events.includes(what))
  await waitForEvent('live')
  return { session, events, waitForEvent }
}

/** Reads the player from another server. */
async function stored(userId: string, url = main.url): Promise<unknown> {
  return (await fetch(`${url}/game/players/${userId}`)).json()
}

describe('the client', () => {
  it('[CLIENT-2] does not lose data on a slow connection', async () => {
    lines.delay(300)
    const { session, events } = await play('cat')
    for (let score = 1; score <= 50; score++) session.setScore(score)
    await session.waitForSave()
    expect(await stored('cat')).toMatchObject({ score: 50 })
    expect(events).toEqual(['live'])
  })
})

describe('a player', () => {
  it('[CLIENT-2] continues on another server when their region shuts down', async () => {
    await using own = new InProcessCluster()
    const servers = await own.addLocalServers()
    const { session, waitForEvent } = await play('ida', servers.main.url)

    await servers[session.region as 'eu' | 'us'].close()
    await waitForEvent('reconnecting')
    session.setScore(8)
    expect(await session.waitForSave()).toBe(true)
    expect(await stored('ida', servers.main.url)).toMatchObject({ score: 8 })
  })
})

describe('a page', () => {
  it('[CLIENT-4] resumes its session on every reload, and gets a new session after an exit', async () => {
    const kept = new Map<string, string>()
    const sessionStorage = {
      getItem: (key: string) => kept.get(key) ?? null,
      setItem: (key: string, value: string) => void kept.set(key, value),
    }
    Object.assign(globalThis, { document: new EventTarget(), sessionStorage })
    try {
      const client = await connect(main.url)
      // Simulate a page that closes before the response arrives.
      const controller = new AbortController()
      const unseen = client.start('fay', { signal: controller.signal })
      controller.abort()
      await expect(unseen).rejects.toMatchObject({ name: 'AbortError' })
      const ids = new Set<string>()
      for (let reload = 0; reload < 20; reload++) {
        const session = await client.start('fay')
        ids.add(session.id)
        session.disconnect()
      }
      expect(ids.size).toBe(1)
      const last = await client.start('fay')
      await last.exit()
      const next = await client.start('fay')
      expect(ids).not.toContain(next.id)
      await next.exit()
    } finally {
      Object.assign(globalThis, { document: undefined, sessionStorage: undefined })
    }
  })
})

describe('ending a session', () => {
  it.each(['exit', 'disconnect'])('[CLIENT-7] with %s() lets the process exit', async (leave) => {
    const output = await run(`
      session.setScore(9)
      await session.${leave}()
      console.log(process.getActiveResourcesInfo().filter((name) => name === 'Timeout'))`)
    expect(output).toBe('[]\n')
  })
})

describe('a game', () => {
  const serverOf = ({ region }: GameSession) => `http://127.0.0.1:${main.port + (region === 'eu' ? 1 : 2)}`
  const hundredPlayers = (first: number) =>
    Array.from({ length: 100 }, (_, index) => `player-${first + index}`)

  it('[CLIENT-11] reconnects without losing data when another socket exhausts the rate limit', async () => {
    const { session, events } = await play('max')
    let round = 0
    await eventually('close code 4429', async () => {
      if (events.includes('reconnecting')) return true
      const greedy = new FeedClient(serverOf(session), session.id)
      greedy.socket.on('open', () => {
        for (let count = 0; count < 10; count++) greedy.sendJson({ type: 'watch', players: 'top' })
      })
      await greedy.ended
      round += 1
      session.watch(hundredPlayers(round))
      return undefined
    })
    session.setScore(11)
    expect(await session.waitForSave()).toBe(true)
    expect(await stored('max')).toMatchObject({ score: 11 })
    expect(events).toEqual(['live', 'reconnecting', 'live'])
  })

  it('fails immediately without starting a session if there is no global WebSocket', async () => {
    const failure = run('', 'lea', ['--import', 'data:text/javascript,delete globalThis.WebSocket'])
    await expect(failure).rejects.toMatchObject({
      code: 1,
      stderr: expect.stringContaining('no global WebSocket'),
    })
    const response = await fetch(`${main.url}/game/sessions?user_id=lea`)
    expect(await response.json()).toEqual({ sessions: [] })
  })
})

describe('a listener', () => {
  it('[CLIENT-8] can throw without affecting the client or other listeners', async () => {
    const output = await run(`
      process.on('uncaughtException', ({ message }) => console.log(message))
      for (const kind of ['connection', 'player', 'ended'])
        session.on(kind, () => { throw new Error(kind + ' fails') })
      session.on('player', ({ userId, score }) => userId === 'hal' && score === 10 && session.exit())
      session.on('ended', ({ reason }) => console.log(reason))
      session.setScore(10)`)
    expect(new Set(output.trim().split('\n'))).toEqual(
      new Set(['connection fails', 'player fails', 'ended fails', 'exited']),
    )
  })
})

/** Runs a program in which the user has a session, and returns its output once it exits. */
async function run(program: string, userId = 'hal', flags: readonly string[] = []): Promise<string> {
  const client = new URL('../../../../dist/client/index.js', import.meta.url)
  const start = `import { connect } from '${client}'
    const session = await (await connect('${main.url}')).start('${userId}')`
  const args = [...flags, '--input-type=module', '-e', `${start}\n${program}`]
  return (await promisify(execFile)(process.execPath, args)).stdout
}

describe('a rejected request', () => {
  it("[CLIENT-6] fails immediately with a GamemeshError that has the server's error code", async () => {
    const connections = lines.count
    const rejection = await connect(`${lines.url}/wrong-path`).catch((error: unknown) => error)
    expect(rejection).toBeInstanceOf(GamemeshError)
    expect(rejection).toMatchObject({ status: 404, code: 'not_found', requestId: expect.any(String) })
    expect(lines.count).toBeLessThanOrEqual(connections + 1)
  })
})

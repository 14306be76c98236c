// Tests the game client against real servers, over connections with injected faults.
import { execFile } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { afterAll, afterEach, beforeAll, describe, expect, it } from '@jest/globals'
import { mock } from 'node:test'
import { connect, GamemeshError, type GameSession } from '../../../src/client/index.ts'
import { enableMockTimers } from '../../support/mock-timers.ts'
import { FaultyProxy } from './faulty-proxy.ts'
import { eventually } from '../gamemesh-process.ts'
import { FeedClient, type LocalCluster, startCluster } from '../backend/live-server.ts'

let cluster: LocalCluster
let lines: FaultyProxy
const sessions: GameSession[] = []

beforeAll(async () => {
  // With this policy, every start except a retry creates a new session.
  cluster = await startCluster({ ACTIVE_SESSION_POLICY: 'allow' })
  lines = await FaultyProxy.open(cluster.port, 3)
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
async function play(userId: string) {
  const session = await (await connect(lines.url)).start(userId)
  sessions.push(session)
  const events: string[] = []
  session.on('state', ({ now }) => events.push(now))
  session.on('moved', ({ from, to }) => events.push(`${from} -> ${to}`))
  session.on('ended', ({ why }) => events.push(why))
  const waitForEvent = (what: string) => eventually(what, () => events.includes(what) || undefined)
  await waitForEvent('live')
  return { session, events, waitForEvent }
}

/** Reads the player from another server. */
async function stored(userId: string): Promise<unknown> {
  return (await fetch(`${cluster.url}/game/players/${userId}`)).json()
}

/** Waits until a lost region is back. A session can move before the main server notices the loss. */
async function bothRegions(): Promise<void> {
  for (const port of [cluster.port + 1, cluster.port + 2, cluster.port, cluster.port + 1])
    await eventually('the server lists both regions', async () => {
      const response = await fetch(`http://127.0.0.1:${port}/game/regions`)
      return ((await response.json()) as { regions: unknown[] }).regions.length === 2 || undefined
    })
}

const otherThan = (region: string) => (region === 'eu' ? 'us' : 'eu')

describe('the client', () => {
  it.each<[string, () => void]>([
    ['drops', () => lines.drop()],
    ['is cut in the middle of a message', () => lines.cutNextFrame()],
  ])('[CLIENT-2] reconnects and saves the pending score when the connection %s', async (_what, damage) => {
    const { session, events, waitForEvent } = await play('ann')
    damage()
    for (const score of [1, 2, 3]) session.score(score, { team: 'red' })
    await waitForEvent('reconnecting')
    session.score(4)
    await session.saved()
    expect(await stored('ann')).toMatchObject({ score: 4, metadata: { team: 'red' } })
    expect(events).toEqual(['live', 'reconnecting', 'live'])
  })

  it('[CLIENT-2] reconnects when the connection dies silently', async () => {
    enableMockTimers({ apis: ['setInterval'] })
    try {
      const { session, events, waitForEvent } = await play('ben')
      lines.silence()
      session.score(5)
      mock.timers.tick(60_000)
      await waitForEvent('reconnecting')
      await session.saved()
      expect(await stored('ben')).toMatchObject({ score: 5 })
      expect(events).toEqual(['live', 'reconnecting', 'live'])
    } finally {
      mock.timers.reset()
    }
  })

  it('[CLIENT-2] does not lose data on a slow connection', async () => {
    lines.delay(300)
    const { session, events } = await play('cat')
    for (let score = 1; score <= 50; score++) session.score(score)
    await session.saved()
    expect(await stored('cat')).toMatchObject({ score: 50 })
    expect(events).toEqual(['live'])
  })
})

describe('a player', () => {
  it('[CLIENT-1, CLIENT-3] continues in another region with the full score when their region is killed', async () => {
    const { session, events, waitForEvent } = await play('dan')
    const from = session.region
    const to = otherThan(from)
    let pausedMs = 0
    session.on('moved', (move) => (pausedMs = move.pausedMs))
    let score = 0
    const playing = setInterval(() => session.score(++score), 10)
    cluster.kill(from)
    await waitForEvent(`${from} -> ${to}`)
    // This must resolve even though new scores keep arriving.
    await session.saved()
    clearInterval(playing)
    cluster.release(from)
    await session.saved()
    expect(await stored('dan')).toMatchObject({ score })
    expect(events).toEqual(['live', 'reconnecting', 'live', `${from} -> ${to}`])
    expect(pausedMs).toBeGreaterThan(0)
    expect(session.region).toBe(to)
  })

  it('[CLIENT-3] moves without interruption when their region is drained', async () => {
    await bothRegions()
    const { session, events, waitForEvent } = await play('eve')
    const from = session.region
    const drain = `${cluster.url}/api/regions/${from}/drain`
    await fetch(drain, { method: 'POST' })
    await waitForEvent(`${from} -> ${otherThan(from)}`)
    session.score(6)
    await session.saved()
    await fetch(drain, { method: 'DELETE' })
    expect(events).toEqual(['live', `${from} -> ${otherThan(from)}`])
  })

  it('[CLIENT-2] continues on another server when their region is restarted', async () => {
    await bothRegions()
    const { session, waitForEvent } = await play('ida')
    cluster.restart(session.region)
    await waitForEvent('reconnecting')
    session.score(8)
    expect(await session.saved()).toBe(true)
    expect(await stored('ida')).toMatchObject({ score: 8 })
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
      const mesh = await connect(cluster.url)
      // Simulate a page that closes before the response arrives.
      const controller = new AbortController()
      const unseen = mesh.start('fay', { signal: controller.signal })
      controller.abort()
      await expect(unseen).rejects.toMatchObject({ name: 'AbortError' })
      const ids = new Set<string>()
      for (let reload = 0; reload < 20; reload++) {
        const session = await mesh.start('fay')
        ids.add(session.id)
        session.disconnect()
      }
      expect(ids.size).toBe(1)
      const last = await mesh.start('fay')
      await last.exit()
      const next = await mesh.start('fay')
      expect(ids).not.toContain(next.id)
      await next.exit()
    } finally {
      Object.assign(globalThis, { document: undefined, sessionStorage: undefined })
    }
  })
})

describe('ending a session', () => {
  it('[CLIENT-7] notifies every connected client after the last score', async () => {
    const { session, events } = await play('gus')
    session.score(7)
    await session.exit()
    expect(await stored('gus')).toMatchObject({ score: 7 })
    expect(events).toEqual(['live', 'exited'])
    await expect(session.exit()).resolves.toBeUndefined()
    session.score(8)
    expect(await session.saved()).toBe(false)
  })

  it.each(['exit', 'disconnect'])('[CLIENT-7] with %s() lets the process exit', async (leave) => {
    const output = await run(`
      session.score(9)
      await session.${leave}()
      console.log(process.getActiveResourcesInfo().filter((name) => name === 'Timeout'))`)
    expect(output).toBe('[]\n')
  })
})

describe('a game', () => {
  const serverOf = ({ region }: GameSession) => `http://127.0.0.1:${cluster.port + (region === 'eu' ? 1 : 2)}`
  const hundredPlayers = (first: number) =>
    Array.from({ length: 100 }, (_, index) => `player-${first + index}`)

  // A client that starts while its region restarts would connect to another server.
  beforeAll(bothRegions)

  it('[CLIENT-7, CLIENT-10] stays connected after passing invalid arguments, and can exit even after disconnect()', async () => {
    const { session, events } = await play('jan')
    session.score(1, { team: 'red' })
    expect(() => session.watch([''])).toThrow('players[0] must')
    expect(() => session.score(2, { text: 'x'.repeat(5_000) })).toThrow('metadata must')
    expect(await session.saved()).toBe(true)
    expect(await stored('jan')).toMatchObject({ score: 1, metadata: { team: 'red' } })
    expect(events).toEqual(['live'])
    session.disconnect()
    await session.exit()
    const response = await fetch(`${cluster.url}/game/sessions/${session.id}`)
    expect(await response.json()).toMatchObject({ status: 'exited' })
  })

  it('[CLIENT-11] stays connected when it calls score() and watch() in every frame', async () => {
    const { session, events } = await play('kim')
    const metadata = { text: '€'.repeat(4_000) }
    for (let frame = 1; frame <= 120; frame++) {
      session.watch(hundredPlayers(frame))
      session.score(frame, metadata)
      await sleep(16)
    }
    await session.saved()
    expect(await stored('kim')).toMatchObject({ score: 120, metadata })
    expect(events).toEqual(['live'])
  })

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
    session.score(11)
    expect(await session.saved()).toBe(true)
    expect(await stored('max')).toMatchObject({ score: 11 })
    expect(events).toEqual(['live', 'reconnecting', 'live'])
  })

  it('[CLIENT-12] stops when 8 newer sockets replace it, and can still exit', async () => {
    const { session, events, waitForEvent } = await play('ned')
    const tabs = Array.from({ length: 8 }, () => new FeedClient(serverOf(session), session.id))
    await waitForEvent('replaced')
    await session.exit()
    for (const tab of tabs) expect(await tab.ended).toMatch(/^1000 /)
    expect(events).toEqual(['live', 'replaced'])
  })

  it('fails immediately without starting a session if there is no global WebSocket, as on Node 20', async () => {
    const failure = run('', 'lea', ['--import', 'data:text/javascript,delete globalThis.WebSocket'])
    await expect(failure).rejects.toMatchObject({ code: 1, stderr: expect.stringContaining('Use Node 22') })
    const response = await fetch(`${cluster.url}/game/sessions?user_id=lea`)
    expect(await response.json()).toEqual({ sessions: [] })
  })
})

describe('a listener', () => {
  it('[CLIENT-8] can throw without affecting the client or other listeners', async () => {
    const output = await run(`
      process.on('uncaughtException', ({ message }) => console.log(message))
      for (const kind of ['state', 'player', 'ended'])
        session.on(kind, () => { throw new Error(kind + ' fails') })
      session.on('player', ({ id, score }) => id === 'hal' && score === 10 && session.exit())
      session.on('ended', ({ why }) => console.log(why))
      session.score(10)`)
    expect(new Set(output.trim().split('\n'))).toEqual(
      new Set(['state fails', 'player fails', 'ended fails', 'exited']),
    )
  })
})

/** Runs a program in which the user has a session, and returns its output once it exits. */
async function run(program: string, userId = 'hal', flags: readonly string[] = []): Promise<string> {
  const client = new URL('../../../dist/client/index.js', import.meta.url)
  const start = `import { connect } from '${client}'
    const session = await (await connect('${cluster.url}')).start('${userId}')`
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

describe('two devices in one session', () => {
  it('[PLAYER-4] the last score wins, even if it comes from the device with the slower clock', async () => {
    const { session } = await play('two-devices')
    const otherDevice = new FeedClient(cluster.url, session.id)
    await otherDevice.next('session')
    otherDevice.sendJson({ type: 'score', score: 1, write: Date.now() + 3_600_000 })
    await otherDevice.next('saved')
    otherDevice.socket.close()
    session.score(999, { sword: 'epic' })
    expect(await session.saved()).toBe(true)
    const response = await fetch(`${cluster.url}/game/players/two-devices`)
    expect(await response.json()).toMatchObject({ score: 999, metadata: { sword: 'epic' } })
  })
})

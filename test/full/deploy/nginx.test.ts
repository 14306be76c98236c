import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect } from '@jest/globals'
import { WebSocket } from 'ws'
import { connect, loginAsGuest } from '#src/client/index.ts'
import { eventually } from '#support/eventually.ts'
import { itNeeding } from '#support/needs.ts'
import { GAME_PAGE, startBehindNginx } from './nginx.ts'

/** nginx closes a connection that is silent for 60 seconds. */
const IDLE_MS = 65_000
const SOCKETS_PER_PLAYER = 8
const NEW_GUEST_BURST = 300

const PRIVATE_PATHS = ['/api/servers', '/metrics', '/ready', '/console', '/openapi.json']
const DISGUISES = [
  (path: string) => path,
  (path: string) => `/eu${path}`,
  (path: string) => `/${path}`,
  (path: string) => `/game/..${path}`,
  (path: string) => `/game/%2e%2e${path}`,
  (path: string) => `/game/..%2f${path.slice(1)}`,
  (path: string) => `/eu/game/..${path}`,
  (path: string) => `/eu/game/../..${path}`,
  (path: string) => `${path}?/game/`,
  (path: string) => `${path}#/../../game/`,
  (path: string) => `https://game.example${path}`,
]

const it = itNeeding('nginx', 'openssl', 'loopback addresses besides 127.0.0.1')

describe('deploy/nginx.conf', () => {
  it('[OPS-1060] serves the game, and a match between two regions over TLS', async () => {
    await using proxy = await startBehindNginx()
    using cleanup = new DisposableStack()
    const join = async (region: string) => {
      const guest = await loginAsGuest(proxy.url, { key: region })
      const session = await (await connect(proxy.url, { token: guest.token })).start(guest.userId, { region })
      cleanup.defer(() => session.disconnect())
      return session
    }
    expect(await proxy.send('/')).toEqual({ status: 200, body: GAME_PAGE })

    const [ann, ben] = [await join('eu'), await join('us')]
    expect([ann.region, ben.region]).toEqual(['eu', 'us'])

    const [annsMatch, bensMatch] = await Promise.all([ann.play('duel'), ben.play('duel')])
    await annsMatch.update(() => ({ turn: 1 }))
    await eventually('the opponent sees the move', () => {
      expect(bensMatch.state).toEqual({ turn: 1 })
      return true
    })
  })

  it('[OPS-1060] keeps 800 idle WebSockets open', async () => {
    await using proxy = await startBehindNginx()
    const sockets: WebSocket[] = []
    using cleanup = new DisposableStack()
    cleanup.defer(() => sockets.forEach((socket) => socket.terminate()))

    while (sockets.length < 800) {
      const guest = JSON.parse((await proxy.send('/game/guests', { method: 'POST' })).body)
      const headers = { authorization: `Bearer ${guest.token}`, 'content-type': 'application/json' }
      const body = JSON.stringify({ user_id: guest.user_id })
      const started = await fetch(`${proxy.url}/eu/game/start`, { method: 'POST', headers, body })
      const { session_id: sessionId } = (await started.json()) as { session_id: string }

      const address = `${proxy.url.replace('https', 'wss')}/eu/game/sessions/${sessionId}/live`
      const opened = Array.from({ length: SOCKETS_PER_PLAYER }, () => new WebSocket(address, { headers }))
      sockets.push(...opened.map((socket) => socket.on('error', () => {})))
      await Promise.all(opened.map((socket) => once(socket, 'open')))
    }

    await sleep(IDLE_MS)
    expect(sockets.filter(({ readyState }) => readyState === WebSocket.OPEN)).toHaveLength(800)
  })

  it("[OPS-1060] hides the operators' routes, however their paths are written", async () => {
    await using proxy = await startBehindNginx()
    const headers = { authorization: `Bearer ${await proxy.cluster.operatorToken()}` }

    for (const path of PRIVATE_PATHS) {
      expect((await fetch(`${proxy.main.url}${path}`, { headers })).status).toBe(200)
      for (const disguised of DISGUISES.map((disguise) => disguise(path))) {
        const { status } = await proxy.send(disguised, { headers })
        expect({ disguised, status }).toEqual({ disguised, status: 404 })
      }
    }

    // nginx reads this path as /game/, and the server reads it as the erasure of a user.
    const erasure = await proxy.send('/api/users/..%2F..%2Fgame%2F', { method: 'DELETE', headers })
    expect(erasure.body).toContain('nginx')
  })

  it('[OPS-1060] forwards the Host header and an escaped user ID unchanged', async () => {
    await using proxy = await startBehindNginx()
    const authorization = `Bearer ${await proxy.cluster.operatorToken()}`
    const readMatches = (host: string) =>
      proxy.send('/us/game/players/a%2Fb/matches', { headers: { host, authorization } })

    expect(await readMatches('game.example')).toMatchObject({ status: 200 })
    expect(await readMatches('other.example')).toMatchObject({ status: 421 })
  })

  it('[OPS-1060, ACC-662] limits new guests by their real address, despite a forged X-Forwarded-For', async () => {
    await using proxy = await startBehindNginx()
    const createGuest = async (index: number, localAddress: string) => {
      const headers = { 'x-forwarded-for': `10.0.${index >> 8}.${index & 255}` }
      return (await proxy.send('/game/guests', { method: 'POST', headers, localAddress })).status
    }

    const statuses = []
    for (let index = 0; index < 2 * NEW_GUEST_BURST; index++)
      statuses.push(await createGuest(index, '127.0.0.1'))

    expect(statuses.indexOf(429)).toBeGreaterThanOrEqual(NEW_GUEST_BURST)
    expect(await createGuest(0, '127.0.0.2')).toBe(statuses[0])
  })
})

import { setTimeout as delay } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { signPlayerToken } from '../../../../src/backend/auth/player-tokens.ts'
import { readUsage, slowdown } from '../../../support/e2e/process-usage.ts'
import { FeedClient, startSession } from '../../../support/e2e/live-server.ts'
import { ProcessCluster } from '../../../support/cluster.ts'
import type { ServerProcess } from '../../../support/server-process.ts'

const KEY = 'the secret of the login service 01'
const ATTACK_MS = 5_000
const START_INTERVAL_MS = 20
const LATE_MS = 1_000
const ACCOUNTS = Array.from({ length: 100 }, (_, index) => `account-${index}`)
const METADATA = { numbers: Array.from({ length: 2_040 }, () => 1) }

const headersOf = (userId: string) => ({
  authorization: `Bearer ${signPlayerToken(KEY, userId)}`,
  'content-type': 'application/json',
})

/** Opens sockets without pause and never closes one. Each socket sends the message as often as a socket may. */
async function attack(url: string, message: (turn: number) => object, signal: AbortSignal) {
  const headers = headersOf('mallory')
  const sessionId = await startSession(url, 'mallory', headers)
  const seen = { opened: 0, saved: 0 }
  let turn = 0
  const keepSending = async ({ socket }: FeedClient) => {
    seen.opened += 1
    socket.on('message', (data: Buffer) => (seen.saved += Number(data.includes('"saved"'))))
    while (!signal.aborted && socket.readyState === socket.OPEN) {
      socket.send(JSON.stringify(message(++turn)))
      await delay(55)
    }
  }
  const keepConnecting = async () => {
    while (!signal.aborted) {
      const client = new FeedClient(url, sessionId, { headers })
      const opened = new Promise((resolve) => client.socket.once('open', () => resolve(true)))
      if ((await Promise.race([opened, client.ended])) === true) void keepSending(client)
      else client.socket.terminate()
    }
  }
  await Promise.all(Array.from({ length: 8 }, keepConnecting))
  return seen
}

/** The response time of a start; infinite if it fails. */
async function timeStart(url: string, userId: string): Promise<number> {
  const startedAtMs = performance.now()
  const body = JSON.stringify({ user_id: userId })
  const response = await fetch(`${url}/game/start`, { method: 'POST', headers: headersOf(userId), body })
  await response.text()
  return response.status === 201 ? performance.now() - startedAtMs : Infinity
}

describe.each([
  ['a protected cluster', { PLAYER_KEY: KEY }],
  ['an open cluster', {}],
])('in %s', (_cluster, environment) => {
  // The control server gets the same starts and no attack. It shows which delays a busy machine causes.
  const controlCluster = new ProcessCluster(environment)
  let control: ServerProcess

  beforeAll(async () => {
    control = await controlCluster.addServer()
  })

  afterAll(() => controlCluster.close())

  it.each<[string, (turn: number) => object]>([
    ['watches 100 accounts with large metadata', () => ({ type: 'watch', players: ACCOUNTS })],
    ['writes scores', (turn) => ({ type: 'score', score: turn, write: turn })],
  ])(
    '[HTTP-45, LIVE-12] 99%% of start requests take under a second while one player %s',
    async (_what, message) => {
      await using cluster = new ProcessCluster(environment)
      const target = await cluster.addServer()
      const body = JSON.stringify({ score: 1, metadata: METADATA })
      for (const id of ACCOUNTS) {
        const response = await fetch(`${target.url}/game/players/${id}`, {
          method: 'PUT',
          headers: headersOf(id),
          body,
        })
        expect(response.status).toBe(200)
      }
      const usageBefore = readUsage(target)
      const startedAtMs = performance.now()
      const signal = AbortSignal.timeout(ATTACK_MS)
      const attacking = attack(target.url, message, signal)
      const starts: Promise<[number, number]>[] = []
      while (!signal.aborted) {
        const userId = crypto.randomUUID()
        starts.push(Promise.all([timeStart(target.url, userId), timeStart(control.url, userId)]))
        await delay(START_INTERVAL_MS)
      }
      const times = await Promise.all(starts)
      const { opened, saved } = await attacking
      const budget = 100 + (50 * (performance.now() - startedAtMs)) / 1_000
      const metrics = await (await fetch(`${target.url}/metrics`)).text()

      // On a busy machine, the scheduler slows the attacked server more than the mostly idle control server.
      const limitMs = LATE_MS * slowdown(readUsage(target), usageBefore)
      const late = times.filter(([attacked, calm]) => attacked > limitMs && calm < LATE_MS / 4)
      expect(late.length).toBeLessThanOrEqual(times.length / 100)
      expect(opened).toBeGreaterThan(8)
      expect(opened + saved).toBeLessThanOrEqual(budget)
      expect(Number(/^gamemesh_live_feeds\S* (\d+)$/m.exec(metrics)?.[1])).toBeLessThanOrEqual(8)
    },
  )
})

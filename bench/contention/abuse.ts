// One client abuses a server with the embedded store, while other players start sessions on new connections.
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { tmpdir } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { signPlayerToken } from '../../src/backend/auth/player-tokens.ts'
import { MAX_PIPELINED } from '../../src/platform/http/listen.ts'
import { callApi } from '../../test/support/call-api.ts'
import {
  largestAsset,
  PROTECTED,
  sendStart,
  startAttack,
  startFlood,
  unreadFlood,
} from '../../test/support/e2e/floods.ts'
import { FeedClient, startSession } from '../../test/support/e2e/live-server.ts'
import { Cluster } from '../../test/support/load/server-cluster.ts'
import type { ServerProcess } from '../../test/support/server-process.ts'
import type { Row } from '../matches/report.ts'

const STARTS = 200
const START_INTERVAL_MS = 25
const LATE_MS = 1_000
const CONNECTING_AT_ONCE = 8
/** Just within a socket's limit. */
const MESSAGE_INTERVAL_MS = 55
const ACCOUNTS = Array.from({ length: 100 }, (_, index) => `account-${index}`)
const METADATA = { numbers: Array.from({ length: 2_040 }, () => 1) }

interface Abuse {
  readonly name: string
  readonly settings: Record<string, string>
  /** The share of the other players' starts that must be on time. */
  readonly percent: number
  /** Returns a function that stops the abuse. */
  start(server: ServerProcess): Promise<() => void> | (() => void)
}

const ABUSES: readonly Abuse[] = [
  {
    name: 'pipelines start requests to an open server',
    settings: {},
    percent: 90,
    start: ({ port }) => startAttack(port, startFlood()),
  },
  {
    name: 'requests an asset and never reads',
    settings: PROTECTED,
    percent: 90,
    start: ({ port }) => startAttack(port, unreadFlood(largestAsset(), MAX_PIPELINED, 500)),
  },
  {
    name: 'opens sockets that watch 100 accounts with large metadata',
    settings: PROTECTED,
    percent: 99,
    start: (server) => floodSockets(server, () => ({ type: 'watch', players: ACCOUNTS })),
  },
  {
    name: 'opens sockets that write scores',
    settings: PROTECTED,
    percent: 99,
    start: (server) => floodSockets(server, (count) => ({ type: 'score', score: count, write: count })),
  },
]

export async function* measureAbuse(): AsyncGenerator<Row> {
  for (const abuse of ABUSES) {
    await using cluster = new Cluster(tmpdir(), {})
    const server = await cluster.addServer(abuse.settings)
    await sendStart(server.port, 'warm-up')

    const stop = await abuse.start(server)
    const starts = Array.from({ length: STARTS }, async (_, index) => {
      await sleep(index * START_INTERVAL_MS)
      const startedAtMs = performance.now()
      const status = await sendStart(server.port, randomUUID())
      return status === 201 && performance.now() - startedAtMs < LATE_MS
    })
    const onTime = (await Promise.all(starts).finally(stop)).filter(Boolean).length

    yield {
      scenario: `One client ${abuse.name}`,
      result: `${onTime} of ${STARTS} other starts took under a second`,
      values: { onTime },
      target: { description: `At least ${abuse.percent}%`, isMet: onTime >= (STARTS * abuse.percent) / 100 },
    }
  }
}

/** Opens sockets without pause and never closes one. Each socket sends the message as often as a socket may. */
async function floodSockets(server: ServerProcess, message: (count: number) => object): Promise<() => void> {
  const sign = (userId: string) => signPlayerToken(PROTECTED.PLAYER_KEY, userId)
  for (const id of ACCOUNTS)
    await callApi(server, `PUT /game/players/${id}`, { score: 1, metadata: METADATA }, sign(id))

  const headers = { authorization: `Bearer ${sign('mallory')}` }
  const sessionId = await startSession(server.url, 'mallory', headers)
  const stop = new AbortController()
  let count = 0

  async function keepSending(client: FeedClient): Promise<void> {
    while (!stop.signal.aborted && client.socket.readyState === client.socket.OPEN) {
      client.sendJson(message(++count))
      await sleep(MESSAGE_INTERVAL_MS)
    }
    client.socket.terminate()
  }

  async function keepConnecting(): Promise<void> {
    while (!stop.signal.aborted) {
      const client = new FeedClient(server.url, sessionId, { headers })
      await Promise.race([once(client.socket, 'open').catch(() => {}), client.ended])
      void keepSending(client)
    }
  }

  for (let index = 0; index < CONNECTING_AT_ONCE; index++) void keepConnecting()
  return () => stop.abort()
}

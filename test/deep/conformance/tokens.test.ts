// A server that requires tokens, and that lets only game servers write scores.
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect } from '@jest/globals'
import { createSigner } from 'fast-jwt'
import { FaultyProxy } from '#support/e2e/faulty-proxy.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { DUEL_QUEUES } from '#support/queues.ts'
import { startLogin } from './login.ts'
import { type Context, scenario } from './scenario.ts'

const PLAYER_KEY = 'a-secret-of-32-characters-or-more'
/** The server accepts a token for this long after its `exp`. */
const CLOCK_TOLERANCE_SECONDS = 60
const LONG_SECONDS = 3_600
/** Leaves time for two renewals, which are at least 5 s apart. */
const SHORT_SECONDS = 12
const EXPIRED_SECONDS = -10

const sign = createSigner({ key: PLAYER_KEY })
const cluster = new InProcessCluster({ PLAYER_KEY, SCORE_WRITERS: 'servers', MATCH_QUEUES: DUEL_QUEUES })
let port: number

beforeAll(async () => {
  port = (await cluster.addServer()).port
})

afterAll(() => cluster[Symbol.asyncDispose]())

/** Starts a login service and a player. `lifetime` returns for how many seconds the server accepts the next token. */
async function logIn({ cleanup, join, unique }: Context, lifetime: () => number) {
  const tokenUrl = await startLogin(cleanup, () =>
    sign({ sub: unique, exp: Math.floor(Date.now() / 1_000) - CLOCK_TOLERANCE_SECONDS + lifetime() }),
  )
  const network = cleanup.adopt(await FaultyProxy.open(port, 1), (proxy) => proxy.close())
  return { network, player: await join(network.url, { user_id: unique, token_url: tokenUrl }) }
}

scenario('[CLIENT-5] Expired token: is renewed on the same connection', async (context) => {
  const { player } = await logIn(context, () => SHORT_SECONDS)
  // The server needs a moment to notice an expired token.
  await sleep((SHORT_SECONDS + 3) * 1_000)
  await player.call('exit')
  await player.event('ended')
  expect(player.history).toEqual(['live', 'exited'])
})

scenario(
  '[CLIENT-5] Expired token: is replaced once, and a second rejection stops the client',
  async (context) => {
    let expiredTokens = 0
    const { network, player } = await logIn(context, () =>
      expiredTokens-- > 0 ? EXPIRED_SECONDS : LONG_SECONDS,
    )
    expiredTokens = 1
    network.drop()
    await player.waitFor('a reconnect', () => player.history.length >= 3)
    expiredTokens = Infinity
    network.drop()
    await player.event('ended')
    expect(player.history).toEqual(['live', 'reconnecting', 'live', 'reconnecting', 'rejected'])
  },
)

scenario('[CLIENT-6] Rejected score: is reported once and is not sent again', async (context) => {
  const { network, player } = await logIn(context, () => LONG_SECONDS)
  await expect(player.save(1)).rejects.toMatchObject({ code: 'forbidden' })
  network.drop()
  await player.waitFor('a reconnect', () => player.history.length >= 3)
  // Leave time for the rejection of a resent score to arrive.
  await sleep(1_000)
  await player.call('exit')
  await player.event('ended')
  expect(player.events('message_rejected')).toEqual([{ code: 'forbidden' }])
  expect(player.history).toEqual(['live', 'reconnecting', 'live', 'exited'])
})

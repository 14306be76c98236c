import { describe, expect, it, jest } from '@jest/globals'
import { LimitError } from '#src/backend/admission/admission.ts'
import { type BeforeChat, guardChat } from '#src/backend/hooks.ts'
import { MAX_UNCONFIRMED_CHAT_BYTES, SLOW_CLIENT_TIMEOUT_MS } from '#src/backend/live/feed.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { bearer } from '#support/backend/api-fixture.ts'
import { Client } from '#support/backend/feeds-fixture.ts'
import {
  ALICE,
  BOB,
  GAME_SERVER,
  guestToken,
  MALLORY,
  matchServer,
  OPERATOR,
} from '#support/backend/match-fixture.ts'
import { tryCharge } from '#support/backend/rate-limits.ts'
import { directRules } from '#support/direct-rules.ts'
import { testQueues } from '#support/memory-matches.ts'
import { serveInMemory } from '#support/simulation/world/sim-http.ts'

const QUEUES = testQueues(
  { hasChat: true, rules: directRules({ reduce: () => ({ state: {} }), view: (state) => state }) },
  { name: 'mute' },
)
const SECRET = 'the-secret-text'

interface Options {
  readonly beforeChat?: BeforeChat
  readonly cluster?: 'protected' | 'open'
  readonly queue?: string
  readonly aliceToken?: string
}

/** Alice and Bob are connected, and their match is running. */
async function startMatch({ beforeChat, cluster, queue, aliceToken = ALICE }: Options = {}) {
  const server = matchServer(cluster, { queues: QUEUES, guardChat: beforeChat && guardChat(beforeChat) })
  const { app, send, advance } = server

  async function connect(userId: string, token: string): Promise<Client> {
    const { body } = await send(OPERATOR, 'POST /game/start', { user_id: userId })
    const { accept } = await serveInMemory(app).handle({
      method: 'GET',
      target: `/game/sessions/${body.session_id}/live`,
      headers: { host: 'localhost', ...(cluster !== 'open' && bearer(token)) },
      isUpgrade: true,
    })
    const client = new Client()
    client.listener = accept?.(client)
    await advance(0)
    return client
  }

  const [alice, bob] = [await connect('alice', aliceToken), await connect('bob', BOB)]
  const path = await server.startMatch(queue)
  const chat = (text: unknown, token = aliceToken) => send(token, `POST ${path}/chat`, { text })
  const texts = (client: Client) => client.take('chat').map(({ text }) => text)
  return { ...server, alice, bob, path, chat, texts }
}

describe('POST /game/matches/{match_id}/chat', () => {
  it('[CHAT-3270] returns 204, and delivers the text unchanged', async () => {
    const { chat, texts, alice, bob } = await startMatch()
    const sent = ['<b>hi</b>\n', ' ', '😀'.repeat(500)]
    for (const text of sent) await chat(text).expect(204)
    expect([texts(alice), texts(bob)]).toEqual([sent, sent])
  })

  it.each([[''], ['x'.repeat(501)], ['\ud83d'], [7], [null], [['hi']], [{ length: 1 }], [undefined]])(
    '[CHAT-3277] rejects the text %#',
    async (text) => {
      const { chat } = await startMatch()
      expect((await chat(text).expect(400)).body.detail).toContain('text')
    },
  )

  it('[CHAT-3277] names the setting if the queue has no chat', async () => {
    const { chat } = await startMatch({ queue: 'mute' })
    expect((await chat('hi').expect(403)).body.detail).toContain('"chat": true')
  })

  it("[CHAT-3271] rejects a stranger, a game server, and a message in another player's name", async () => {
    const { send, chat, path, texts, bob } = await startMatch()
    await chat('hi', MALLORY).expect(404)
    await send(GAME_SERVER, `POST ${path}/chat`, { text: 'hi', user_id: 'alice' }).expect(403)
    await send(MALLORY, `POST ${path}/chat`, { text: 'hi', user_id: 'alice' }).expect(403)
    await send(undefined, `POST ${path}/chat`, { text: 'hi', user_id: 'alice' }).expect(401)
    expect(texts(bob)).toEqual([])
  })

  it('[CHAT-3270] works without a key', async () => {
    const { send, path, texts, bob } = await startMatch({ cluster: 'open' })
    await send(undefined, `POST ${path}/chat`, { text: 'hi', user_id: 'alice' }).expect(204)
    expect(texts(bob)).toEqual(['hi'])
  })

  it('[CHAT-3273] neither logs nor stores the text', async () => {
    const { send, chat, path, lines, store } = await startMatch()
    const write = jest.spyOn(store, 'compareAndSet')
    await chat(SECRET).expect(204)
    await chat(SECRET, MALLORY).expect(404)
    await chat(SECRET.repeat(100)).expect(400)
    await send(ALICE, `POST ${path}/chat`, `{"text":"${SECRET}`).expect(400)

    expect(JSON.stringify(lines)).toContain('/chat')
    expect(JSON.stringify(lines)).not.toContain(SECRET)
    expect(write).not.toHaveBeenCalled()
  })
})

describe('chat and play', () => {
  it('[CHAT-3278] a player can send ten messages at once, and then two per second', async () => {
    const { chat, advance } = await startMatch()
    for (const allowed of [10, 2, 2]) {
      for (let count = 0; count < allowed; count++) await chat('hi').expect(204)
      expect((await chat('hi').expect(429)).body).toMatchObject({ limit: 'player_chat' })
      await advance(1_000)
    }
  })

  it('[CHAT-3278] a guest at a flooded address can chat at the full rate, and still move', async () => {
    const guest = guestToken('alice')
    const { send, chat, path, appDeps, advance } = await startMatch({ aliceToken: guest })
    const move = () => send(guest, `POST ${path}/moves`, { move: 1, state_version: 1 })
    const charge = jest.spyOn(appDeps.rateLimiter, 'chargeChat')
    await chat('hi').expect(204)
    const address = String(Object(charge.mock.calls[0]?.[0]).guestNetwork)
    let neighbors = 0
    const neighbor = () =>
      ({ kind: 'player', userId: `n${++neighbors}`, expiresAtMs: 0, guestNetwork: address }) as const

    for (let second = 0; second < 5; second++) {
      await advance(1_000)
      while (tryCharge(appDeps.rateLimiter, neighbor(), 1)) continue
      for (let count = 0; count < 2; count++) await chat('hi').expect(204)
      await move().expect(200)
    }
    await send(guestToken('neighbor'), `GET ${path}`).expect(429)
  })

  it('[CHAT-3278] the guests at one address share a limit for chat', async () => {
    const { appDeps } = await startMatch()
    const chat = (userId: string) =>
      appDeps.rateLimiter.chargeChat({ kind: 'player', userId, expiresAtMs: 0, guestNetwork: 'school' })

    for (let count = 0; count < 10_000; count++) chat(`guest-${count}`)
    expect(() => chat('one more')).toThrow('from guests at this address')
  })

  it('[CHAT-3275] an overloaded server sheds chat, and still accepts moves', async () => {
    const { send, chat, path, appDeps, texts, bob } = await startMatch()
    const admitWhenIdle = jest.spyOn(appDeps.loadShedder, 'admitWhenIdle')
    admitWhenIdle.mockRejectedValueOnce(new LimitError('overloaded', 'request_queue'))
    await chat('hi').expect(503)

    jest.spyOn(appDeps.newcomers, 'checkRead').mockImplementation(() => {
      throw new LimitError('overloaded', 'newcomers')
    })
    await chat('hi').expect(503)

    expect(texts(bob)).toEqual([])
    await send(ALICE, `POST ${path}/moves`, { move: 1, state_version: 1 }).expect(200)
  })

  it('[CHAT-3279] a socket that stops reading misses chat, stays open, and gets its moves', async () => {
    const { send, path, bob, texts, advance } = await startMatch()
    const text = '😀'.repeat(500)
    const flood = async (count: number) => {
      for (let sent = 0; sent < count; sent++)
        await send(OPERATOR, `POST ${path}/chat`, { text, user_id: 'alice' }).expect(204)
    }

    bob.respondsToPings = false
    await flood(80)
    await advance(SLOW_CLIENT_TIMEOUT_MS + 1_000)
    const bytes = texts(bob).length * Buffer.byteLength(text)
    expect(bytes).toBeGreaterThanOrEqual(10 * Buffer.byteLength(text))
    expect(bytes).toBeLessThanOrEqual(MAX_UNCONFIRMED_CHAT_BYTES)

    await send(ALICE, `POST ${path}/moves`, { move: 1, state_version: 1 }).expect(200)
    expect([bob.closed, bob.take('match').length]).toEqual([undefined, 1])

    bob.respondsToPings = true
    bob.listener?.pong()
    await flood(40)
    expect(texts(bob)).toHaveLength(40)
  })

  it('[CHAT-3279] a pong makes room only for the chat that preceded its ping', async () => {
    const { send, path, bob, texts } = await startMatch()
    const flood = async () => {
      for (let sent = 0; sent < 20; sent++)
        await send(OPERATOR, `POST ${path}/chat`, { text: '😀'.repeat(500), user_id: 'alice' }).expect(204)
      return texts(bob).length
    }

    bob.respondsToPings = false
    expect(await flood()).toBe(14)
    bob.listener?.pong()
    expect(await flood()).toBe(2)
  })

  it('[CHAT-3279] chat does not join the backlog of a slow socket', async () => {
    const { chat, bob, texts, advance } = await startMatch()
    bob.unsentBytes = Infinity
    await chat('hi').expect(204)

    bob.unsentBytes = 0
    await advance(1_000)
    expect(texts(bob)).toEqual([])
  })
})

describe('beforeChat', () => {
  const banned = Object.assign(new Error('You are banned.'), { status: 403, expose: true })

  it("[CHAT-3280] gets each member's message, and can keep or replace its text", async () => {
    const beforeChat = jest.fn<BeforeChat>(({ text }) => (text === 'darn' ? '****' : undefined))
    const { send, chat, path, texts, bob } = await startMatch({ beforeChat })
    await chat('hi', MALLORY).expect(404)
    await chat('darn').expect(204)
    await send(OPERATOR, `POST ${path}/end`, {}).expect(200)
    await chat('good game').expect(204)

    expect(texts(bob)).toEqual(['****', 'good game'])
    const attempt = {
      userId: 'alice',
      matchId: path.split('/').at(-1),
      queue: 'duel',
      signal: expect.anything(),
    }
    expect(beforeChat.mock.calls.flat()).toEqual([
      { ...attempt, status: 'running', text: 'darn' },
      { ...attempt, status: 'ended', text: 'good game' },
    ])
  })

  it("[CHAT-3280] sees a lobby as such, and a rematch's lobby as its ended match", async () => {
    const beforeChat = jest.fn<BeforeChat>()
    const { send, path } = await startMatch({ beforeChat })
    const endedId = path.split('/').at(-1)
    await send(OPERATOR, `POST ${path}/end`, {}).expect(200)
    async function chatIn(userId: string, ticket: object): Promise<string> {
      const { match } = (await send(OPERATOR, `PUT /game/players/${userId}/ticket`, ticket).expect(201)).body
      await send(OPERATOR, `POST /game/matches/${match.match_id}/chat`, {
        text: 'hi',
        user_id: userId,
      }).expect(204)
      return match.match_id
    }

    await chatIn('alice', { rematch_of: endedId })
    const lobbyId = await chatIn('bob', { queue: 'duel', lobby: 'new' })
    expect(beforeChat.mock.calls.flat()).toMatchObject([
      { matchId: endedId, status: 'ended' },
      { matchId: lobbyId, status: 'lobby' },
    ])
  })

  it("[CHAT-3280] rejects messages before they count toward the match's limit", async () => {
    const beforeChat: BeforeChat = ({ userId }) => (userId === 'bob' ? Promise.reject(banned) : undefined)
    const { appDeps, path, chat, runtime } = await startMatch({ beforeChat })
    const message = { matchId: path.split('/').at(-1) ?? '', userId: 'bob', text: 'spam' }
    const context = { requestId: 'test', deadline: runtime.deadline(5_000), log: silentLogger }

    await Promise.allSettled(Array.from({ length: 1_000 }, () => appDeps.chat.send(message, context)))
    await chat('hi').expect(204)
  })

  it.each<[string, () => unknown, string]>([
    ['rejects the message', () => Promise.reject(banned), 'rejected'],
    ['throws', () => Promise.reject(new Error('a bug')), 'hook_failed'],
    ['returns false', () => false, 'hook_failed'],
    ['returns null', () => null, 'hook_failed'],
    ['returns an empty text', () => '', 'hook_failed'],
    ['returns a long text', () => SECRET.repeat(100), 'hook_failed'],
  ])('[CHAT-3280] delivers nothing if it %s', async (_name, beforeChat, code) => {
    const { chat, texts, alice, bob, lines } = await startMatch({ beforeChat: beforeChat as BeforeChat })
    expect((await chat(SECRET)).body.code).toBe(code)
    expect([texts(alice), texts(bob)]).toEqual([[], []])
    expect(JSON.stringify(lines)).not.toContain(SECRET)
  })
})

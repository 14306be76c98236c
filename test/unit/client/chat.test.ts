import { afterEach, beforeEach, expect, it, jest } from '@jest/globals'
import { chatText } from '#src/backend/schemas/match-requests.ts'
import type { ChatMessage, Match } from '#src/client/index.ts'
import { Servers } from '#src/client/servers.ts'
import { GameSession } from '#src/client/session.ts'
import { FakeSocket } from './fake-socket.ts'
import { delayed, MATCH, type Reply } from './virtual-match.ts'
import { hang, pass, refuse, serve, useVirtualTime } from './virtual-time.ts'

const SENT: Reply = [204, {}]

let token: () => string
let servers: Servers
let session: GameSession
let match: Match

useVirtualTime()

beforeEach(async () => {
  token = () => 'token'
  servers = new Servers([], () => token())
  servers.add('http://eu', 'eu').markLatency(10)
  servers.add('http://us', 'us').markLatency(20)
  session = new GameSession(servers, { session_id: 'id', user_id: 'ann', region: 'eu', status: 'active' })
  await pass(0)
  match = receiveMatch(1, MATCH)
})

afterEach(() => session.disconnect())

function receiveMatch(number: number, snapshot: object): Match {
  FakeSocket.newest.receive({ type: 'ticket', number, version: number, status: 'matched', match: snapshot })
  return session.match as Match
}

async function passConnected(seconds: number): Promise<void> {
  for (let step = 0; step < 2 * seconds; step++) {
    FakeSocket.newest.receive()
    await pass(500)
  }
}

const outcomeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'sent',
    ({ code }) => code,
  )

it('[CLIENT-3300] posts the text, and emits the messages from the socket', async () => {
  const fetch = jest.spyOn(globalThis, 'fetch').mockResolvedValue(new Response(null, { status: 204 }))
  const messages: ChatMessage[] = []
  session.on('chat', (message) => messages.push(message))

  await match.chat('Hi')
  expect(fetch.mock.calls).toMatchObject([
    [
      'http://eu/game/matches/m/chat',
      { method: 'POST', headers: { authorization: 'Bearer token' }, body: '{"text":"Hi","user_id":"ann"}' },
    ],
  ])

  FakeSocket.newest.receive({ type: 'chat', match_id: 'm', user_id: 'ann', text: 'Hi' })
  await pass(0)
  expect(messages).toEqual([{ matchId: 'm', userId: 'ann', text: 'Hi' }])
})

it.each<[string, () => Reply | Promise<Reply>, string]>([
  ['a network error', refuse, 'outcome_unknown'],
  ['a timeout', hang, 'outcome_unknown'],
  ["a proxy's 502", () => [502, {}], 'outcome_unknown'],
  ['a 503', () => [503, { code: 'overloaded' }], 'overloaded'],
  ['a 429', () => [429, { code: 'rate_limited' }, '1'], 'rate_limited'],
  ['a failed hook', () => [500, { code: 'hook_failed' }], 'hook_failed'],
  ['a wait of 4 s', () => delayed(4_000, SENT), 'sent'],
])(
  '[CLIENT-3301] after %s, a message has cost one request, and its server stays first',
  async (_name, reply, expected) => {
    const requests = serve(reply)
    const outcome = outcomeOf(match.chat('Hi'))
    await passConnected(12)

    expect(requests).toEqual(['eu/chat at 0'])
    expect(await outcome).toBe(expected)
    expect(servers.ranked()[0]?.region).toBe('eu')
  },
)

it('[CLIENT-3301] the outcome is known if the token function fails, because nothing was sent', async () => {
  token = () => {
    throw new Error('The login service is down.')
  }
  expect(await outcomeOf(match.chat('Hi'))).toBe('unreachable')
})

it("[CLIENT-3301] does not mistake a proxy's empty response for the server's", async () => {
  const fetch = jest.spyOn(globalThis, 'fetch')

  fetch.mockResolvedValue(new Response(null, { status: 200 }))
  expect(await outcomeOf(match.chat('Hi'))).toBe('unexpected_response')

  fetch.mockResolvedValue(new Response(null, { status: 204 }))
  expect(await outcomeOf(session.listLobbies('duel'))).toBe('unexpected_response')
})

it('[CLIENT-3302] sends one message at a time, also after a failure and from a match to its rematch', async () => {
  const replies = [() => delayed(1_000, [502, {}]), () => delayed(500, SENT)]
  const requests = serve(() => replies.shift()?.() ?? SENT)
  receiveMatch(1, { ...MATCH, version: 2, status: 'ended' })

  const calls = [match.chat('1'), match.chat('2')]
  calls.push(receiveMatch(2, { ...MATCH, match_id: 'r', status: 'lobby', rematch_of: 'm' }).chat('3'))
  const outcomes = Promise.all(calls.map(outcomeOf))
  await passConnected(2)

  expect(requests).toEqual(['eu/chat at 0', 'eu/chat at 1000', 'eu/chat at 1500'])
  expect(await outcomes).toEqual(['outcome_unknown', 'sent', 'sent'])
})

it("[CLIENT-3302] messages and the match's writes do not wait for each other", async () => {
  const requests = serve((_host, action) => delayed(400, action === 'chat' ? SENT : [200, MATCH]))
  const calls = Promise.all([match.chat('1'), match.setBackfill(true), match.chat('2')])
  await passConnected(1)
  await calls

  expect(requests.toSorted()).toEqual(['eu/backfill at 0', 'eu/chat at 0', 'eu/chat at 400'])
})

it('[CLIENT-3303] sends exactly the texts that the server accepts', async () => {
  serve(() => SENT)
  const texts = ['', ' ', 'a\nb', '\0', '\ud83d', 'a\ude42', 7, undefined]
  for (const character of ['x', '🙂']) texts.push(character.repeat(500), character.repeat(501))

  for (const text of texts)
    expect(await outcomeOf(match.chat(text as string))).toBe(
      chatText.safeParse(text).success ? 'sent' : 'invalid_argument',
    )
})

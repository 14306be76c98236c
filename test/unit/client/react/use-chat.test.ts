import { expect, it } from '@jest/globals'
import { useChat } from '#src/client/react/index.ts'
import { useReact } from '#support/render-hook.ts'
import { blitz, ENDED, matchId, ticketFor, useVirtualPlayer, type VirtualPlayer } from '../virtual-player.ts'

const LOBBY = { status: 'lobby', started_at: undefined }

const renderHook = useReact()
let player: VirtualPlayer
useVirtualPlayer((next) => (player = next))

/** Delivers the player's ticket `ticket`, which leads to the match `n`. */
function enter(n: number, fields: object = {}, ticket = n): void {
  const match = blitz(n, { ticket_number: ticket, ticket_version: ticket, ...fields })
  player.receive('ticket', ticketFor(match))
}

function say(n: number, text: string): void {
  player.receive('chat', { match_id: matchId(n), user_id: 'bob', text })
}

function renderChat() {
  const app = renderHook(useChat, player.session)
  async function messages() {
    await player.pass()
    return app.results.at(-1) ?? []
  }
  return { ...app, messages, texts: async () => (await messages()).map(({ text }) => text) }
}

it('[CLIENT-3304] returns the last 100 messages, whose keys are unique and stay the same', async () => {
  enter(1)
  using chat = renderChat()
  for (let count = 0; count < 100; count++) say(1, 'Hi')
  const before = await chat.messages()
  say(1, 'Bye')
  const after = await chat.messages()

  expect(after).toEqual([
    ...before.slice(1),
    { matchId: matchId(1), userId: 'bob', text: 'Bye', key: expect.any(Number) },
  ])
  expect(new Set([...before, ...after].map(({ key }) => key)).size).toBe(101)
})

it('[CLIENT-3304] continues through a withdrawal and two rematches, and starts over with another match', async () => {
  using chat = renderChat()
  const rematch = { rematch_of: matchId(1) }
  enter(1, LOBBY)
  say(1, 'lobby')
  enter(1, { ...ENDED, version: 2 })
  say(1, 'ended')
  enter(2, { ...LOBBY, ...rematch })
  say(1, 'offered')
  enter(2, { ...LOBBY, ...rematch, version: 2, teams: [[], ['bob']] })
  say(1, 'withdrawn')
  enter(2, { ...rematch, version: 3 }, 3)
  say(2, 'rematch')
  enter(2, { ...ENDED, ...rematch, version: 4 }, 3)
  enter(4, { rematch_of: matchId(2) })
  say(4, 'third')
  expect(await chat.texts()).toEqual(['lobby', 'ended', 'offered', 'withdrawn', 'rematch', 'third'])

  enter(5)
  expect(await chat.texts()).toEqual([])
})

it('[CLIENT-3304] shows a message only with its own match, whichever arrives first', async () => {
  enter(1)
  using chat = renderChat()
  say(1, 'old')
  say(2, 'early')
  expect(await chat.texts()).toEqual(['old'])

  enter(2)
  say(1, 'late')
  expect(await chat.texts()).toEqual(['early'])
})

it('[CLIENT-3304] starts over in a lobby that the player has joined before', async () => {
  enter(1, LOBBY)
  using chat = renderChat()
  say(1, 'old')
  enter(2, LOBBY)
  enter(1, LOBBY, 3)
  expect(await chat.texts()).toEqual([])
})

it('[CLIENT-3304] after a reload, shows the messages of an ended match, and keeps them in its rematch', async () => {
  enter(1, ENDED)
  using chat = renderChat()
  say(1, 'One more?')
  expect(await chat.texts()).toEqual(['One more?'])

  enter(2, { ...LOBBY, rematch_of: matchId(1) })
  expect(await chat.texts()).toEqual(['One more?'])
})

it('[CLIENT-3304] returns an empty list without a session', async () => {
  enter(1)
  using chat = renderChat()
  say(1, 'Hi')
  expect(await chat.texts()).toEqual(['Hi'])

  chat.results.length = 0
  chat.rerender(undefined)
  say(1, 'Bye')
  await player.pass()
  expect(chat.results.flat()).toEqual([])
})

import { afterAll, beforeAll, expect } from '@jest/globals'
import { InProcessCluster, type InProcessServer } from '#support/cluster.ts'
import { DUEL } from '#support/conformance/cluster.ts'
import { FaultyProxy } from '#support/e2e/faulty-proxy.ts'
import { type Context, type Player, scenario } from './scenario.ts'

const cluster = new InProcessCluster(
  { MATCH_QUEUES: { duel: { ...DUEL, chat: true }, silent: DUEL } },
  { expectsErrors: true },
)
let server: InProcessServer

function beforeChat({ text }: { text: string }): void {
  if (text === 'rude') throw Object.assign(new Error('Be kind.'), { status: 422, expose: true })
  if (text === 'bug') throw new Error('The hook has a bug.')
}

beforeAll(async () => {
  server = await cluster.addServer({}, { beforeChat })
})

afterAll(() => cluster.close())

const textsOf = (player: Player) => player.events('chat').map(({ text }) => text)
const waitForText = (player: Player, text: string) => player.event('chat', (event) => event['text'] === text)

/** Returns the host of a new lobby, who connects through a proxy. */
async function openLobby({ cleanup, join }: Context) {
  const network = cleanup.adopt(await FaultyProxy.open(server.port, 1), (proxy) => proxy.close())
  const host = await join(network.url)
  const lobby = await host.call('create_lobby', { queue: 'duel' })
  const countRequests = () => network.requests().filter(({ path }) => path.endsWith('/chat')).length
  return { network, host, lobby, countRequests }
}

scenario(
  '[CLIENT-3300] Chat: works in the lobby, the match, after the end and in the rematch',
  async (context) => {
    const { host, lobby } = await openLobby(context)
    const guest = await context.join(server.url)
    const expected: object[] = []
    async function say(sender: Player, text: string, matchId: string) {
      await sender.call('chat', { text })
      expected.push({ match_id: matchId, user_id: sender.userId, text })
      await Promise.all([waitForText(host, text), waitForText(guest, text)])
    }

    await guest.call('join_lobby', { code: lobby.code })
    await say(guest, 'Привет, "host" 👋', lobby.match_id)
    await host.call('start_match')
    await say(host, 'Good luck.', lobby.match_id)
    await host.call('end')
    await say(guest, 'Good game.', lobby.match_id)

    const rematch = await host.call('rematch')
    await say(host, 'One more?', lobby.match_id)
    await say(guest, 'Yes.', lobby.match_id)
    await guest.call('rematch')
    await host.waitFor('the rematch starts', () => host.events('started').length === 2)
    await say(host, 'Here we go.', rematch.match_id)

    expect(host.events('chat')).toEqual(expected)
    expect(guest.events('chat')).toEqual(expected)
  },
)

scenario('[CLIENT-3301] Chat: a lost response is an unknown outcome, and is not retried', async (context) => {
  const { network, host, countRequests } = await openLobby(context)
  network.loseResponse('/chat')

  await expect(host.call('chat', { text: 'first' })).rejects.toMatchObject({ code: 'outcome_unknown' })
  await host.call('chat', { text: 'second' })
  await waitForText(host, 'second')
  expect(textsOf(host)).toEqual(['first', 'second'])
  expect(countRequests()).toBe(2)
})

scenario(
  '[CLIENT-3302] Chat: a message waits for the previous one, and an update does not',
  async (context) => {
    const { network, host, countRequests } = await openLobby(context)
    const released = Promise.withResolvers<void>()
    network.loseResponse('/chat', () => released.promise)

    void host.call('chat', { text: 'first' })
    void host.call('chat', { text: 'second' })
    await waitForText(host, 'first')
    await host.call('update_lobby', { ready: true })
    expect(countRequests()).toBe(1)

    released.resolve()
    await waitForText(host, 'second')
  },
)

scenario(
  '[CLIENT-3303] Chat: a rejected message reports its reason, and is sent at most once',
  async (context) => {
    const { host, countRequests } = await openLobby(context)
    const chat = (text: string) => host.call('chat', { text })
    const longest = '🙂'.repeat(500)

    await expect(chat('')).rejects.toMatchObject({ code: 'invalid_argument' })
    await expect(chat('x'.repeat(501))).rejects.toMatchObject({ code: 'invalid_argument' })
    await expect(chat('rude')).rejects.toMatchObject({ code: 'rejected', message: 'Be kind.' })
    await expect(chat('bug')).rejects.toMatchObject({ code: 'hook_failed' })
    await chat(longest)
    await waitForText(host, longest)
    expect(textsOf(host)).toEqual([longest])
    expect(countRequests()).toBe(3)

    await host.call('leave')
    await host.call('create_lobby', { queue: 'silent' })
    await expect(chat('Hello?')).rejects.toMatchObject({ code: 'forbidden' })
  },
)

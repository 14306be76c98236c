import { describe, expect, it, jest } from '@jest/globals'
import { CHAT_AFTER_END_MS } from '#src/backend/chat/conversation.ts'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import { createMetrics } from '#src/backend/telemetry/metrics.ts'
import { createCluster } from '#support/backend/match-cluster.ts'
import { directRules } from '#support/direct-rules.ts'
import * as secretRules from '#support/secret-rules.ts'

const OPERATOR = { kind: 'operator' } as const
/** Long enough for a server to record a socket in the row. */
const CONNECT_MS = 3_000

/** Ann's socket is on the main server, and the others' sockets are on the regional server. */
async function openLobby(userIds = ['ann', 'bob'], queue: Partial<Queue> = {}) {
  const metrics = createMetrics('all')
  const cluster = createCluster(
    { hasChat: true, teams: userIds.length, minPlayers: 2, ...queue },
    { main: metrics.matches, regional: { ...metrics.matches, observe() {}, observeDeadlines() {} } },
  )
  const { main, regional, context, advance } = cluster
  const serverOf = (userId: string) => (userId === 'ann' ? main : regional)
  const sockets = new Map(
    [...userIds, 'eve'].map((id) => [id, id === 'ann' ? cluster.connectToMain(id) : cluster.connect(id)]),
  )
  const match = await cluster.lobby(userIds[0] ?? '', ...userIds.slice(1))
  await advance(CONNECT_MS)

  const send = (userId: string, text: string, matchId = match.matchId, server = serverOf(userId)) =>
    server.appDeps.chat.send({ matchId, userId, text }, context())
  const received = (userId: string) =>
    sockets.get(userId)?.messages.filter(({ type }) => type === 'chat') ?? []

  let count = 0
  /** Sends a message, and returns the user ID of each socket that has received it, once for each copy. */
  async function recipients(senderId: string, matchId?: string): Promise<string[]> {
    const text = `message ${++count}`
    await send(senderId, text, matchId)
    await advance(0)
    return [...sockets.keys()].flatMap((id) =>
      received(id).flatMap((one) => (one['text'] === text ? id : [])),
    )
  }

  async function acceptRematch(userId: string) {
    const request = { lobby: 'rematch', rematchOf: match.matchId, team: userIds.indexOf(userId) }
    const { ticket } = await cluster.put(userId, undefined, request)
    await advance(CONNECT_MS)
    return cluster.matchOf(ticket.matchId ?? '')
  }

  /** Returns the copies that both servers have dropped, by reason. */
  async function drops(): Promise<Record<string, number>> {
    const { text } = await metrics.text()
    const series = text.matchAll(/^gamemesh_chat_dropped_total\{.*reason="(\w+)".* ([1-9]\d*)$/gm)
    return Object.fromEntries(series.map(([, reason, copies]) => [reason, Number(copies)]))
  }

  return { ...cluster, match, sockets, send, received, recipients, acceptRematch, drops }
}

async function finishMatch(userIds?: string[]) {
  const cluster = await openLobby(userIds)
  await cluster.match.start('ann')
  await cluster.match.end(OPERATOR, null)
  await cluster.advance(0)
  return cluster
}

describe('a conversation', () => {
  it('[CHAT-3270] reaches each member once on any server, in the lobby, the match and after its end', async () => {
    const { match, send, received, recipients, advance } = await openLobby()
    await send('ann', 'wait for my friend')
    await advance(0)
    expect(received('bob')).toEqual([
      { type: 'chat', match_id: match.matchId, user_id: 'ann', text: 'wait for my friend' },
    ])

    await match.start('ann')
    expect(await recipients('bob')).toEqual(['ann', 'bob'])
    await match.end(OPERATOR, null)
    await advance(CHAT_AFTER_END_MS - 1)
    expect(await recipients('ann')).toEqual(['ann', 'bob'])

    await advance(1)
    await expect(send('ann', 'hello?')).rejects.toMatchObject({ code: 'match_ended' })
  })

  it('[CHAT-3270] reaches a sender who uses a server without their socket', async () => {
    const { match, regional, send, received, advance } = await openLobby()
    await send('ann', 'hello', match.matchId, regional)
    await advance(0)
    expect([received('ann').length, received('bob').length]).toEqual([1, 1])
  })

  it('[CHAT-3270] does not reach a member twice who switches servers while a message is on its way', async () => {
    const { sockets, faults, connect, connectToMain, send, advance } = await finishMatch()
    sockets.get('bob')?.close()
    const first = connectToMain('bob')
    await advance(1_000)

    faults.responseMs.regional = 800
    await send('ann', 'hello')
    first.close()
    const second = connect('bob')
    await advance(1_000)
    expect([...first.messages, ...second.messages].filter(({ type }) => type === 'chat')).toHaveLength(1)
  })

  it('[CHAT-3271] excludes strangers, and players who have left or were removed', async () => {
    const { match, send, recipients, advance } = await openLobby(['ann', 'bob', 'cy', 'di'])
    await match.leave('cy')
    await match.remove('ann', 'di')
    await advance(0)

    expect(await recipients('ann')).toEqual(['ann', 'bob'])
    await expect(send('eve', 'hello')).rejects.toMatchObject({ code: 'match_not_found' })
    for (const userId of ['cy', 'di'])
      await expect(send(userId, 'hello')).rejects.toMatchObject({ code: 'forbidden' })
  })

  it("[CHAT-3271] excludes a removed player even if the sender's server does not know that yet", async () => {
    const { match, faults, recipients } = await openLobby(['ann', 'bob', 'cy'])
    faults.dropsEvents = true
    await match.remove('ann', 'cy')
    faults.dropsEvents = false

    expect(await recipients('ann')).toEqual(['ann', 'bob'])
  })

  it('[CHAT-3271] excludes a removed player who sends through a server that does not follow the match', async () => {
    const { lobby, main, context } = createCluster({ hasChat: true })
    const { matchId, remove } = await lobby('ann', 'bob')
    const send = () => main.appDeps.chat.send({ matchId, userId: 'bob', text: 'hello' }, context())
    await send()

    await remove('ann', 'bob')
    await expect(send()).rejects.toMatchObject({ code: 'forbidden' })
  })

  it.each([
    ['a queue', {}],
    ['another lobby', { lobby: 'new' }],
  ])('[CHAT-3271] excludes a player who has moved on to %s', async (_name, request) => {
    const { put, recipients, advance } = await finishMatch()
    await put('bob', undefined, request)
    await advance(0)
    expect(await recipients('ann')).toEqual(['ann'])
  })
})

describe("a rematch's lobby", () => {
  const THREE = ['ann', 'bob', 'cy']

  it('[CHAT-3272] shares the conversation of the ended match, also with a player who has withdrawn', async () => {
    const { match, acceptRematch, received, recipients } = await finishMatch(THREE)
    const rematch = await acceptRematch('ann')
    await acceptRematch('cy')
    await rematch.leave('cy')

    expect(await recipients('ann', rematch.matchId)).toEqual(THREE)
    expect(await recipients('bob', match.matchId)).toEqual(THREE)
    expect(await recipients('cy', rematch.matchId)).toEqual(THREE)
    expect(received('ann').map((message) => message['match_id'])).toEqual(Array(3).fill(match.matchId))
  })

  it('[CHAT-3272] reaches a member of the lobby who has changed servers since the end', async () => {
    const { sockets, connectToMain, acceptRematch, recipients } = await finishMatch(THREE)
    sockets.get('bob')?.close()
    sockets.set('bob', connectToMain('bob'))
    const rematch = await acceptRematch('bob')

    expect(await recipients('bob', rematch.matchId)).toEqual(THREE)
  })

  it('[CHAT-3272] keeps only its own members after five minutes', async () => {
    const { acceptRematch, recipients, advance } = await finishMatch(THREE)
    const rematch = await acceptRematch('ann')
    await acceptRematch('bob')
    await advance(CHAT_AFTER_END_MS)

    expect(await recipients('ann', rematch.matchId)).toEqual(['ann', 'bob'])
  })

  it('[CHAT-3272] has its own conversation once it has started', async () => {
    const { match, acceptRematch, recipients, advance } = await finishMatch([...THREE, 'di'])
    const rematch = await acceptRematch('ann')
    await acceptRematch('bob')
    await acceptRematch('di')
    await rematch.leave('di')
    await advance(15_000)
    await rematch.start('ann')
    await advance(0)

    expect(await recipients('ann', rematch.matchId)).toEqual(['ann', 'bob'])
    expect(await recipients('cy', match.matchId)).toEqual(['cy', 'di'])
  })
})

describe('a message', () => {
  it.each([
    ['shared state', {}],
    ['rules', { rules: directRules(secretRules) }],
  ])('[CHAT-3273] makes no call to the store in a lobby, or in a match with %s', async (_name, queue) => {
    const { match, faults, send, recipients } = await openLobby(undefined, queue)
    const expectNoCalls = async () => {
      const spies = [jest.spyOn(faults.store, 'read'), jest.spyOn(faults.store, 'compareAndSet')]
      for (const userId of ['ann', 'bob']) expect(await recipients(userId)).toHaveLength(2)
      await expect(send('eve', 'hello')).rejects.toMatchObject({ code: 'match_not_found' })
      for (const spy of spies) expect(spy).not.toHaveBeenCalled()
      jest.restoreAllMocks()
    }

    await expectNoCalls()
    await match.start('ann')
    await expectNoCalls()
  })

  it('[CHAT-3273] from a stranger makes one local read at a server that does not follow the match', async () => {
    const { lobby, main, faults, context } = createCluster({ hasChat: true })
    const { matchId } = await lobby('ann', 'bob')
    const read = jest.spyOn(faults.store, 'read')

    const sent = main.appDeps.chat.send({ matchId, userId: 'eve', text: 'hello' }, context())
    await expect(sent).rejects.toMatchObject({ code: 'match_not_found' })
    expect(read.mock.calls.map(([, , level]) => level)).toEqual(['local'])
  })

  it('[CHAT-3274] [CHAT-3420] counts once for each of 100 guests in a lobby, whichever servers they use', async () => {
    const guestIds = Array.from({ length: 99 }, (_, index) => `guest-${index}`)
    const { match, main, regional, send, received, drops, advance } = await openLobby(['ann', ...guestIds])
    const flood = (server: typeof main) =>
      Promise.allSettled(guestIds.map((id) => send(id, 'spam', match.matchId, server)))

    const results = await flood(regional)
    expect(results.filter(({ status }) => status === 'fulfilled')).toHaveLength(20)
    expect(results.at(-1)).toMatchObject({ reason: { code: 'rate_limited', limit: 'match_chat' } })
    const acceptedByMain = (await flood(main)).filter(({ status }) => status === 'fulfilled')
    await advance(0)
    expect(received('guest-0')).toHaveLength(20)
    expect(await drops()).toEqual({ match_chat: acceptedByMain.length * guestIds.length })

    await advance(1_000)
    await flood(regional)
    expect(received('guest-0')).toHaveLength(30)
  })

  it('[CHAT-3275] is dropped by an overloaded server that receives it', async () => {
    const { faults, recipients, errors } = await openLobby()
    faults.admitWhenIdle = () => Promise.reject(new Error('shed'))
    expect(await recipients('ann')).toEqual(['ann'])
    expect(errors).toEqual([])
  })
})

describe('the count of dropped chat', () => {
  const THREE = ['ann', 'bob', 'cy']

  it('[CHAT-3420] omits delivered messages, and players who have moved on', async () => {
    const { put, recipients, drops, advance } = await finishMatch(THREE)
    await put('bob')
    await advance(0)

    expect(await recipients('ann')).toEqual(['ann', 'cy'])
    expect(await drops()).toEqual({})
  })

  it('[CHAT-3420] includes each recipient on a server that does not respond', async () => {
    const { faults, recipients, drops, advance } = await openLobby(THREE)
    faults.dropsEvents = true

    expect(await recipients('ann')).toEqual(['ann'])
    await advance(10_000)
    expect(await drops()).toEqual({ unacknowledged: 2 })
  })

  it('[CHAT-3420] includes each recipient on an overloaded server', async () => {
    const { faults, recipients, drops } = await openLobby(THREE)
    faults.admitWhenIdle = () => Promise.reject(new Error('shed'))

    expect(await recipients('ann')).toEqual(['ann'])
    expect(await drops()).toEqual({ overloaded: 2 })
  })

  it('[CHAT-3420] includes a recipient if one of their two sockets is slow', async () => {
    const { sockets, connect, recipients, drops } = await openLobby(THREE)
    sockets.get('bob')?.stall()
    connect('bob')

    expect(await recipients('ann')).toEqual(['ann', 'cy'])
    expect(await drops()).toEqual({ slow_socket: 1 })
  })

  it("[CHAT-3420] includes what does not fit in a socket's window", async () => {
    const { sockets, send, received, drops, advance } = await openLobby()
    sockets.get('bob')?.drop()
    for (let count = 0; count < 20; count++) await send('ann', '😀'.repeat(500))
    await advance(0)

    expect(await drops()).toEqual({ slow_socket: 20 - received('bob').length })
  })

  it('[CHAT-3420] includes a recipient who only polls their ticket', async () => {
    const { sockets, get, recipients, drops } = await openLobby()
    sockets.get('bob')?.close()
    await get('bob')

    expect(await recipients('ann')).toEqual(['ann'])
    expect(await drops()).toEqual({ not_connected: 1 })
  })

  it('[CHAT-3420] includes a recipient who has changed servers since the end', async () => {
    const { sockets, connectToMain, recipients, drops, advance } = await finishMatch(THREE)
    sockets.get('bob')?.close()
    sockets.set('bob', connectToMain('bob'))
    await advance(CONNECT_MS)

    expect(await recipients('ann')).toEqual(['ann', 'cy'])
    expect(await drops()).toEqual({ not_connected: 1 })
  })
})

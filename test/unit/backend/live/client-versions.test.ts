import { describe, expect, it } from '@jest/globals'
import { ClientLabels } from '#src/backend/live/client-labels.ts'
import { get, post, upgrade } from '#support/backend/api-fixture.ts'
import { newMain } from '#support/backend/composed-main.ts'
import { Client, createFeeds, USER } from '#support/backend/feeds-fixture.ts'

const PLAYER = { kind: 'player', userId: USER, expiresAtMs: Infinity } as const

describe('the labels of a client', () => {
  it.each([
    ['0.3.1', 'csharp', '0.1.7', 'csharp 0.1'],
    ['0.3.1', 'javascript', '0.4.0-rc.1', 'javascript 0.4'],
    ['0.3.1', 'godot', '1.0.0', 'godot 1.0'],
    ['2.0.0', 'custom', '1.12', 'custom 1.12'],
    ['0.3.1', 'csharp', '0.5.0', 'csharp other'],
    ['0.3.1', 'csharp', '0.01.0', 'csharp other'],
    ['0.3.1', 'csharp', undefined, 'csharp other'],
    ['0.3.1', 'constructor', '0.3.1', 'other other'],
    ['0.3.1', undefined, undefined, 'other other'],
  ])('[UPG-143] on a %s server, %s %s is "%s"', (serverVersion, name, reported, expected) => {
    const { client, version } = new ClientLabels(serverVersion).find(name, reported)

    expect(`${client} ${version}`).toBe(expected)
  })

  it('[UPG-143] stay few and correct, whatever other clients report', () => {
    const labels = new ClientLabels('0.1.0')
    const found = new Set<unknown>()

    for (let index = 0; index < 1_000; index++)
      found.add(labels.find('csharp', `${index % 10}.${index}`)).add(labels.find(`name-${index}`, '0.1.0'))

    expect(found.size).toBeLessThanOrEqual(6)
    expect(labels.find('csharp', '0.1.0')).toEqual({ client: 'csharp', version: '0.1' })
  })
})

describe('a handshake', () => {
  async function connect(query: string) {
    const server = newMain()
    const { body } = await post(server.app, '/game/start', { user_id: 'ann' }).expect(201)
    const { status, accept } = await upgrade(server.app, `/game/sessions/${body.session_id}/live?${query}`)
    const client = new Client()
    client.listener = accept?.(client)
    await server.advance(0)

    const readSamples = async () =>
      (await get(server.app, '/metrics')).text.match(/^gamemesh_client_sockets.*/gm)
    return { status, client, readSamples }
  }

  it('[UPG-143] counts in gamemesh_client_sockets until its socket closes', async () => {
    const { client, readSamples } = await connect('client=csharp&client_version=0.1.2')

    expect(await readSamples()).toEqual([
      'gamemesh_client_sockets{client="csharp",version="0.1",server_region="main"} 1',
    ])
    client.close(1000, '')
    expect(await readSamples()).toBeNull()
  })

  it.each([
    'compression=on',
    'client=&client_version=',
    'client=csharp&client=godot&client_version=0.1&client_version=0.2',
    'client=%22%0a%d1%8f&client_version[a]=1',
  ])('[UPG-144] succeeds with the query %s', async (query) => {
    const { status, client } = await connect(query)

    expect(status).toBe(101)
    expect(client.take('session')).toHaveLength(1)
  })
})

describe('a message from a newer client', () => {
  it.each([
    [
      { type: 'dance', write: 1 },
      {
        code: 'unsupported_message',
        detail: 'This server does not support "dance" messages.',
        message_type: 'dance',
      },
    ],
    [
      { type: 'score', score: 1, write: 0, league: 'gold' },
      {
        code: 'unsupported_message',
        detail: 'This server does not support the field "league" in a "score" message.',
        message_type: 'score',
        field: 'league',
        write: 0,
      },
    ],
    [
      { type: 'watch', players: 'friends' },
      {
        code: 'invalid_message',
        detail: 'players must be "top", "all" or an array of user IDs',
        message_type: 'watch',
        field: 'players',
      },
    ],
  ])('[UPG-145] gets an error, and the socket keeps working: %j', async (message, error) => {
    const client = await (await createFeeds()).connect()

    client.say(message)
    expect(client.take('error')).toEqual([{ type: 'error', ...error }])
    client.say({ type: 'ping' })
    expect(client.take('pong')).toHaveLength(1)
    expect(client.closed).toBeUndefined()
  })

  it('[UPG-145] does not replace the error for a score in the backlog of a slow client', async () => {
    const { connect, advance } = await createFeeds()
    const client = await connect()
    client.unsentBytes = 1_000_000

    client.say({ type: 'score', score: 1, write: 5, league: 'gold' })
    client.say({ type: 'dance' })
    client.unsentBytes = 0
    await advance(1_000)

    expect(client.take('error')).toMatchObject([{ write: 5 }, { message_type: 'dance' }])
  })

  it('[UPG-144] authenticates with a token message that has an unknown field', async () => {
    const identify = async () => PLAYER
    const { connect, advance } = await createFeeds({ identify })
    const client = await connect()

    client.say({ type: 'token', token: 'valid', device: 'phone' })
    await advance(0)

    expect(client.messages.map(({ type }) => type)).toEqual(['session'])
    expect(client.closed).toBeUndefined()
  })

  it('[UPG-146] gets a short response, however long its names are', async () => {
    const client = await (await createFeeds()).connect()
    const name = '"'.repeat(3_000)

    client.say({ type: name })
    client.say({ type: 'ping', [name]: 1, [`${name}2`]: 1 })

    const lengths = client.take('error').map((error) => JSON.stringify(error).length)
    expect(lengths).toHaveLength(2)
    expect(Math.max(...lengths)).toBeLessThan(512)
  })

  it('[UPG-146] costs as much of the rate limit as 21 pings', async () => {
    async function countResponses(type: string): Promise<number> {
      const client = await (await createFeeds()).connect({ caller: PLAYER })
      client.messages.length = 0
      for (let sent = 0; sent < 200; sent++) client.say({ type })
      expect(client.closed).toMatchObject({ code: 4429 })
      return client.messages.length
    }

    expect([await countResponses('ping'), await countResponses('dance')]).toEqual([100, 4])
  })
})

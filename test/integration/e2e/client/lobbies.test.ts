// A lobby with the real client, against three real servers.
import { randomUUID } from 'node:crypto'
import { afterAll, afterEach, beforeAll, expect, it } from '@jest/globals'
import { connect, type GameSession, type Match, type MatchEvents } from '#src/client/index.ts'
import { InProcessCluster, type InProcessServer } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'

const shared = { teams: 4, team_size: 1, min_players: 2, latency_ms: [5_000, 5_000] }
const sessions: GameSession[] = []
const cluster = new InProcessCluster({ MATCH_QUEUES: { shared } })
let main: InProcessServer

beforeAll(async () => {
  main = (await cluster.addLocalServers()).main
})

afterEach(() => {
  for (const session of sessions.splice(0)) session.disconnect()
})

afterAll(() => cluster.close())

async function start(userId: string = randomUUID()): Promise<GameSession> {
  const session = await (await connect(main.url)).start(userId)
  sessions.push(session)
  return session
}

function next<K extends keyof MatchEvents, State>(
  match: Match<{ state: State }>,
  kind: K,
  isAwaited = (_event: MatchEvents<{ state: State }>[K]) => true,
) {
  return new Promise<MatchEvents<{ state: State }>[K]>((resolve) =>
    match.on(kind, (event) => isAwaited(event) && resolve(event)),
  )
}

it('[LOBBY-2] twelve friends race for three seats through three servers', async () => {
  const lobby = await (await start()).createLobby('shared')
  const { port } = main
  const friends = Array.from({ length: 12 }, () => randomUUID())
  const results = await Promise.all(
    friends.map((userId, index) =>
      eventually(`${userId} has an outcome`, async () => {
        const response = await fetch(`http://127.0.0.1:${port + (index % 3)}/game/players/${userId}/ticket`, {
          method: 'PUT',
          headers: { 'content-type': 'application/json' },
          body: JSON.stringify({ lobby: lobby.code, number: 1 }),
        })
        const { code, status } = await response.json()
        return response.status === 503 ? undefined : String(code ?? status)
      }),
    ),
  )
  const seated = friends.filter((_id, index) => results[index] === 'matched')
  expect(results.toSorted()).toEqual([...Array(9).fill('lobby_full'), ...Array(3).fill('matched')])
  const { teams, host } = await next(lobby, 'roster', (roster) => roster.teams.flat().length === 4)
  expect(new Set(teams.flat())).toEqual(new Set([host, ...seated]))
})

it('[LOBBY-864] a new client finds the ended match, and accepts its rematch', async () => {
  const [host, friend] = [await start(), await start()]
  expect(await host.matches()).toEqual([])
  const lobby = await host.createLobby('shared')
  const friendsMatch = await friend.joinLobby(lobby.code ?? '')
  await lobby.start()
  await lobby.end('draw')

  const returned = await start(host.userId)
  expect(await returned.matches()).toMatchObject([{ id: lobby.id, isOpen: false, result: 'draw' }])
  const ended = await returned.open(lobby.id)
  expect(await next(ended, 'ended')).toEqual({ reason: 'finished', result: 'draw' })

  const rematch = await friendsMatch.rematch()
  await next(ended, 'rematch', ({ userIds }) => userIds.includes(friend.userId))
  expect(await ended.rematch()).toMatchObject({ id: rematch.id, status: 'running' })
})

it('[LOBBY-1805] a malformed code and an unknown code get the same message for the player', async () => {
  const session = await start()
  for (const code of ['0000-0000', 'K7Q2', '', 'rematch', 'ÜÜÜÜ-ÜÜÜÜ', 'a pasted invitation '.repeat(10)])
    await expect(session.joinLobby(code)).rejects.toMatchObject({
      code: 'lobby_not_found',
      message: 'No lobby has this code. Check it and try again.',
    })
})

// Lobbies and rules with the real client, against three real servers.
import { randomUUID } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, expect, it } from '@jest/globals'
import { connect, type GameSession, type Match, type MatchEvents } from '../../../src/client/index.ts'
import { SECRET_RULES, writeQueueFile } from '../../support/match-cluster.ts'
import type { View } from '../../support/secret-rules.ts'
import { type LocalCluster, startCluster } from '../backend/live-server.ts'
import { eventually } from '../gamemesh-process.ts'

const folder = mkdtempSync(join(tmpdir(), 'gamemesh-client-lobbies-'))
const sessions: GameSession[] = []
let cluster: LocalCluster

beforeAll(async () => {
  const shared = { teams: 4, team_size: 1, min_players: 2, latency_ms: [5_000, 5_000] }
  cluster = await startCluster({
    MATCH_QUEUES: writeQueueFile(folder, { shared, secrets: { ...shared, rules: SECRET_RULES } }),
  })
})

afterEach(() => {
  for (const session of sessions.splice(0)) session.disconnect()
})

afterAll(async () => {
  await cluster.close()
  rmSync(folder, { recursive: true })
})

async function start(userId: string = randomUUID()): Promise<GameSession> {
  const session = await (await connect(cluster.url)).start(userId)
  sessions.push(session)
  return session
}

function reload(session: GameSession): Promise<GameSession> {
  session.disconnect()
  return start(session.userId)
}

function next<K extends keyof MatchEvents, State>(
  match: Match<State>,
  kind: K,
  isAwaited = (_event: MatchEvents<State>[K]) => true,
) {
  return new Promise<MatchEvents<State>[K]>((resolve) =>
    match.on(kind, (event) => isAwaited(event) && resolve(event)),
  )
}

it('[LOBBY-2] twelve friends race for three seats through three servers', async () => {
  const lobby = await (await start()).createLobby('shared')
  const port = Number(new URL(cluster.url).port)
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

it('[LOBBY-10, RULES-10] two friends play a game with rules, and both reload at every step', async () => {
  let [ann, bob] = await Promise.all([start(), start()])
  const { code = '', id } = await ann.createLobby('secrets')
  await expect(bob.joinLobby('0000-0000')).rejects.toMatchObject({ code: 'lobby_not_found' })
  await bob.joinLobby(code)
  const reloadBoth = async () => {
    ;[ann, bob] = await Promise.all([reload(ann), reload(bob)])
    const matches = await Promise.all([
      ann.createLobby<View>('secrets'),
      bob.joinLobby<View>(code.toLowerCase()),
    ])
    expect(matches.map((match) => match.id)).toEqual([id, id])
    return matches
  }

  let [host, guest] = await reloadBoth()
  expect([host.status, guest.host, guest.state]).toEqual(['lobby', ann.userId, null])
  await expect(guest.start()).rejects.toMatchObject({ code: 'forbidden' })
  await expect(bob.createLobby('shared')).rejects.toMatchObject({ code: 'ticket_open' })
  await host.start()
  await next(guest, 'started')
  ;[host, guest] = await reloadBoth()
  await expect(guest.move('illegal')).rejects.toMatchObject({
    code: 'illegal_move',
    message: 'That move is illegal.',
  })
  await expect(guest.move('throw')).rejects.toMatchObject({ code: 'rules_failed' })
  await guest.move({ outcome: { timerAtMs: Date.now() } })
  expect(guest.state?.events).toContain(`move ${bob.userId}`)
  await next(host, 'change', ({ state }) => state?.events.at(-1) === 'timer')
  ;[host, guest] = await reloadBoth()
  expect(host.state?.secret).not.toBe(guest.state?.secret)
  await host.move({ outcome: { result: 'ann wins' } })
  expect(await next(guest, 'ended')).toEqual({ reason: 'finished', result: 'ann wins' })
})

it('[LOBBY-10] a player who left can rejoin, a removed player cannot, and backfill brings a replacement', async () => {
  const [ann, bob, cat, dan] = await Promise.all([start(), start(), start(), start()])
  const pool = randomUUID()
  const host = await ann.createLobby('shared', { pool })
  const code = host.code ?? ''
  const visit = await bob.joinLobby(code)
  await visit.leave()
  expect(await next(visit, 'ended')).toMatchObject({ reason: 'left' })
  const rejoined = await bob.joinLobby(code, { team: 2 })
  expect([rejoined === visit, bob.match === rejoined, rejoined.teams[2]]).toEqual([false, true, [bob.userId]])

  const unwanted = await cat.joinLobby(code)
  await host.remove(cat.userId)
  expect(await next(unwanted, 'ended')).toMatchObject({ reason: 'removed' })
  await expect(cat.joinLobby(code)).rejects.toMatchObject({ code: 'lobby_closed' })

  await host.start()
  await host.update(() => 'first move')
  await host.backfill()
  const replacement = await dan.play('shared', { pool })
  expect([replacement.id, replacement.state]).toEqual([host.id, 'first move'])
  await next(rejoined, 'roster', ({ teams }) => teams.flat().includes(dan.userId))
})

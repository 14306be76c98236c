import { randomUUID } from 'node:crypto'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { connect, type GameSession, type Match } from '#src/client/index.ts'
import { eventually } from '#support/eventually.ts'
import { DUEL_QUEUES, SECRET_RULES, writeQueueFile } from '#support/queues.ts'
import type { View } from '#support/secret-rules.ts'
import { type Site, SITES } from '#support/sites/addresses.ts'
import { createApi } from '#support/sites/api.ts'
import { outcome, startSessions, withRetries } from '#support/sites/scenarios/outage.ts'
import { rig } from '#support/sites/scenarios/shared-rig.ts'

const QUEUES = { duel: { ...DUEL_QUEUES.duel, rules: SECRET_RULES } }
const ROUNDS = 3

const api = (site: Site) => createApi(rig.url(site))
const seenMoves = (match: Match) => (match.state as View).events.filter((event) => event.startsWith('move'))

export function oneReplicaTests(): void {
  const sessions: GameSession[] = []

  beforeAll(() =>
    rig.startServers({ CASSANDRA_CONSISTENCY: 'QUORUM', MATCH_QUEUES: writeQueueFile(rig.folder, QUEUES) }),
  )
  afterAll(async () => {
    for (const session of sessions) session.disconnect()
    await rig.stopServers()
    await rig.heal()
  })

  /** Retries, because on a busy machine the SDK can mistake the region for an unresponsive one. */
  const startIn = (region: Site) =>
    eventually(`a session starts in ${region}`, async () => {
      const client = await connect(SITES.map((site) => rig.url(site)))
      const session = await client.start(randomUUID(), { region })
      sessions.push(session)
      return session.region === region && session
    })

  it("[LOSS-7] keeps every acknowledged session and move when a site's node fails, and then the whole site", async () => {
    const [inUs, inEu] = await Promise.all([startIn('us'), startIn('eu')])
    const players = await Promise.all(
      [inUs, inEu].map(async (session) => ({ userId: session.userId, match: await session.play('duel') })),
    )
    const moves: string[] = []
    const sessionIds: string[] = []
    async function playAndStartSessions(sites: readonly Site[]): Promise<void> {
      for (let round = 0; round < ROUNDS; round++)
        for (const { userId, match } of players) {
          await match.move(round)
          moves.push(`move ${userId}`)
          await eventually('both players see the move', () =>
            players.every((player) => seenMoves(player.match).length >= moves.length),
          )
        }
      for (const site of sites) sessionIds.push(...(await startSessions(api(site))))
    }

    await playAndStartSessions(SITES)

    await Promise.all([playAndStartSessions(SITES), rig.node('us').kill()])
    // The server in us now uses the nodes of the other sites.
    await startIn('us')

    await Promise.all([playAndStartSessions(['eu', 'asia']), rig.kill('us')])
    await eventually('the player has left us', () => inUs.region !== 'us')

    for (const { match } of players) expect(seenMoves(match)).toEqual(moves)
    const lookups = await Promise.all(sessionIds.map((id) => withRetries(() => api('asia').lookup(id))))
    expect(lookups.map(outcome)).toEqual(sessionIds.map(() => 'active'))
  })
}

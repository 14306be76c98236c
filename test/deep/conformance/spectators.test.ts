// A client without a session that watches a match.
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect } from '@jest/globals'
import { SECRET_RULES } from '#support/queues.ts'
import { Cluster, DUEL, SERVERS } from '#support/conformance/cluster.ts'
import { scenario } from './scenario.ts'

const MAX_POLL_INTERVAL_MS = 1_200

scenario(
  '[MATCH-782, MATCH-785] Spectator: follows a lobby to its end, despite a bug and a killed region',
  async ({ together, cleanup, launch }) => {
    const cluster = await together(async () =>
      cleanup.use(await Cluster.start({ solo: { ...DUEL, teams: 1, rules: SECRET_RULES } })),
    )
    const host = await cluster.startOpponent(cleanup)
    const match = await host.createLobby('solo', { profile: 'Zoë' })
    await match.updateLobby({ settings: 'blitz' })
    const setEvents = (events: unknown, result?: string) =>
      match.move({ outcome: { state: { events, secrets: {} }, result } })

    const network = await cluster.openNetwork(cleanup)
    // The spectator then polls eu, which will be killed.
    network.delay(500, SERVERS.us)
    const polls = () => network.requests().filter(({ path }) => path.endsWith('/public'))
    const spectator = launch()
    await spectator.call('connect', { urls: [network.url] })
    await expect(spectator.call('spectate', { match_id: '../regions' })).rejects.toMatchObject({
      code: 'invalid_argument',
    })
    await expect(spectator.call('spectate', { match_id: randomUUID() })).rejects.toMatchObject({
      code: 'match_not_found',
    })
    expect(await spectator.call('spectate', { match_id: match.id })).toEqual({
      profiles: ['Zoë'],
      settings: 'blitz',
    })

    await match.start()
    expect(await spectator.event('change', ({ state }) => state === 'start')).toMatchObject({
      now_ms: expect.any(Number),
    })

    await setEvents(null)
    await spectator.event('spectate_failed', ({ code }) => code === 'rules_failed')

    await together(() => cluster.kill('eu'))
    await setEvents(['check'])
    await spectator.event('change', ({ state }) => state === 'check')

    // Unlike a missing view, a null one replaces the previous view.
    await setEvents([null], 'won')
    expect(await spectator.event('match_ended')).toEqual({ reason: 'finished', result: 'won' })
    expect(spectator.events('change').at(-1)).not.toHaveProperty('state')

    const count = polls().length
    await sleep(MAX_POLL_INTERVAL_MS)
    expect(polls()).toHaveLength(count)
  },
)

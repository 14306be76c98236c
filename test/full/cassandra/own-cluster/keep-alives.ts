import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { createApi } from '#support/sites/api.ts'
import { Players } from '#support/sites/players.ts'
import { mapConcurrently } from '#support/sites/scenarios/play.ts'
import { rig, SETTINGS, setSessionTtl } from '#support/sites/scenarios/shared-rig.ts'

const PLAYERS = 400
const TTL_MS = 12_000

export function keepAliveTests(): void {
  beforeAll(async () => {
    await setSessionTtl(TTL_MS)
    await rig.startServers({ SESSION_TTL_SECONDS: String(TTL_MS / 1_000) })
  })

  afterAll(async () => {
    await rig.stopServers()
    await setSessionTtl(SETTINGS.ttlMs)
  })

  it('[LOSS-6] keep-alives from the farthest site keep all 400 connected players from expiring', async () => {
    await using players = await Players.start(rig, 'asia')
    await players.call('join', PLAYERS, 'asia')
    // Even the last player's session now depends on a renewal that was made under the full load.
    await sleep(1.5 * TTL_MS)

    const residents = await players.call('residents')
    const api = createApi(rig.url('asia'))
    const lookups = await mapConcurrently(residents, ({ sessionId }) => api.lookup(sessionId))
    const active = lookups.filter(({ body }) => body.status === 'active').length
    const ended = residents.filter((resident) => resident.ended).length
    const inAsia = residents.filter(({ region }) => region === 'asia').length
    console.log(
      `With a TTL of ${TTL_MS / 1_000} s, ${active} of ${PLAYERS} players are still active; ${inAsia} play in asia.`,
    )
    expect({ active, ended }).toEqual({ active: PLAYERS, ended: 0 })
    expect(inAsia).toBeGreaterThan(PLAYERS / 2)
  })
}

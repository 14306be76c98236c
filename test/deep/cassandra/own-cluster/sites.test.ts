// These tests share one file because they share one rig. The file of the same name in test/full adds players and more
// faults, and `bench sites` counts the round trips.
import { beforeAll, describe, expect, it } from '@jest/globals'
import type { Site } from '#support/sites/addresses.ts'
import { createApi } from '#support/sites/api.ts'
import {
  exitSessions,
  newUserIds,
  outcome,
  startSessions,
  withRetries,
} from '#support/sites/scenarios/outage.ts'
import { rig, useRealisticDelays, useRig } from '#support/sites/scenarios/shared-rig.ts'
import { dataCenterTests } from './data-centers.ts'

useRig({ neverKilled: true })

const api = (site: Site) => createApi(rig.url(site))

/** Returns the distinct statuses of the sessions. */
async function lookUp(site: Site, sessionIds: readonly string[]): Promise<string[]> {
  const responses = await Promise.all(sessionIds.map((id) => withRetries(() => api(site).lookup(id))))
  return [...new Set(responses.map(outcome))]
}

describe('a store in three data centers', dataCenterTests)

describe('three distant sites', () => {
  beforeAll(() => rig.startServers())
  useRealisticDelays()

  it("[LOSS-1, LOSS-2, LOSS-4] keep every acknowledged start and exit, and one session per user, when main's site is cut off", async () => {
    const [exited, exitedElsewhere] = await Promise.all([startSessions(api('eu')), startSessions(api('eu'))])

    // The site is lost right after these acknowledgments, while its commits are still on their way to the other sites.
    const [started] = await Promise.all([startSessions(api('eu')), exitSessions(api('eu'), exited)])
    rig.cutOff('eu')
    const racers = newUserIds()
    const raceAt = (site: Site) =>
      Promise.all(
        racers.map(async (userId) => (await withRetries(() => api(site).start(userId))).body.session_id),
      )

    for (const site of ['us', 'asia'] as const) {
      expect(await lookUp(site, started)).toEqual(['active'])
      expect(await lookUp(site, exited)).toEqual(['exited'])
    }

    // A server can start during the outage, and the lost site does not report what it can no longer know.
    await rig.startServer('us')
    await exitSessions(api('us'), exitedElsewhere)
    const raceAtLostSite = raceAt('eu')
    const [atUs, atAsia] = await Promise.all([raceAt('us'), raceAt('asia')])
    const stale = await Promise.all(exitedElsewhere.map((id) => api('eu').lookup(id)))
    expect(stale.filter(({ status }) => status < 500)).toEqual([])

    // These lookups are retried throughout the recovery, so they get the site's very first responses.
    rig.network.heal()
    expect(await lookUp('eu', exitedElsewhere)).toEqual(['exited'])
    expect(atUs).not.toContain(undefined)
    expect([atAsia, await raceAtLostSite]).toEqual([atUs, atUs])
  })
})

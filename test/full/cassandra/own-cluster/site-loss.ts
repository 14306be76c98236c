import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { writeQueueFile } from '#support/queues.ts'
import { WEBHOOK_ENV } from '#support/studio-server.ts'
import { type Outage, recoveryMs, runOutage, type Scenario } from '#support/sites/scenarios/outage.ts'
import { rig } from '#support/sites/scenarios/shared-rig.ts'
import { type ResultReceiver, startResultReceiver } from '#support/sites/scenarios/undelivered-results.ts'

/** `bench load --scenario site-loss` checks how soon the players recover. */
export function siteLossTests(scenariosByTitle: Readonly<Record<string, Scenario>>): void {
  let receiver: ResultReceiver
  beforeAll(async () => {
    receiver = await startResultReceiver()
    await rig.startServers({ MATCH_QUEUES: writeQueueFile(rig.folder, receiver.queues), ...WEBHOOK_ENV })
  })
  afterAll(async () => {
    receiver[Symbol.dispose]()
    await rig.stopServers()
  })

  describe.each(Object.entries(scenariosByTitle))('when %s', (_title, scenario) => {
    const { lost, nearest } = scenario
    // The outbox takes half a minute to retry, so only one scenario waits for it.
    const hasResults = scenario.fault === 'kill'
    let outage: Outage

    beforeAll(async () => {
      outage = await runOutage(rig, scenario, hasResults ? receiver : undefined)
    })
    afterAll(() => rig.heal())

    it('[LOSS-1] both remaining sites return the result of every acknowledged start and exit request', () => {
      expect(wrongLookups(outage)).toEqual([])
    })

    it('[LOSS-2] new players can connect from every location', () => {
      expect(outage.visits.filter(({ error }) => error)).toEqual([])
      expect(newVisits(outage).length).toBeGreaterThan(0)
    })

    it(`[LOSS-3] the failed site's players continue in ${nearest}, and other players do not relocate`, () => {
      const { residents, lostAtMs } = outage
      expect(
        residents.map(({ site, region, ended, scores }) => ({
          site,
          region,
          ended,
          isPlaying: recoveryMs(scores, lostAtMs) < Infinity,
        })),
      ).toEqual(
        residents.map(({ site }) => ({ site, region: site === lost ? nearest : site, isPlaying: true })),
      )
    })

    it('[LOSS-1] the failed site never reports a session as active after it has ended at another site', () => {
      const { during, after } = outage.exitedElsewhere
      expect(during.filter((found) => !found.startsWith('5'))).toEqual([])
      expect(new Set(after)).toEqual(new Set(['exited']))
    })

    it('[LOSS-4] a user who sends start requests to all three sites gets one session', () => {
      expect(outage.races.filter((ids) => new Set(ids).size !== 1 || ids.includes('none'))).toEqual([])
    })

    it('[MATCH-38] every waiting ticket is matched exactly once, before the site returns', () => {
      expect(outage.tickets.errors).toEqual([])
      expect(outage.tickets.matchedAfterMs).not.toContain(Infinity)
    })

    if (hasResults)
      it('[MATCH-95] the results that the site could not deliver arrive before it returns', () => {
        expect(outage.undelivered).toEqual([])
      })

    it('[LOSS-2] a server that starts during the outage serves requests', () => {
      expect(outage.startAtNewServer).toMatchObject({ status: 201 })
    })
  })
}

function wrongLookups({ lookups }: Outage): Outage['lookups'] {
  return lookups.filter(({ status, found }) => !(status ? [status] : ['active', 'exited']).includes(found))
}

function newVisits({ visits, lostAtMs }: Outage): Outage['visits'] {
  return visits.filter(({ beganAtMs }) => beganAtMs > lostAtMs)
}

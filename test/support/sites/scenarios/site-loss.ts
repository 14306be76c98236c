import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { median } from '../../load/statistics.ts'
import { writeQueueFile } from '../../queues.ts'
import type { Site } from '../addresses.ts'
import { WEBHOOK_ENV } from '../../studio-server.ts'
import { type Outage, recoveryMs, runOutage, type Scenario } from './outage.ts'
import { rig } from './shared-rig.ts'
import { type ResultReceiver, startResultReceiver } from './undelivered-results.ts'

/** The median player must meet the target. The slowest one gets more time, to allow for a busy machine. */
const TARGET_RECOVERY_MS = 6_000
const MAX_RECOVERY_MS = 9_500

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

  describe.each(Object.entries(scenariosByTitle))('when %s', (title, scenario) => {
    const { lost, nearest } = scenario
    // The outbox takes half a minute to retry, so only one scenario waits for it.
    const hasResults = scenario.fault === 'kill'
    let outage: Outage

    beforeAll(async () => {
      outage = await runOutage(rig, scenario, hasResults ? receiver : undefined)
      console.log(summarize(title, lost, outage))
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
      expect(median(recoveryTimes(outage, lost))).toBeLessThan(TARGET_RECOVERY_MS)
      expect(Math.max(...recoveryTimes(outage, lost))).toBeLessThan(MAX_RECOVERY_MS)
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

function recoveryTimes({ residents, lostAtMs }: Outage, lost: Site): number[] {
  return residents.filter(({ site }) => site === lost).map(({ scores }) => recoveryMs(scores, lostAtMs))
}

function summarize(title: string, lost: Site, outage: Outage): string {
  const { lookups, residents, lostAtMs, races, exitedElsewhere } = outage
  const range = (values: number[]) =>
    `${(Math.min(...values) / 1_000).toFixed(1)} to ${(Math.max(...values) / 1_000).toFixed(1)} s`
  const count = <T>(items: readonly T[], predicate: (item: T) => unknown) =>
    `${items.filter(predicate).length} of ${items.length}`
  const wrongIds = new Set(wrongLookups(outage).map(({ sessionId }) => sessionId))
  const sessionIds = [...new Set(lookups.map(({ sessionId }) => sessionId))]
  const visits = newVisits(outage)
  const displaced = residents.filter(({ site }) => site === lost)
  const otherScores = residents.flatMap(({ site, scores }) => (site === lost ? [] : scores))
  return [
    `When ${title}:`,
    `${count(sessionIds, (id) => !wrongIds.has(id))} acknowledged sessions were correct at both remaining sites`,
    `${count(visits, ({ error }) => !error)} new players connected, in ${range(visits.map(({ beganAtMs, liveAtMs = Infinity }) => liveAtMs - beganAtMs))}`,
    `its players saved scores again after ${range(recoveryTimes(outage, lost))} (target: 6 s)`,
    `their sessions relocated to ${[...new Set(displaced.map(({ region }) => region))].join(' and ')} after ${range(displaced.map(({ relocatedAtMs = Infinity }) => relocatedAtMs - lostAtMs))}`,
    `the other players' scores were saved in ${range(otherScores.map(({ sentAtMs, savedAtMs }) => savedAtMs - sentAtMs))}`,
    `waiting tickets were matched after ${range([...outage.tickets.matchedAfterMs])}`,
    `${count(races, (ids) => new Set(ids).size > 1)} racing users got two sessions`,
    `${count([...exitedElsewhere.during, ...exitedElsewhere.after], (found) => found === 'active')} lookups at the lost site reported an exited session as active`,
  ].join('\n  ')
}

// These tests share one file because they share one rig. The file of the same name in test/full has more faults.
import { describe } from '@jest/globals'
import { dataCenterTests } from './data-centers.ts'
import { roundTripTests } from './round-trips.ts'
import { useRealisticDelays, useRig } from '../../../support/sites/scenarios/shared-rig.ts'
import { siteLossTests } from '../../../support/sites/scenarios/site-loss.ts'

useRig()

describe('a store in three data centers', dataCenterTests)
describe('three equally distant sites', roundTripTests)

describe('three distant sites under load', () => {
  useRealisticDelays()
  siteLossTests({ "main's site is cut off": { fault: 'cutOff', lost: 'eu', nearest: 'us' } })
})

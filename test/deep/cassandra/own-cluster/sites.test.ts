// These tests share one file because they share one rig. Each group leaves it healed, without delays and without servers.
import { afterAll, beforeAll, describe } from '@jest/globals'
import { REALISTIC_ROUND_TRIPS, uniformRoundTrips } from '../../../support/sites/network.ts'
import { commitLevelTests } from './commit-level.ts'
import { dataCenterTests } from './data-centers.ts'
import { erasureTests } from './erasure.ts'
import { evacuationTests } from './evacuation.ts'
import { keepAliveTests } from './keep-alives.ts'
import { migrationTests } from './migration.ts'
import { roundTripTests } from './round-trips.ts'
import { rig } from './shared-rig.ts'
import { siteLossTests } from './site-loss.ts'

describe('three distant sites', () => {
  beforeAll(() => {
    rig.network.roundTrips = REALISTIC_ROUND_TRIPS
  })
  afterAll(() => {
    rig.network.roundTrips = uniformRoundTrips(0)
  })
  describe('an erasure', erasureTests)
  describe('with a short session TTL', keepAliveTests)
  describe('under load', siteLossTests)
})

describe('three equally distant sites', roundTripTests)
describe('a store in three data centers', dataCenterTests)
describe('the commit level of conditional writes', commitLevelTests)
describe('a schema migration', migrationTests)
describe('draining a region', evacuationTests)

// These tests share one file because they share one rig.
import { describe } from '@jest/globals'
import { useRealisticDelays, useRig } from '#support/sites/scenarios/shared-rig.ts'
import { siteLossTests } from './site-loss.ts'
import { commitLevelTests } from './commit-level.ts'
import { erasureTests } from './erasure.ts'
import { evacuationTests } from './evacuation.ts'
import { keepAliveTests } from './keep-alives.ts'
import { migrationTests } from './migration.ts'
import { oneReplicaTests } from './one-replica.ts'

useRig()

describe('three distant sites', () => {
  useRealisticDelays()
  describe('an erasure', erasureTests)
  describe('with a short session TTL', keepAliveTests)
  describe('one replica per site at QUORUM', oneReplicaTests)
  describe('under load', () => {
    siteLossTests({
      'us is frozen': { fault: 'freeze', lost: 'us', nearest: 'eu' },
      'asia is cut off': { fault: 'cutOff', lost: 'asia', nearest: 'us' },
      "main's site is killed": { fault: 'kill', lost: 'eu', nearest: 'us' },
    })
  })
})

describe('the commit level of conditional writes', commitLevelTests)
describe('a schema migration', migrationTests)
describe('draining a region', evacuationTests)

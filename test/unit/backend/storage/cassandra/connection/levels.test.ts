import { describe, expect, it } from '@jest/globals'
import cassandra from 'cassandra-driver'
import { DEFAULT_SESSION_SETTINGS } from '#src/backend/sessions/session.ts'
import {
  checkSerialLevel,
  replicaDataCenters,
  consistencyLevels,
} from '#src/backend/storage/cassandra/connection/levels.ts'
import { type CassandraOptions, CONSISTENCIES } from '#src/backend/storage/cassandra/options.ts'

const { consistencies } = cassandra.types

const options: CassandraOptions = {
  contactPoints: ['a:9042'],
  keyspace: 'game_backend',
  consistency: 'QUORUM',
  serialConsistency: 'LOCAL_SERIAL',
  sessionSettings: DEFAULT_SESSION_SETTINGS,
}

describe('consistency levels', () => {
  it('[SITE-2] rows that other data centers read at QUORUM are never written at a lower level', () => {
    for (const consistency of CONSISTENCIES) {
      const of = consistencyLevels({ ...options, consistency })
      expect([consistencies.quorum, consistencies.eachQuorum, consistencies.all]).toContain(of.global)
      expect(of.read('quorum')).toBe(consistencies.quorum)
    }
  })

  it('a nearest read needs no other site', () => {
    for (const consistency of CONSISTENCIES) {
      const level = consistencyLevels({ ...options, consistency }).read('nearest')
      expect([consistencies.one, consistencies.localQuorum]).toContain(level)
    }
  })
})

describe('[SITE-20] the commit level of conditional writes', () => {
  it.each([
    ['LOCAL_QUORUM', 'SERIAL', 'localQuorum', 'quorum'],
    ['ONE', 'SERIAL', 'localQuorum', 'quorum'],
    ['QUORUM', 'SERIAL', 'quorum', 'quorum'],
    ['LOCAL_QUORUM', 'LOCAL_SERIAL', 'localQuorum', 'localQuorum'],
  ] as const)(
    'with %s and %s is %s if a local commit is safe, else %s',
    (consistency, serial, safe, unsafe) => {
      const configured = { ...options, consistency, serialConsistency: serial }
      expect(consistencyLevels(configured, () => true).commit()).toBe(consistencies[safe])
      expect(consistencyLevels(configured, () => false).commit()).toBe(consistencies[unsafe])
    },
  )
})

describe('LOCAL_SERIAL', () => {
  it('[CAS-9] is rejected in a keyspace with replicas in two data centers', () => {
    const holders = replicaDataCenters(
      { class: 'org.apache.cassandra.locator.NetworkTopologyStrategy', eu: '3', us: '3' },
      [],
    )
    expect(() => checkSerialLevel(options, holders)).toThrow('replicated to eu, us')
    expect(() =>
      checkSerialLevel(options, replicaDataCenters({ class: 'SimpleStrategy' }, ['us', 'eu', 'us'])),
    ).toThrow('replicated to eu, us')
  })

  it('[CAS-9] is rejected for a new keyspace whose default factor applies to two data centers', () => {
    const replication = { class: 'NetworkTopologyStrategy', replication_factor: 3 }
    const holders = replicaDataCenters(replication, ['us', 'eu'])
    expect(() => checkSerialLevel(options, holders)).toThrow('replicated to eu, us')
  })

  it('[CAS-9] is accepted with one data center, or with CASSANDRA_SERIAL_SINGLE_DC', () => {
    const one = replicaDataCenters({ class: 'NetworkTopologyStrategy', eu: '3', us: '0' }, ['eu', 'us'])
    expect(() => checkSerialLevel(options, one)).not.toThrow()
    expect(() => checkSerialLevel({ ...options, serialSingleDc: true }, ['eu', 'us'])).not.toThrow()
    expect(() => checkSerialLevel({ ...options, serialConsistency: 'SERIAL' }, ['eu', 'us'])).not.toThrow()
  })
})

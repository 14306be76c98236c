import { describe, expect, it } from '@jest/globals'
import { loadCassandra, loaded, findProblems } from './support.ts'

describe('an invalid value', () => {
  it.each([
    [
      'HOST',
      [
        'http://localhost',
        'a b',
        '[::1]',
        '-',
        'a/b',
        '999.1.1.1',
        '1.2.3',
        'a..b',
        '-a.b',
        ':::',
        'a'.repeat(64),
      ],
    ],
    ['PORT', ['abc', '-1', '65536', '80.5', '0x50', '8080 8081', '1e3']],
    [
      'ALLOWED_HOSTS',
      ['a.example:80', 'http://a.example', 'a.example,,b.example', '*', 'a.example b.example'],
    ],
    ['REGION', ['EU', 'a_b', 'a'.repeat(33), 'eu west', 'é']],
    ['IS_MAIN', ['1', 'yes', 'truee']],
    ['INSTANCE_ID', ['a b', 'x'.repeat(65), 'ä']],
    ['PLACEMENT_POLICY', ['random']],
    ['MAIN_ACCEPTS_SESSIONS', ['on']],
    [
      'MAIN_SERVER_URL',
      ['localhost:8080', 'ftp://main', 'http://', 'http://u:p@main', 'http://main/?a=1', 'http://main#x'],
    ],
    ['PUBLIC_URL', ['eu.example', 'http://eu.example?']],
    ['REGISTER_INTERVAL_SECONDS', ['0', '0.09', '3601', '-1', '1s', 'Infinity']],
    ['REGION_CAPACITY', ['0', '-5', '1.5', 'many']],
    ['REGION_LOCATION', ['Berlin', '52.5', '91,0', '0,181', '52,5,13,4']],
    ['REQUEST_TIMEOUT_SECONDS', ['0', '301', 'x']],
    ['SHUTDOWN_TIMEOUT_SECONDS', ['0', '301']],
    ['ACTIVE_SESSION_POLICY', ['refuse', 'resume,allow']],
    ['SESSION_TTL_SECONDS', ['-1', '0.5', '2592001', 'never', '1h']],
    ['SESSION_RETENTION_DAYS', ['-1', '3651', '30d', 'forever', 'NaN']],
    ['LOG_LEVEL', ['trace', '1']],
    ['STORAGE', ['memory', 'lmdb']],
    ['CASSANDRA_HOSTS', [',', 'a,,b', 'a:0', 'a:65536', 'a:b', '::1', '[::1', 'http://a', 'a b']],
    ['CASSANDRA_KEYSPACE', ['1a', 'a-b', 'a;drop', 'a b', '"a"', 'a'.repeat(49), '_a']],
    ['CASSANDRA_CONSISTENCY', ['SERIAL', 'LOCAL_SERIAL', 'MOST']],
    ['CASSANDRA_TIMEOUT_SECONDS', ['0', 'five']],
    ['CASSANDRA_SERIAL_CONSISTENCY', ['QUORUM']],
    ['CASSANDRA_SERIAL_SINGLE_DC', ['0']],
    ['CASSANDRA_TLS', ['1']],
  ])('[CFG-3] is reported with its variable name: %s', (variable, values) => {
    for (const value of values) {
      expect([value, Object.keys(findProblems({ [variable]: value }))]).toEqual([
        value,
        expect.arrayContaining([variable]),
      ])
    }
  })

  it('[CFG-3] is truncated to one line in the error if it is long or spans several lines', () => {
    const message = findProblems({ REGION: `a\nb${'x'.repeat(5000)}` })['REGION'] ?? ''
    expect(message.length).toBeLessThan(250)
    expect(message).not.toContain('\n')
  })
})

describe('the configuration accepts', () => {
  it.each(['127.0.0.1', 'localhost', '::', 'fe80::1%eth0', 'a-b.example', 'my_pc', '4you.example.'])(
    '[CFG-1] HOST=%s',
    (host) => {
      expect(loaded({ HOST: host }).config.host).toBe(host)
    },
  )

  it.each(['ANY', 'ONE', 'TWO', 'THREE', 'QUORUM', 'ALL', 'LOCAL_QUORUM', 'EACH_QUORUM', 'LOCAL_ONE'])(
    '[CFG-1] CASSANDRA_CONSISTENCY=%s in uppercase or lowercase',
    (level) => {
      expect(loadCassandra({ CASSANDRA_CONSISTENCY: level }).consistency).toBe(level)
      expect(loadCassandra({ CASSANDRA_CONSISTENCY: level.toLowerCase() }).consistency).toBe(level)
    },
  )

  it('[CFG-1] hosts without a port, which default to 9042, and duplicate hosts', () => {
    expect(loadCassandra({ CASSANDRA_HOSTS: 'a,a:9042, b:1 ,[fe80::1]:7' }).contactPoints).toEqual([
      'a:9042',
      'b:1',
      '[fe80::1]:7',
    ])
  })

  it('[CFG-1] fractional seconds', () => {
    expect(loaded({ REGISTER_INTERVAL_SECONDS: '0.1' }).config.registerIntervalMs).toBe(100)
  })
})

describe('CASSANDRA_REPLICATION', () => {
  it.each([
    ['SimpleStrategy:3', { class: 'SimpleStrategy', replication_factor: 3 }],
    ['NetworkTopologyStrategy:3', { class: 'NetworkTopologyStrategy', replication_factor: 3 }],
    [
      'NetworkTopologyStrategy: eu=3, us-east-1=2',
      { class: 'NetworkTopologyStrategy', eu: 3, 'us-east-1': 2 },
    ],
    [
      "{'class': 'SimpleStrategy', 'replication_factor': 2}",
      { class: 'SimpleStrategy', replication_factor: 2 },
    ],
    ['{"class":"NetworkTopologyStrategy","eu":"3"}', { class: 'NetworkTopologyStrategy', eu: 3 }],
  ])('[CFG-3] accepts %s', (text, replication) => {
    expect(loadCassandra({ CASSANDRA_REPLICATION: text }).replication).toEqual(replication)
  })

  it.each([
    'SimpleStrategy',
    'SimpleStrategy:0',
    'SimpleStrategy:eu=3',
    'SimpleStrategy:3,4',
    'NetworkTopologyStrategy:',
    'NetworkTopologyStrategy:eu',
    'NetworkTopologyStrategy:eu=1,eu=2',
    "NetworkTopologyStrategy:e'u=3",
    'LocalStrategy:1',
    '3',
    '{',
    '[]',
    '{"class":"SimpleStrategy"}',
  ])('[CFG-3] rejects %s', (text) => {
    expect(Object.keys(findProblems({ CASSANDRA_REPLICATION: text }))).toEqual(['CASSANDRA_REPLICATION'])
  })
})

import { describe, expect, it } from '@jest/globals'
import { checkSettings } from '#src/backend/storage/cassandra/checks/settings-check.ts'
import { clusterOf, nodesIn } from '../sessions/clusters.ts'

const CASSANDRA_DEFAULTS = {
  commitlog_sync: 'periodic',
  inter_dc_tcp_nodelay: 'false',
  paxos_state_purging: 'legacy',
  paxos_variant: 'v1',
}
const LOCAL = { consistency: 'LOCAL_QUORUM' } as const
const THREE_SITES = { eu: 3, us: 3, asia: 3 }
const FACTORS = 'eu=3,us=3,asia=3'

function warnings(...cluster: Parameters<typeof clusterOf>): string[] {
  return checkSettings(clusterOf(...cluster))
    .filter(({ severity }) => severity === 'warn')
    .map(({ message }) => message)
}

describe('[SITE-21] the Cassandra settings check', () => {
  it.each([
    [1, { eu: 1 }, LOCAL, ['commitlog_sync']],
    [3, { eu: 3 }, LOCAL, ['commitlog_sync', 'paxos_variant']],
    [FACTORS, THREE_SITES, {}, ['paxos_variant', 'inter_dc_tcp_nodelay']],
    [FACTORS, THREE_SITES, LOCAL, ['paxos_variant', 'paxos_state_purging', 'inter_dc_tcp_nodelay', 'starts']],
  ])('reports a setting only where it matters: %s on %j with %j', (factors, counts, options, expected) => {
    const messages = warnings(factors, nodesIn(counts, CASSANDRA_DEFAULTS), options)
    expect(messages.map((message) => message.split(' ')[0])).toEqual(expected)
    expect(warnings(factors, nodesIn(counts), options)).toEqual([])
  })

  it('reports a value once for all nodes that share it', () => {
    const slow = { inter_dc_tcp_nodelay: 'false' }
    expect(warnings(FACTORS, nodesIn(THREE_SITES, slow))).toEqual([
      expect.stringContaining('inter_dc_tcp_nodelay is false on every Cassandra node, so'),
    ])
    expect(warnings(FACTORS, [...nodesIn({ eu: 7 }, slow), ...nodesIn({ us: 3, asia: 3 })])).toEqual([
      expect.stringContaining(
        'on Cassandra nodes eu1 (eu), eu2 (eu), eu3 (eu), eu4 (eu), eu5 (eu), and 2 more,',
      ),
    ])
  })

  it('reports a Paxos v2 variant whose reads are not linearizable', () => {
    const nodes = nodesIn(THREE_SITES, { paxos_variant: 'v2_without_linearizable_reads' })
    expect(warnings(FACTORS, nodes, LOCAL)).toEqual([
      expect.stringContaining('SERIAL reads are not linearizable'),
      expect.stringContaining('commit at QUORUM'),
    ])
  })

  it('explains why commits use QUORUM by naming the nodes whose settings could not be read', () => {
    const nodes = [
      ...nodesIn({ eu: 1 }),
      { address: 'us1', dataCenter: 'us', rejection: 'no SELECT permission' },
      { address: 'asia1', dataCenter: 'asia' },
    ]
    expect(checkSettings(clusterOf('eu=1,us=1,asia=1', nodes, { ...LOCAL, username: 'game' }))).toMatchObject(
      [
        {
          message: 'the settings of Cassandra node us1 (us) cannot be read: no SELECT permission',
          remedy: expect.stringContaining("GRANT SELECT ON system_views.settings TO 'game'"),
        },
        { message: 'Cassandra node asia1 (asia) did not respond' },
        { message: expect.stringMatching(/commit at QUORUM .* nodes us1 \(us\) and asia1 \(asia\)$/) },
      ],
    )
  })
})

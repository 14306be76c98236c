import { describe, expect, it } from '@jest/globals'
import { checkReplication, findUnmetLevel } from '#src/backend/storage/cassandra/checks/replication-check.ts'
import { CONSISTENCIES } from '#src/backend/storage/cassandra/options.ts'
import { clusterOf, nodesIn } from '../sessions/clusters.ts'

function check(
  factors: number | string,
  counts: Record<string, number>,
  options?: Parameters<typeof clusterOf>[2],
): string[] {
  const findings = checkReplication(clusterOf(factors, nodesIn(counts), options))
  return findings.map(
    ({ severity, message }) => `${severity}: ${message.replace(/^the keyspace \(.*?\) /, '')}`,
  )
}

const ANY_LOSS = 'ok: survives the loss of any one node or any one site'
const THREE_SITES = { eu: 3, us: 3, asia: 3 }

describe.each(['QUORUM', 'LOCAL_QUORUM'] as const)('[SITE-21] at %s', (consistency) => {
  it.each([
    ['eu=3,us=3,asia=3', THREE_SITES, ANY_LOSS],
    ['eu=3,us=3,witness=1', { eu: 3, us: 3, witness: 1 }, ANY_LOSS],
    [
      'eu=3,us=3',
      { eu: 3, us: 3 },
      'error: survives the loss of any one node, but not the loss of site eu or us',
    ],
    ['eu=3', { eu: 5 }, 'ok: survives the loss of any one node, but not the loss of its only site'],
    [3, { eu: 3 }, 'ok: survives the loss of any one node, but not the loss of its only site'],
    [2, { eu: 3 }, 'error: survives neither the loss of one node nor the loss of its only site'],
    [1, { eu: 3 }, 'error: survives neither the loss of one node nor the loss of its only site'],
    [1, { eu: 1 }, 'note: does not survive the loss of its only node, which is expected on a single machine'],
  ])('replication %s on %j', (factors, counts, expected) => {
    expect(check(factors, counts, { consistency })).toEqual([expected])
  })
})

describe('[SITE-21] several sites with one replica each', () => {
  it.each([
    ['eu=1,us=1,asia=1', { eu: 1, us: 1, asia: 1 }, ANY_LOSS, 'asia, eu, and us'],
    [
      'eu=1,us=1',
      { eu: 1, us: 1 },
      'error: survives neither the loss of one node nor the loss of site eu or us',
      'eu and us',
    ],
    [
      'eu=3,us=1,asia=1',
      { eu: 3, us: 1, asia: 1 },
      'error: survives the loss of any one node, but not the loss of site eu',
      'asia and us',
    ],
  ])('%s causes a warning at LOCAL_QUORUM, but not at QUORUM', (factors, counts, summary, sites) => {
    expect(check(factors, counts, { consistency: 'QUORUM' })).toEqual([summary])
    for (const consistency of ['LOCAL_QUORUM', 'ONE'] as const)
      expect(check(factors, counts, { consistency })).toEqual([
        summary,
        expect.stringContaining(`warn: ${sites} have one replica each, so LOCAL_QUORUM`),
      ])
  })

  it('is not reported for a single site', () => {
    expect(check('eu=1', { eu: 1 }, { consistency: 'LOCAL_QUORUM' })).toEqual([
      expect.stringMatching(/^note:/),
    ])
  })
})

describe('[SITE-21] the fault tolerance summary of a keyspace', () => {
  it('states the replication, the node count and the consistency level in one sentence', () => {
    expect(checkReplication(clusterOf('eu=3,us=3', nodesIn({ eu: 3, us: 4 })))).toEqual([
      {
        severity: 'error',
        message:
          'the keyspace (eu=3,us=3 on 7 nodes, QUORUM) survives the loss of any one node, but not the loss of site eu or us',
        remedy: expect.stringContaining('eu=3,us=3,witness=1'),
      },
    ])
  })

  it('does not claim to survive a node failure if LOCAL_QUORUM needs every replica in a site', () => {
    expect(check('eu=2,us=2,asia=2', THREE_SITES)).toEqual([ANY_LOSS])
    for (const consistency of ['LOCAL_QUORUM', 'ONE'] as const)
      expect(check('eu=2,us=2,asia=2', THREE_SITES, { consistency })).toEqual([
        'error: survives the loss of any one site, but losing one node can stop the servers at its site',
      ])
  })

  it('does not claim to survive a node failure at THREE with three replicas', () => {
    expect(checkReplication(clusterOf(3, nodesIn({ eu: 3 }), { consistency: 'THREE' }))).toEqual([
      {
        severity: 'error',
        message: expect.stringContaining('survives neither'),
        remedy: expect.stringContaining('CASSANDRA_CONSISTENCY'),
      },
    ])
  })

  it('does not claim to survive a site failure at EACH_QUORUM or LOCAL_SERIAL, or a node failure at ALL', () => {
    const noSite = 'survives the loss of any one node, but not the loss of site asia, eu, or us'
    const factors = 'eu=3,us=3,asia=3'
    expect(check(factors, THREE_SITES, { consistency: 'EACH_QUORUM' })).toEqual([`error: ${noSite}`])
    expect(check(factors, THREE_SITES, { serialConsistency: 'LOCAL_SERIAL' })).toEqual([`note: ${noSite}`])
    expect(checkReplication(clusterOf(factors, nodesIn(THREE_SITES), { consistency: 'ALL' }))).toEqual([
      {
        severity: 'error',
        message: expect.stringContaining('survives neither'),
        remedy: expect.stringContaining('CASSANDRA_CONSISTENCY'),
      },
    ])
  })
})

describe('[SITE-21] the replication check', () => {
  it('reports a factor that exceeds the node count, and counts the missing replicas as down', () => {
    expect(check(3, { eu: 1 })).toEqual([
      expect.stringMatching(/^error: has too few replicas/),
      expect.stringMatching(/^error: the cluster has 1 node for a replication factor of 3/),
    ])
    expect(check('eu=3,us=3,witness=1', { eu: 3, us: 2, witness: 1 })).toEqual([
      'error: survives the loss of any one node, but not the loss of site eu',
      expect.stringMatching(/^error: data center us has 2 nodes for a replication factor of 3/),
    ])
  })

  it('reports a data center that does not exist, and a data center without replicas', () => {
    expect(check('eu=3,us=3,witnes=1', { eu: 3, us: 3, witness: 1 })).toEqual([
      'error: survives the loss of any one node, but not the loss of site eu or us',
      'error: the replication names data center witnes, which does not exist (found eu, us, and witness)',
      expect.stringMatching(/^warn: data center witness has no replicas/),
    ])
  })

  it('reports SimpleStrategy across data centers, which may put every replica in the same data center', () => {
    expect(check(3, THREE_SITES)).toEqual([
      'error: survives the loss of any one node, but not the loss of site asia, eu, or us',
      expect.stringMatching(/^error: SimpleStrategy ignores data centers/),
    ])
  })
})

describe('[CAS-1560] the consistency levels that a server in eu can never meet', () => {
  const LOCAL_LEVELS = ['ANY', 'ONE', 'TWO', 'THREE', 'LOCAL_QUORUM', 'LOCAL_ONE']

  it.each([
    [1, { eu: 1 }, ['TWO', 'THREE', 'EACH_QUORUM']],
    [1, { eu: 3 }, ['TWO', 'THREE', 'EACH_QUORUM']],
    [2, { eu: 3 }, ['THREE', 'EACH_QUORUM']],
    [3, { eu: 3 }, ['EACH_QUORUM']],
    [3, { eu: 2 }, ['THREE', 'ALL', 'EACH_QUORUM']],
    [3, { eu: 1 }, CONSISTENCIES],
    [3, { eu: 1, us: 2 }, [...LOCAL_LEVELS, 'EACH_QUORUM']],
    ['eu=1', { eu: 1 }, ['TWO', 'THREE']],
    ['eu=1,us=1,asia=1', { eu: 1, us: 1, asia: 1 }, []],
    ['eu=3,us=3', { eu: 3, us: 1 }, ['ALL', 'EACH_QUORUM']],
    ['eu=3,us=3', { eu: 1, us: 3 }, [...LOCAL_LEVELS, 'ALL', 'EACH_QUORUM']],
    ['us=3', { eu: 3, us: 3 }, LOCAL_LEVELS],
  ])('with replication %s on %j are %j', (factors, counts, expected) => {
    const unmet = CONSISTENCIES.filter((consistency) => {
      const finding = findUnmetLevel(clusterOf(factors, nodesIn(counts), { consistency }))
      return finding?.message.includes('CASSANDRA_CONSISTENCY')
    })
    expect(new Set(unmet)).toEqual(new Set(expected))
  })

  it('include LOCAL_SERIAL if eu has no replicas', () => {
    const cluster = clusterOf('us=3', nodesIn({ eu: 3, us: 3 }), { serialConsistency: 'LOCAL_SERIAL' })
    expect(findUnmetLevel(cluster)?.message).toContain('CASSANDRA_SERIAL_CONSISTENCY=LOCAL_SERIAL')
  })

  it('do not depend on which nodes respond', () => {
    const silentNodes = nodesIn({ eu: 3 }).map(({ address, dataCenter }) => ({ address, dataCenter }))
    for (const consistency of CONSISTENCIES)
      expect(findUnmetLevel(clusterOf('eu=3', silentNodes, { consistency }))).toBeUndefined()
  })
})

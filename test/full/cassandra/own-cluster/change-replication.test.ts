import { expect, it } from '@jest/globals'
import { operator } from '#support/cassandra/operator.ts'
import { ownCassandra } from '#support/cassandra/own.ts'
import { eventually } from '#support/eventually.ts'
import { readProjectFile } from '#support/project-files.ts'

/** `nodetool` runs on the first node, so that is the one that the guide adds. */
const SITES = ['asia', 'eu', 'us']

/** Returns the commands in the numbered steps under the heading, for sites with one replica each. */
function documentedSteps(heading: string): string[] {
  const [, section = ''] = readProjectFile('docs/operate/multi-site.md').split(`### ${heading}\n`)
  const steps = section.split('\n\n').find((paragraph) => paragraph.startsWith('1. ')) ?? ''
  return steps
    .matchAll(/[Rr]un `((?:nodetool|ALTER) [^`]+)`/g)
    .map(([, command = '']) => command.replaceAll(': 3', ': 1'))
    .toArray()
}

it('[SITE-2901] the documented steps add a site, and remove one that has been shut down', async () => {
  await using cleanup = new AsyncDisposableStack()
  const cluster = cleanup.adopt(
    await ownCassandra({
      nodes: SITES.length,
      locateNode: (index) => ({ dataCenter: SITES[index] ?? '', rack: 'r1' }),
      nodetool: true,
      neverKilled: true,
    }),
    (started) => started.stop(),
  )
  const { shell, nodes, hosts } = cluster
  const [, , us] = nodes
  if (!shell || !us) throw new Error('this Cassandra has no shell')
  const client = cleanup.adopt(await operator(hosts), (connected) => connected.shutdown())
  const hostIn = (site: string) => {
    const host = client.hosts.values().find(({ datacenter }) => datacenter === site)
    if (!host) throw new Error(`${site} has no node`)
    return host
  }
  const cql = (query: string) => client.execute(query, [], { host: hostIn('asia') })
  // The driver forgets the node soon after `removenode`.
  const usHostId = String(hostIn('us').hostId)
  const follow = async (heading: string) => {
    for (const step of documentedSteps(heading)) {
      const command = step.replace('HOST_ID', usHostId)
      for (const each of new Set([command, command.replace('game_backend', 'system_auth')]))
        await (each.startsWith('nodetool') ? shell(each) : cql(each))
    }
  }

  const replication = "replication = {'class': 'NetworkTopologyStrategy', 'eu': 1, 'us': 1}"
  await client.execute(`CREATE KEYSPACE game_backend WITH ${replication}`)
  await client.execute('CREATE TABLE game_backend.players (name text PRIMARY KEY)')
  await client.execute("INSERT INTO game_backend.players (name) VALUES ('ann')", [], { host: hostIn('eu') })
  const readInAsia = async () => (await cql('SELECT name FROM game_backend.players')).rows

  await follow('Add a site')
  expect(await readInAsia()).toMatchObject([{ name: 'ann' }])

  // Cassandra rejects every change of the replication while it remembers a node that shut down cleanly.
  if (us.pid) process.kill(us.pid, 'SIGTERM')
  else await us.kill()
  await eventually('us is down', async () => /^DN/m.test(await shell('nodetool status')))
  await follow('Remove a site')
  const { rows } = await cql("SELECT * FROM system_schema.keyspaces WHERE keyspace_name = 'game_backend'")
  expect(Object.keys(rows[0]?.['replication']).toSorted()).toEqual(['asia', 'class', 'eu'])
  expect(await readInAsia()).toMatchObject([{ name: 'ann' }])
})

import { mkdirSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import type { Client } from 'cassandra-driver'
import { connect } from '#src/client/index.ts'
import type { CassandraCluster } from '#support/cassandra/cluster.ts'
import { operator } from '#support/cassandra/operator.ts'
import { ownCassandra } from '#support/cassandra/own.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { documentedCommands, pasteCommands } from '#support/guide-commands.ts'

const GUIDE = 'docs/reference/cassandra-backups.md'
const LIVE = 'game_backend'
const SUCCESS = 'The backup was restored.'

/** The worst case for a reader's shell: a failure does not stop it, and its variables name the live keyspace. */
const READERS_SHELL = `set +e\nexport keyspace=${LIVE} CASSANDRA_KEYSPACE=${LIVE}\n`

let cluster: CassandraCluster
let admin: Client

beforeAll(async () => {
  // Unlike other test nodes, a production node takes a snapshot of each table that it drops.
  cluster = await ownCassandra({ nodetool: true, neverKilled: true, settings: { auto_snapshot: 'true' } })
  admin = await operator(cluster.hosts)
})

afterAll(async () => {
  await admin?.shutdown()
  await cluster?.stop()
})

const block = (text: string) => documentedCommands(GUIDE, text)

function runOnNode(commands: string) {
  if (!cluster.shell) throw new Error('this Cassandra has no shell')
  return cluster.shell(READERS_SHELL + commands)
}

/** Returns the rehearsal's steps. Gamemesh's commands run in `folder`, and keep their temporary files there. */
function documentedSteps(folder: string) {
  const temporary = join(folder, 'tmp')
  mkdirSync(temporary)
  const variables = `export CASSANDRA_HOSTS=${cluster.hosts.join()} TMPDIR='${temporary}'\n`
  const paste = (text: string) => pasteCommands(READERS_SHELL + variables + block(text), folder)

  return {
    create: () => paste('CASSANDRA_KEYSPACE=game_rehearsal'),
    import: (name: string) => runOnNode(block('nodetool import game_rehearsal').replaceAll('BACKUP', name)),
    check: () => paste(SUCCESS),
    drop: () => admin.execute(block('DROP KEYSPACE')),
    deleteFiles: () => runOnNode(block('rm -rf rehearsal')),
    temporaryFiles: () => readdirSync(temporary),
  }
}

async function query(statement: string): Promise<unknown[]> {
  return (await admin.execute(statement)).rows.map((row) => row.values())
}

it('[CAS-3400] the documented rehearsal checks a backup beside a live server, and leaves no copy', async () => {
  await using servers = new InProcessCluster({ STORAGE: 'cassandra', CASSANDRA_HOSTS: cluster.hosts.join() })
  using cleanup = new DisposableStack()
  const { url } = await servers.addServer()
  async function start(userId: string) {
    const session = await (await connect(url)).start(userId)
    cleanup.defer(() => session.disconnect())
    return session.id
  }
  const steps = documentedSteps(servers.folder)

  const ann = await start('ann')
  await start('bob')
  await runOnNode(block('nodetool snapshot'))
  const backup = (await runOnNode('basename /var/lib/cassandra/*.tar.gz .tar.gz')).trim()
  const cat = await start('cat')
  await runOnNode(`nodetool snapshot --tag unrelated ${LIVE}`)

  // `finish-restore` on the live keyspace would replace its secret and its generation.
  const readClusterState = async () => ({
    values: await query(`SELECT name, value FROM ${LIVE}.cluster_values`),
    keyspaces: await query('SELECT keyspace_name FROM system_schema.keyspaces'),
    snapshots: await runOnNode('find /var/lib/cassandra/data -path "*/snapshots/*" -type f | sort'),
  })
  const before = await readClusterState()

  expect(await steps.create()).toMatchObject({ status: 0 })
  await expect(steps.import('mistyped')).rejects.toThrow('No such file')
  const empty = await steps.check()
  expect(empty).toMatchObject({ status: 1, stderr: expect.stringContaining('contains no restored cluster') })
  expect(empty.stdout).not.toContain(SUCCESS)
  await steps.drop()
  await steps.deleteFiles()

  expect(await steps.create()).toMatchObject({ status: 0 })
  await steps.import(backup)
  const restored = await steps.check()
  expect(restored).toMatchObject({ status: 0, stdout: expect.stringContaining('\n  sessions: 2\n') })
  expect(restored.stdout).toContain(SUCCESS)
  expect(restored.stdout).not.toMatch(/start/i)
  await steps.drop()
  await steps.deleteFiles()

  // Cassandra names its Paxos bookkeeping files after the keyspace, but they contain no rows.
  const findCopies = 'cd /var/lib/cassandra; find . -type f -path "*rehearsal*" ! -name "*.paxos*"'
  expect(await runOnNode(findCopies)).toBe('')
  expect(steps.temporaryFiles()).toEqual([])
  expect(await readClusterState()).toEqual(before)
  expect([await start('ann'), await start('cat')]).toEqual([ann, cat])
})

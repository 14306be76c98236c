import { expect, it } from '@jest/globals'
import { FIRST_USER, operator } from '#support/cassandra/operator.ts'
import { ownCassandra } from '#support/cassandra/own.ts'
import { eventually } from '#support/eventually.ts'

const PROTECTED = { authenticator: 'PasswordAuthenticator', credentials_validity: '0ms' }
const LEAKED = { username: 'game', password: 'the leaked password' }

it("[ACC-2204] the store's leaked password works on an open connection until the node restarts", async () => {
  await using cleanup = new AsyncDisposableStack()
  const cluster = cleanup.adopt(await ownCassandra({ settings: PROTECTED }), (own) => own.stop())
  const connect = async (credentials: typeof FIRST_USER) =>
    cleanup.adopt(await operator(cluster.hosts, credentials), (client) => client.shutdown())
  const admin = await connect(FIRST_USER)
  await admin.execute(`CREATE ROLE game WITH PASSWORD = '${LEAKED.password}' AND LOGIN = true`)
  const attacker = await connect(LEAKED)
  const read = () => attacker.execute('SELECT key FROM system.local')

  // Cassandra rejects a change within five seconds of the role's creation.
  await eventually('the password changes', () =>
    admin.execute("ALTER ROLE game WITH PASSWORD = 'the new password'"),
  )
  expect((await read()).rows).toHaveLength(1)

  for (const node of cluster.nodes) {
    await node.kill()
    await node.start()
  }
  await connect({ ...LEAKED, password: 'the new password' })
  await expect(read()).rejects.toThrow()
})

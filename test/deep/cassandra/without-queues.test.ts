import { once } from 'node:events'
import { expect } from '@jest/globals'
import { WebSocket } from 'ws'
import { CapacityProxy } from '#support/capacity-proxy.ts'
import { emptyKeyspace, testHosts } from '#support/cassandra/keyspaces.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { itNeeding } from '#support/needs.ts'
import { sendWithRetries } from '#support/waiting-player.ts'

itNeeding('Linux')(
  '[HEALTH-1600] a region without queues that loses Cassandra and the mesh together sends its player elsewhere',
  async () => {
    await using stack = new AsyncDisposableStack()
    const keyspace = stack.adopt(await emptyKeyspace(), (created) => created.drop())
    const proxy = stack.use(await CapacityProxy.start(testHosts()[0] ?? ''))
    const cluster = stack.use(new ProcessCluster(keyspace.env))
    const main = await cluster.addServer()
    const us = await cluster.addRegion(main, 'us', { CASSANDRA_HOSTS: proxy.address })
    await eventually('us finds main in the mesh', async () => {
      const { servers } = await sendWithRetries('GET', `${us.url}/api/servers`)
      return servers.length === 2
    })

    const session = await sendWithRetries('POST', `${us.url}/game/start`, { user_id: 'ann' })
    const socket = new WebSocket(`${us.url}/game/sessions/${session.session_id}/live`)
    const closed = Promise.withResolvers<string>()
    socket.on('close', (_code, reason) => closed.resolve(String(reason)))
    await once(socket, 'message')

    // To us, a frozen main server looks like a broken mesh.
    main.freeze()
    stack.defer(() => {
      main.resume()
      proxy.capacity = Infinity
    })
    proxy.capacity = 0

    await eventually('us closes the socket', () => socket.readyState === WebSocket.CLOSED)
    expect(await closed.promise).toBe('the server is unhealthy; connect to another server')
  },
)

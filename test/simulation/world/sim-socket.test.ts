import { describe, expect, it } from '@jest/globals'
import { seededStream } from '#src/base/rng.ts'
import type { ClientSocket, SocketListener } from '#src/platform/http/sockets.ts'
import { GOOD_LINKS, Links } from '#src/lab/simulator/world/links.ts'
import { Scheduler } from '#src/lab/simulator/world/scheduler.ts'
import { SimNetwork } from '#support/simulation/world/sim-network.ts'
import { SimProcess } from '#support/simulation/world/sim-process.ts'
import { SimSocket } from '#support/simulation/world/sim-socket.ts'
import { Tally, Trace } from '#src/lab/simulator/world/trace.ts'

const NUMBERS = Array.from({ length: 20 }, (_, index) => String(index))

/** Creates an echo server and a client that is connected to it. */
async function connected(status = 101) {
  const scheduler = new Scheduler()
  const links = new Links(seededStream(1, 'links'), { ...GOOD_LINKS, lossShare: 0.1 })
  const random = seededStream(1, 'network')
  const trace = new Trace(() => scheduler.nowMs)
  const network = new SimNetwork({ scheduler, links, random, trace, injectedFaults: new Tally() })
  const [server, client] = [new SimProcess('server', scheduler), new SimProcess('client', scheduler)]
  const atServer: string[] = []
  const atClient: (string | number | undefined)[] = []
  let end: ClientSocket | undefined
  const accept = (socket: ClientSocket): SocketListener => {
    end = socket
    return {
      message: (text) => socket.send(text),
      pong: () => atServer.push('pong'),
      closed: () => atServer.push('closed'),
    }
  }
  network.listen('http://server:8080', server, {
    handle: async () => ({ status, headers: {}, body: '', ...(status === 101 && { accept }) }),
  })
  const socket = new SimSocket(network, random, client, new URL('http://server:8080/live'), {
    opened: () => atClient.push('opened'),
    message: (text) => atClient.push(text),
    closed: (code) => atClient.push(code),
  })
  const pass = (ms: number) => scheduler.runUntil(scheduler.nowMs + ms)
  await pass(5_000)
  return { socket, server, links, atServer, atClient, pass, end: () => end }
}

describe('a simulated WebSocket', () => {
  it('[SIM-14] delivers messages in order, even over a lossy link', async () => {
    const { socket, atClient, atServer, pass, end } = await connected()
    for (const text of NUMBERS) socket.send(text)
    end()?.ping()
    await pass(20_000)
    expect(atClient).toEqual(['opened', ...NUMBERS])
    expect(atServer).toEqual(['pong'])
  })

  it("[SIM-14] closes on both sides with the server's close code", async () => {
    const closing = await connected()
    closing.end()?.close(1012, 'restart')
    await closing.pass(5_000)
    expect([closing.atClient, closing.atServer]).toEqual([['opened', 1012], ['closed']])
    const leaving = await connected()
    leaving.socket.close()
    await leaving.pass(5_000)
    expect([leaving.atClient, leaving.atServer]).toEqual([['opened'], ['closed']])
  })

  it('[SIM-14] closes when the server dies, and reports the status of a rejected handshake', async () => {
    const { server, atClient, pass } = await connected()
    server.kill()
    await pass(5_000)
    expect(atClient).toEqual(['opened', undefined])
    expect((await connected(404)).atClient).toEqual([404])
  })

  it('[SIM-14] times out only on the blocked side, and closes the other side on its next send', async () => {
    const { socket, links, atClient, atServer, pass, end } = await connected()
    links.block('client', 'server')
    socket.send('lost')
    await pass(20_000)
    expect([atClient, atServer]).toEqual([['opened', undefined], []])
    links.unblock('client', 'server')
    end()?.send('still there?')
    await pass(20_000)
    expect([atClient, atServer]).toEqual([['opened', undefined], ['closed']])
  })
})

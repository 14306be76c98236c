import { once } from 'node:events'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { WebSocket } from 'ws'
import { ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import type { ServerProcess } from '#support/server-process.ts'
import { FeedClient, startSession } from '#support/e2e/live-server.ts'

/** Plants two bugs in the server process, in the validation of feed messages and of console messages. */
const PLANT_BUGS = `
  const { isWellFormed } = String.prototype
  String.prototype.isWellFormed = function () {
    if (String(this) === 'boom') throw new TypeError('planted bug')
    return isWellFormed.call(this)
  }
  const { parse } = JSON
  JSON.parse = (text, reviver) =>
    text === '"boom"' ? { get token() { throw new TypeError('planted bug') } } : parse(text, reviver)`

const nodeFlags = [`--import=data:text/javascript,${encodeURIComponent(PLANT_BUGS)}`]
const cluster = new ProcessCluster({}, { nodeFlags })
let server: ServerProcess

beforeAll(async () => {
  server = await cluster.addServer()
})

afterAll(() => cluster.close())

async function openFeed(userId: string): Promise<FeedClient> {
  const client = new FeedClient(server.url, await startSession(server.url, userId))
  await client.next('session')
  return client
}

async function closeCodeOfConsole(act: (socket: WebSocket) => void): Promise<unknown> {
  const socket = new WebSocket(`${server.url.replace('http', 'ws')}/api/console`)
  await once(socket, 'open')
  const closed = once(socket, 'close')
  act(socket)
  // A server does not read the rest of a flood, so the closing handshake would last until its timeout.
  await eventually('the close frame arrives', () => socket.readyState !== WebSocket.OPEN)
  socket.terminate()
  const [code] = await closed
  return code
}

describe('an exception in a message handler', () => {
  it('[BUG-2] is logged and closes that live feed with 1011, without affecting other players', async () => {
    const [unlucky, other] = await Promise.all([openFeed('ann'), openFeed('bob')])
    unlucky.sendJson({ type: 'score', score: 1, metadata: { name: 'boom' } })
    expect(await unlucky.ended).toMatch(/^1011 /)
    other.sendJson({ type: 'score', score: 2, write: 1 })
    await other.next('saved')
    await eventually('the log has the stack', () => /TypeError: planted bug\\n +at /.test(server.log()))
  })

  it('[BUG-2] closes that console socket with 1011', async () => {
    expect(await closeCodeOfConsole((socket) => socket.send('"boom"'))).toBe(1011)
    expect((await fetch(`${server.url}/ready`)).status).toBe(200)
  })
})

describe('a WebSocket is closed', () => {
  it.each<[string, number, (socket: WebSocket) => void]>([
    ['an invalid message', 4400, (socket) => socket.send('{"views":"yes"}')],
    ['a flood of messages', 4429, (socket) => repeat(() => socket.send('{}'))],
    ['ten pings at once', 4429, (socket) => repeat(() => socket.ping(), 10)],
    ['ten fragments', 1008, (socket) => repeat(() => socket.send('', { fin: false }), 10)],
  ])('[LIVE-6] after %s, with code %d', async (_what, code, act) => {
    expect(await closeCodeOfConsole(act)).toBe(code)
  })
})

function repeat(send: () => void, times = 1_000): void {
  for (let sent = 0; sent < times; sent++) send()
}

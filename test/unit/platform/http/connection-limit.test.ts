import { describe, expect, it } from '@jest/globals'
import { EventEmitter } from 'node:events'
import { ConnectionLimit } from '#src/platform/http/connection-limit.ts'

class FakeConnection extends EventEmitter {
  writableLength = 0
  isOpen = true

  destroy(): void {
    this.isOpen = false
    this.emit('close')
  }
}

function newLimit(max: number) {
  const limit = new ConnectionLimit<FakeConnection>(max)
  const connect = () => {
    const connection = new FakeConnection()
    limit.connected(connection)
    return connection
  }
  /** A request whose body, if it has one, is complete when it emits `end`. */
  const send = (socket: FakeConnection, headers: Record<string, string> = {}) => {
    const request = Object.assign(new EventEmitter(), { socket, headers })
    const response = Object.assign(new EventEmitter(), { closed: false })
    limit.requested(request, response)
    const finish = () => {
      response.closed = true
      response.emit('close')
    }
    return { request, finish }
  }
  return { connect, send }
}

const areOpen = (connections: readonly FakeConnection[]) => connections.map(({ isOpen }) => isOpen)

describe('the connection limit', () => {
  it('[HTTP-38] closes the connection that has gone longest without a complete request', () => {
    const { connect, send } = newLimit(4)
    const [silent, served, sending, chunked] = [connect(), connect(), connect(), connect()]
    send(sending, { 'content-length': '9' })
    send(chunked, { 'transfer-encoding': 'chunked' }).request.emit('end')
    send(served).finish()
    connect()
    expect(areOpen([silent, served, sending, chunked])).toEqual([false, true, true, true])
    connect()
    expect(areOpen([silent, served, sending, chunked])).toEqual([false, true, false, true])
    connect()
    expect(areOpen([silent, served, sending, chunked])).toEqual([false, false, false, true])
  })

  it('[HTTP-38] counts a connection as idle if its body ends after the response was sent', () => {
    const { connect, send } = newLimit(1)
    const rejected = connect()
    const { request, finish } = send(rejected, { 'content-length': '9' })
    finish()
    request.emit('end')
    expect(areOpen([connect(), rejected])).toEqual([true, false])
  })

  it('[HTTP-38] keeps a connection with several requests until the last response is sent', () => {
    const { connect, send } = newLimit(1)
    const busy = connect()
    const exchanges = [send(busy), send(busy)]
    exchanges[0]?.finish()
    expect(areOpen([connect(), busy])).toEqual([false, true])
    exchanges[1]?.finish()
    expect(areOpen([connect(), busy])).toEqual([true, false])
  })

  it('[HTTP-38] closes the oldest connection whose client is not reading, if all connections are busy', () => {
    const { connect, send } = newLimit(2)
    const [first, second] = [connect(), connect()]
    send(first)
    send(second)
    expect(areOpen([connect(), first, second])).toEqual([false, true, true])
    first.writableLength = 1
    second.writableLength = 1
    expect(areOpen([connect(), first, second])).toEqual([true, false, true])
  })

  it('forgets connections that clients have closed', () => {
    const { connect, send } = newLimit(2)
    const closedEarly = connect()
    const exchange = send(closedEarly)
    closedEarly.destroy()
    exchange.finish()
    const others = [connect(), connect()]
    expect(areOpen(others)).toEqual([true, true])
  })
})

import { describe, expect, it } from '@jest/globals'
import { EventEmitter } from 'node:events'
import { ConnectionLimit } from '../../../src/platform/http/connection-limit.ts'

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
  /** A request whose body, if it has one, is whole with the event `end`. */
  const ask = (socket: FakeConnection, headers: Record<string, string> = {}) => {
    const request = Object.assign(new EventEmitter(), { socket, headers, complete: false })
    const response = new EventEmitter()
    limit.requested(request, response)
    return { request, answered: () => response.emit('close') }
  }
  return { connect, ask }
}

const openOf = (connections: readonly FakeConnection[]) => connections.map(({ isOpen }) => isOpen)

describe('the connection limit', () => {
  it('[HTTP-38] closes the connection that has been without a complete request for longest', () => {
    const { connect, ask } = newLimit(4)
    const [silent, asked, sending, chunked] = [connect(), connect(), connect(), connect()]
    ask(sending, { 'content-length': '9' })
    ask(chunked, { 'transfer-encoding': 'chunked' }).request.emit('end')
    ask(asked).answered()
    connect()
    expect(openOf([silent, asked, sending, chunked])).toEqual([false, true, true, true])
    connect()
    expect(openOf([silent, asked, sending, chunked])).toEqual([false, true, false, true])
    connect()
    expect(openOf([silent, asked, sending, chunked])).toEqual([false, false, false, true])
  })

  it('[HTTP-38] keeps a connection whose request has arrived whole and is not read yet', () => {
    const { connect, ask } = newLimit(2)
    const [waiting, silent] = [connect(), connect()]
    const { request, answered } = ask(waiting, { 'content-length': '9' })
    request.complete = true
    connect()
    expect(openOf([waiting, silent])).toEqual([true, false])
    request.emit('end')
    answered()
    connect()
    connect()
    expect(waiting.isOpen).toBe(false)
  })

  it('[HTTP-38] keeps a connection with several requests until the last is answered', () => {
    const { connect, ask } = newLimit(1)
    const busy = connect()
    const exchanges = [ask(busy), ask(busy)]
    exchanges[0]?.answered()
    expect(openOf([connect(), busy])).toEqual([false, true])
    exchanges[1]?.answered()
    expect(openOf([connect(), busy])).toEqual([true, false])
  })

  it('[HTTP-38] while all are being answered, cuts the oldest response if its client does not read it', () => {
    const { connect, ask } = newLimit(2)
    const [first, second] = [connect(), connect()]
    ask(first)
    ask(second)
    expect(openOf([connect(), first, second])).toEqual([false, true, true])
    first.writableLength = 1
    second.writableLength = 1
    expect(openOf([connect(), first, second])).toEqual([true, false, true])
  })

  it('forgets connections that clients have closed', () => {
    const { connect, ask } = newLimit(2)
    const gone = connect()
    const exchange = ask(gone)
    gone.destroy()
    exchange.answered()
    const others = [connect(), connect()]
    expect(openOf(others)).toEqual([true, true])
  })
})

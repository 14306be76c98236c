import { describe, expect, it, jest } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import { FullExchange } from '#src/gossiper/full-exchange.ts'
import { MAX_GOSSIP_BYTES, type PeerResponse, PeerError, type PeerPort } from '#src/gossiper/peer-client.ts'
import { noGossiperEvents } from '#support/no-events.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { NOON, keep, plainBoard } from '#support/backend/score-samples.ts'

function createResponse(body: string, status = 200): PeerResponse {
  return { status, contentType: 'application/json', header: () => undefined, body: Buffer.from(body) }
}

interface Options {
  readonly peers?: readonly string[]
  readonly fanout?: number
  readonly intervalMs?: number
  readonly post?: PeerPort['post']
  readonly events?: Partial<typeof noGossiperEvents>
}

function loop({ peers = ['a:1', 'b:1', 'c:1'], fanout = 1, intervalMs = 2000, post, events }: Options = {}) {
  const board = plainBoard()
  const manual = manualRuntime(3)
  const calls: Array<{ readonly peer: string; readonly atMs: number; readonly body: Uint8Array }> = []
  const failures: string[] = []
  const warnings: string[] = []
  const errors: unknown[] = []
  const client: PeerPort = {
    post(peer, body, headers, deadlineMs) {
      calls.push({ peer, body, atMs: manual.runtime.monotonicNowMs() })
      return post ? post(peer, body, headers, deadlineMs) : Promise.resolve(createResponse('{}'))
    },
  }
  const exchange = new FullExchange({
    peers,
    intervalMs,
    fanout,
    board,
    client,
    runtime: { ...manual.runtime, reportError: (error) => errors.push(error) },
    log: {
      ...silentLogger,
      warn: (message) => warnings.push(message),
      info: (message) => warnings.push(message),
    },
    events: { ...noGossiperEvents, exchangeFailed: (_peer, reason) => failures.push(reason), ...events },
  })
  return { board, manual, calls, failures, warnings, errors, exchange }
}

const countOf = (calls: readonly { readonly peer: string }[], peer: string) =>
  calls.filter((call) => call.peer === peer).length

describe('full-state gossip', () => {
  it.each(['roundStarted', 'exchanged'])(
    '[BUG-11] reports an exception in %s, and runs the next round',
    async (event) => {
      const bug = new TypeError('planted bug')
      const fail = () => {
        throw bug
      }
      const { exchange, manual, errors } = loop({ peers: ['a:1'], events: { [event]: fail } })
      exchange.start()
      await manual.advance(6_000)
      expect(errors).toEqual([bug, bug, bug])
      await exchange.stop()
    },
  )

  it('[GSP-2846] warns once if its own state is too large to send', async () => {
    const { exchange, board, calls, failures, warnings } = loop({ peers: ['a:1'] })
    jest.spyOn(board, 'bytes').mockReturnValue(new Uint8Array(MAX_GOSSIP_BYTES + 1))
    await exchange.round()
    await exchange.round()
    expect([calls.length, failures]).toEqual([0, ['too_large', 'too_large']])
    expect(warnings).toEqual([expect.stringContaining('--delta')])
  })

  it("[GSP-2846] warns once if a peer's state is too large, and again only after a successful exchange", async () => {
    let isTooLarge = true
    const { exchange, warnings } = loop({
      peers: ['a:1'],
      async post() {
        if (isTooLarge) throw new PeerError('too_large', 'the response is too large')
        return createResponse('{}')
      },
    })
    await exchange.round()
    await exchange.round()
    expect(warnings).toEqual([expect.stringContaining('--delta')])

    isTooLarge = false
    await exchange.round()
    isTooLarge = true
    await exchange.round()
    expect(warnings).toHaveLength(2)
  })

  it('[GSP-16] counts a response that is not valid UTF-8 as a peer failure', async () => {
    const { exchange, failures, errors } = loop({
      post: async () => ({ ...createResponse(''), body: Buffer.of(0xff) }),
    })
    await exchange.round()
    expect([failures, errors]).toEqual([['bad_response'], []])
  })

  it('[GSP-4] calls one random peer per interval, and eventually calls every peer', async () => {
    const { exchange, manual, calls } = loop()
    exchange.start()
    await manual.advance(60_000)
    expect(calls).toHaveLength(30)
    for (const peer of ['a:1', 'b:1', 'c:1']) expect(countOf(calls, peer)).toBeGreaterThan(3)
    const order = calls.map(({ peer }) => peer).join('')
    expect(order).not.toBe(order.slice(0, 9).repeat(10))
    const gaps = calls.slice(1).map(({ atMs }, index) => atMs - (calls[index]?.atMs ?? 0))
    expect(new Set(gaps.map(Math.round))).toEqual(new Set([2000]))
    await exchange.stop()
  })

  it('[GSP-4] calls `fanout` distinct peers per interval', async () => {
    const { exchange, manual, calls } = loop({ fanout: 2, intervalMs: 500 })
    exchange.start()
    await manual.advance(5_000)
    expect(calls).toHaveLength(20)
    for (let index = 0; index < calls.length; index += 2)
      expect(calls[index]?.peer).not.toBe(calls[index + 1]?.peer)
    await exchange.stop()
  })

  it('[GSP-4] does not send requests if there are no peers', async () => {
    const { exchange, manual, calls, warnings } = loop({ peers: [] })
    exchange.start()
    await manual.advance(10_000)
    expect(calls).toEqual([])
    expect(warnings).toEqual([])
    await exchange.stop()
  })

  it('[GSP-4] leaves both sides with the union of their states', async () => {
    const other = plainBoard('node2')
    other.update('theirs', keep(2n), NOON)
    const post: PeerPort['post'] = async (_peer, body) => {
      expect(other.merge(Buffer.from(body).toString(), NOON)).toMatchObject({ ok: true })
      return createResponse(other.text())
    }
    const { board, exchange } = loop({ post })
    board.restore('{"ours":{"score":1,"timestamp":1}}', NOON)
    // The timestamp is tiny, so this write is older than any other write in the test.
    other.restore('{"old":{"score":3,"timestamp":2}}', NOON)
    await exchange.round()
    expect(board.state('ours')).toBeDefined()
    expect(board.state('old')).toEqual({ score: 3n, timestamp: 2n })
    expect(other.state('ours')).toEqual({ score: 1n, timestamp: 1n })
  })

  it('[GSP-16] continues with the other peers while one peer hangs', async () => {
    const post: PeerPort['post'] = (peer) =>
      peer === 'a:1' ? new Promise(() => {}) : Promise.resolve(createResponse('{}'))
    const { exchange, manual, calls } = loop({ post, peers: ['a:1', 'b:1'] })
    exchange.start()
    await manual.advance(60_000)
    expect(countOf(calls, 'a:1')).toBe(1)
    expect(countOf(calls, 'b:1')).toBe(29)
    await exchange.stop()
  })

  it('[GSP-16] counts failures without logging them, and continues', async () => {
    const post: PeerPort['post'] = () => Promise.reject(new PeerError('unreachable', 'ECONNREFUSED'))
    const { exchange, manual, failures, warnings } = loop({ post })
    exchange.start()
    await manual.advance(20_000)
    expect(failures).toEqual(Array.from({ length: 10 }, () => 'unreachable'))
    expect(warnings).toEqual([])
    await exchange.stop()
  })

  it('[GSP-16] logs only once that a peer rejects its state', async () => {
    const { exchange, failures, warnings } = loop({
      post: async () => createResponse('{"detail":"no"}', 401),
    })
    for (let round = 0; round < 9; round++) await exchange.round()
    expect(failures).toHaveLength(9)
    expect(warnings).toHaveLength(3)
  })

  it("[GSP-18] merges the valid players of a peer's response", async () => {
    const body = '{"a":{"score":1,"timestamp":-1},"\\u0000":{},"b":{"score":1,"timestamp":1}}'
    const { exchange, board, failures } = loop({ post: async () => createResponse(body) })
    await exchange.round()
    expect([board.text(), failures]).toEqual(['{"b":{"score":1,"timestamp":1}}', ['bad_response']])
  })

  it.each(['nonsense', '{"a":{"score":1,"timestamp":-1}}', '\u00ff'])(
    '[GSP-16] keeps its state unchanged when a peer responds with %s',
    async (body) => {
      const { exchange, board, failures } = loop({ post: async () => createResponse(body) })
      await exchange.round()
      expect(failures).toEqual(['bad_response'])
      expect(board.text()).toBe('{}')
    },
  )
})

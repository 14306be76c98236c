import { afterEach, describe, expect, it } from '@jest/globals'
import type { LogEntry } from '#src/client/index.ts'
import { useFakeSockets } from './fake-socket.ts'
import { delayed, MATCH, type Reply, VirtualMatch } from './virtual-match.ts'

const UNAVAILABLE: Reply = [503, { code: 'unavailable' }]

let game: VirtualMatch
/** The state version that the scripted server has reached. */
let serverVersion: number

useFakeSockets()
afterEach(() => game.close())

const versions = (after: number, through: number) =>
  Array.from({ length: through - after }, (_, index) => after + index + 1)

/** Every version has one entry, whose data is that version. */
const entries = (after: number, through: number) =>
  versions(after, through).map((version) => ({ state_version: version, now_ms: 10 * version, data: version }))

const snapshot = (after: number, through: number) => ({
  version: through + 1,
  state_version: through,
  state: through,
  log: { after, through, entries: entries(after, through) },
})

function page(query: string, size = 100): Reply {
  const after = Number(new URLSearchParams(query).get('after'))
  const through = Math.min(after + size, serverVersion)
  return [200, { entries: entries(after, through), through, has_more: through < serverVersion }]
}

function serveLog(respond: (query: string) => Reply | Promise<Reply>): void {
  game.respond = (_host, { action, query }) => (action === 'log' ? respond(query) : [200, MATCH])
}

async function start(first: object = snapshot(0, 2)): Promise<void> {
  game = new VirtualMatch(['eu'], first)
  serverVersion = 2
  serveLog(page)
  await game.pass(1_000)
}

function feed(after: number, through: number, fields: object = {}): void {
  serverVersion = through
  game.feed({ ...snapshot(after, through), ...fields })
}

function listen(): unknown[] {
  const received: unknown[] = []
  game.match.on('log', ({ data }) => received.push(data))
  return received
}

const readAll = (log: AsyncIterable<LogEntry>) => Array.fromAsync(log, ({ data }) => data)
const fetches = () => game.sent('log').map(({ query }) => query)

describe('the log event', () => {
  it('[CLIENT-800] has no history, and precedes the change of its version', async () => {
    await start()
    const events: unknown[] = []
    game.match.on('change', ({ state }) => events.push(state))
    game.match.on('log', (entry) => events.push(entry))

    feed(0, 3)
    await game.pass(100)

    expect(events).toEqual([2, { data: 3, stateVersion: 3, nowMs: 30 }, 3])
  })

  it('[CLIENT-800] delivers each entry once if messages and responses overlap or arrive late', async () => {
    await start()
    const received = listen()

    feed(1, 4)
    game.respond = () => [200, { ...MATCH, ...snapshot(0, 6) }]
    await game.match.move(1)
    feed(4, 5)
    game.socket.receive({ type: 'state', match_id: 'm', ...snapshot(5, 7) })
    game.socket.receive({ type: 'state', match_id: 'm', ...snapshot(5, 7) })
    await game.pass(100)

    expect(received).toEqual(versions(2, 7))
    expect(fetches()).toEqual([])
  })

  it('[CLIENT-800] delivers all entries of one version, in order', async () => {
    await start()
    const received = listen()
    const sameVersion = ['a', 'b'].map((data) => ({ state_version: 3, now_ms: 0, data }))

    feed(2, 3, { log: { after: 2, through: 3, entries: sameVersion } })
    await game.pass(100)

    expect(received).toEqual(['a', 'b'])
  })

  it('[CLIENT-800] needs no request if the first entry comes late in the match', async () => {
    await start({})
    const received = listen()

    game.feed({ version: 6, state_version: 5, state: 5 })
    feed(5, 6)
    await game.pass(100)

    expect([received, fetches()]).toEqual([[6], []])
  })

  it('[CLIENT-800] has no history if the first snapshot lacks a state', async () => {
    await start({ ...snapshot(0, 2), state_version: undefined, state: undefined })
    const received = listen()

    feed(0, 3)
    await game.pass(100)

    expect(received).toEqual([3])
  })
})

describe('a gap', () => {
  it('[CLIENT-801] is fetched in pages after a reconnect, and does not delay the state', async () => {
    await start()
    const received = listen()
    serveLog((query) => delayed(300, page(query, 4)))
    game.socket.closeWith(1006)
    await game.pass(2_000)

    feed(9, 10)
    await game.pass(100)
    expect([game.match.state, received]).toEqual([10, []])

    await game.pass(1_000)
    expect(received).toEqual(versions(2, 10))
    expect(fetches()).toEqual(['?after=2&user_id=ann', '?after=6&user_id=ann'])
  })

  it('[CLIENT-801] takes one request, even if more entries arrive meanwhile', async () => {
    await start()
    const received = listen()
    serveLog((query) => delayed(400, page(query)))

    for (const version of versions(5, 15)) {
      feed(version - 1, version)
      await game.pass(100)
    }

    expect(received).toEqual(versions(2, 15))
    expect(fetches()).toHaveLength(1)
  })

  it('[CLIENT-801] is retried within the budget until an outage is over, even if the match has ended', async () => {
    await start()
    const received = listen()
    serveLog(() => UNAVAILABLE)

    feed(5, 6, { status: 'ended', end_reason: 'finished' })
    await game.pass(200_000)
    // The budget starts with 10 tokens, and gains one every 5 s.
    expect(fetches().length).toBeLessThanOrEqual(1 + 10 + 40)
    expect(received).toEqual([])

    serveLog(page)
    await game.pass(15_000)
    expect(received).toEqual(versions(2, 6))
  })

  it.each<[string, Reply]>([
    ['is rejected', [404, { code: 'match_not_found' }]],
    ['makes no progress', [200, { entries: [], through: 2, has_more: false }]],
  ])('[CLIENT-801] waits for the next snapshot if its request %s five times', async (_name, reply) => {
    await start()
    const received = listen()
    game.respond = (_host, { action }) => (action === 'log' ? reply : UNAVAILABLE)

    feed(5, 6)
    await game.pass(1_000)
    expect(fetches().length).toBeLessThanOrEqual(2)
    await game.pass(60_000)
    expect([received, fetches().length]).toEqual([[], 5])

    serveLog(page)
    feed(6, 7)
    await game.pass(100)
    expect(received).toEqual(versions(2, 7))
  })

  it('[CLIENT-801] is skipped without a listener', async () => {
    await start()
    feed(5, 6)
    const received = listen()
    feed(6, 7)
    await game.pass(100)

    expect([received, fetches()]).toEqual([[7], []])
  })

  it.each(['the listener is removed', 'the client disconnects'])(
    '[CLIENT-801] is not retried once %s',
    async (cause) => {
      await start()
      const stopListening = game.match.on('log', () => {})
      serveLog(() => UNAVAILABLE)
      feed(5, 6)
      await game.pass(1_000)

      if (cause === 'the listener is removed') stopListening()
      else game.session.disconnect()
      await game.pass(5_000)
      const count = fetches().length
      await game.pass(60_000)

      expect(fetches()).toHaveLength(count)
    },
  )
})

describe('readLog', () => {
  it('[CLIENT-802] and a listener from the same tick get every entry exactly once', async () => {
    await start()
    serveLog((query) => page(query, 3))
    feed(2, 4)
    const received = listen()
    const log = game.match.readLog()

    feed(4, 8)

    expect(await readAll(log)).toEqual(versions(0, 4))
    expect(received).toEqual(versions(4, 8))
  })

  it('[CLIENT-802] leaves an open gap to the listener', async () => {
    await start()
    const received = listen()
    feed(5, 6)

    expect(await readAll(game.match.readLog())).toEqual([1, 2])
    await game.pass(100)
    expect(received).toEqual(versions(2, 6))
  })

  it('[CLIENT-802] starts above `after`, and works after the match and the session have ended', async () => {
    await start()
    feed(5, 6, { status: 'ended', end_reason: 'finished' })
    game.session.disconnect()

    expect(await readAll(game.match.readLog({ after: 3 }))).toEqual([4, 5, 6])
    expect(await readAll(game.match.readLog({ after: 99 }))).toEqual([])
  })

  it('[CLIENT-802] makes no request if the match has logged nothing', async () => {
    await start({ state_version: 7, state: 7 })

    expect([await readAll(game.match.readLog()), fetches()]).toEqual([[], []])
  })

  it("[CLIENT-802] rejects with the server's problem", async () => {
    await start()
    serveLog(() => [404, { code: 'match_not_found' }])

    await expect(readAll(game.match.readLog())).rejects.toMatchObject({ code: 'match_not_found' })
  })

  it.each([-1, 1.5, NaN, '1', null])('[CLIENT-10] rejects the cursor %p', async (after) => {
    await start()

    expect(() => game.match.readLog({ after: after as number })).toThrow('after must be an integer')
  })
})

it('[CLIENT-804] a match has its turn and summary, and shows whether its log is full', async () => {
  await start()
  const { match } = game
  const turns: unknown[] = []
  match.on('change', () => turns.push(match.turn))
  await game.pass(100)
  expect([match.summary, match.isLogTruncated]).toEqual([null, false])

  const report = { summary: { score: 1 }, log_truncated: true }
  feed(2, 3, { ...report, turn: ['ann'] })
  await game.pass(100)
  expect([match.summary, match.isLogTruncated]).toEqual([{ score: 1 }, true])

  feed(2, 3, { ...report, version: 5, turn: [], status: 'ended', end_reason: 'expired' })
  await game.pass(100)
  expect(turns).toEqual([[], ['ann'], []])
})

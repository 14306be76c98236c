import { describe, expect, it } from '@jest/globals'
import { MAX_OPEN_SEATS } from '#src/backend/matches/async/async-match.ts'
import { Client } from '#support/backend/feeds-fixture.ts'
import { largeMatchServer } from '#support/backend/large-matches.ts'

/** 400 kbit/s. */
const BYTES_PER_MS = 50
const STEP_MS = 200

/** A client behind a proxy that buffers everything, so the server's send buffer is always empty. */
class SlowClient extends Client {
  readonly #inFlight: { bytes: number; readonly arrive: () => void }[] = []

  override send(text: string): void {
    this.#inFlight.push({ bytes: Buffer.byteLength(text), arrive: () => super.send(text) })
  }

  override ping(): void {
    this.#inFlight.push({ bytes: 0, arrive: () => super.ping() })
  }

  download(bytes: number): void {
    let remaining = bytes
    for (let first = this.#inFlight[0]; first; first = this.#inFlight[0]) {
      const part = Math.min(first.bytes, remaining)
      first.bytes -= part
      remaining -= part
      if (first.bytes > 0) return
      this.#inFlight.shift()?.arrive()
    }
  }

  /** Returns the number of moves in the latest view of a match. */
  movesIn(matchId: string): number | undefined {
    const matches = this.messages.map(({ match }) => Object(match))
    return matches.findLast((match) => match.match_id === matchId && match.state)?.state.moves
  }
}

async function connectAlice() {
  const server = largeMatchServer()
  const alice = await server.connect('alice', new SlowClient())

  /** Lets time pass, and calls `eachStep` five times per second. */
  async function run(durationMs: number, eachStep?: () => unknown): Promise<void> {
    for (let elapsedMs = 0; elapsedMs < durationMs; elapsedMs += STEP_MS) {
      await eachStep?.()
      await server.advance(STEP_MS)
      alice.download(STEP_MS * BYTES_PER_MS)
    }
  }

  async function startAsyncMatches(count: number): Promise<string[]> {
    const ids: string[] = []
    while (ids.length < count) ids.push(await server.startLobby('daily', 'alice', 'bob'))
    return ids
  }

  return { ...server, alice, run, startAsyncMatches }
}

describe('a player with views of 64 KiB at 400 kbit/s', () => {
  it('[LIVE-1960] stays a few views behind an opponent who moves five times per second', async () => {
    const { alice, startLobby, move, run } = await connectAlice()
    const matchId = await startLobby('live', 'alice', 'bob')

    await run(12_000, () => move('bob', matchId))
    alice.say({ type: 'move', match_id: matchId, update_id: 'one', state_version: 1, move: 'play' })
    await run(5_000, () => move('bob', matchId))
    expect(alice.rawMessages).toContainEqual({ type: 'move_applied', update_id: 'one' })

    await run(4_000)
    expect([alice.movesIn(matchId), alice.closed]).toEqual([86, undefined])
  })

  it('[LIVE-1961] gets all 50 asynchronous matches on one connection, although they change meanwhile', async () => {
    const { alice, startAsyncMatches, move, run } = await connectAlice()
    const ids = await startAsyncMatches(MAX_OPEN_SEATS)

    alice.say({ type: 'watch_matches', ids, list: true })
    await run(3_000)
    for (const [index, id] of ids.entries()) await move('bob', id, index % 2 ? 'end' : 'play')
    // The views take 66 s, and a few are sent twice.
    await run(75_000)
    expect(alice.closed).toBeUndefined()
    expect(ids.map((id) => alice.movesIn(id))).toEqual(ids.map(() => 1))
  })

  it('[LIVE-1961] gets asynchronous matches while a live match fills the link', async () => {
    const { alice, startAsyncMatches, startLobby, move, run } = await connectAlice()
    const ids = await startAsyncMatches(3)
    const liveId = await startLobby('live', 'alice', 'bob')
    await run(2_000, () => move('bob', liveId))

    alice.say({ type: 'watch_matches', ids })
    await run(14_000, () => move('bob', liveId))
    expect([ids.map((id) => alice.movesIn(id)), alice.closed]).toEqual([[0, 0, 0], undefined])
  })

  it('[LIVE-1961] does not get a waiting match that it no longer watches', async () => {
    const { alice, startAsyncMatches, run } = await connectAlice()
    const ids = await startAsyncMatches(6)
    await run(8_000)
    alice.messages.length = 0

    alice.say({ type: 'watch_matches', ids })
    await run(STEP_MS)
    alice.say({ type: 'watch_matches', ids: ids.toSpliced(4, 1) })
    await run(10_000)
    expect(ids.map((id) => alice.movesIn(id))).toEqual([0, 0, 0, 0, undefined, 0])
  })
})

describe('a player who stops reading', () => {
  it('[LIVE-6] is disconnected, even if the send buffer is empty and the client keeps sending', async () => {
    const { alice, startLobby, move, advance } = await connectAlice()
    const matchId = await startLobby('live', 'alice', 'bob')

    for (let second = 0; second < 15; second++) {
      alice.say({ type: 'ping' })
      await move('bob', matchId)
      await advance(1_000)
    }
    expect(alice.closed).toMatchObject({ code: 1013 })
  })

  it('[LIVE-444] is disconnected as soon as the responses to its moves exceed the backlog', async () => {
    const { alice, startAsyncMatches, advance } = await connectAlice()
    const [matchId] = await startAsyncMatches(1)

    alice.unsentBytes = Infinity
    for (let count = 0; count < 5; count++) {
      alice.say({ type: 'move', match_id: matchId, update_id: `${count}`, state_version: 1, move: 'play' })
      await advance(500)
    }
    expect(alice.closed).toMatchObject({ code: 1013 })
  })
})

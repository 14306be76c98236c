import { describe, expect, it } from '@jest/globals'
import { MAX_MOVES_KEPT, type Session } from '../../../src/backend/sessions/session.ts'
import { type OpenStores, type Servers, useServers } from '../contract-servers.ts'
import { times } from './parallel.ts'

const PARALLEL = 40
const RACES = 20
const TTL_MS = 60_000

export function moveRules(open: OpenStores): void {
  describe('moves', () => {
    const servers = useServers(open, { policy: 'resume', ttlMs: TTL_MS })
    singleMoves(servers)
    historyOfMoves(servers)
    racingMoves(servers)
  })
  describe('moves under the replace policy', () => {
    const servers = useServers(open, { policy: 'replace', ttlMs: 0 })

    it('[SES-32] replacing a session during a move ends that session in its current region', async () => {
      const { first, second, command, newRegion } = servers()
      await Promise.all(
        times(RACES, async () => {
          const { session } = await first.start(command())
          const { sessionId, userId } = session
          const to = newRegion()
          const next = command({ userId })
          const [moved] = await Promise.all([second.move(sessionId, to), first.start(next)])
          const ended = await second.find(sessionId)
          expect(ended).toMatchObject({ status: 'exited', region: moved?.hasMoved ? to : session.region })
          expect(await first.find(next.sessionId)).toMatchObject({ status: 'active', region: next.region })
          await expectActive(servers(), to, [])
        }),
      )
    })
  })
}

/** Polls, because region lists and counts can lag. */
async function expectActive(
  { first, second, eventually }: Servers,
  region: string,
  sessions: readonly (Session | undefined)[],
): Promise<void> {
  const listed = () => second.activeSessions(region)
  expect(await eventually(listed, ({ length }) => length === sessions.length)).toEqual(sessions)
  const count = () => first.countActive(region)
  expect(await eventually(count, (found) => found === sessions.length)).toBe(sessions.length)
}

function singleMoves(servers: () => Servers): void {
  it('[SES-31] a moved session appears only in its new region and is otherwise unchanged', async () => {
    const { first, second, command, newRegion } = servers()
    const { session } = await first.start(command())
    const { sessionId, userId, region: from } = session
    const to = newRegion()
    const atMs = session.startedAtMs + 5
    const expected = {
      ...session,
      region: to,
      homeRegion: to,
      epoch: 1,
      version: 2,
      lastMove: { from, to, atMs },
    }
    expect(await second.move(sessionId, to, { nowMs: atMs })).toEqual({ hasMoved: true, session: expected })
    for (const server of [first, second]) {
      expect(await server.find(sessionId)).toEqual(expected)
      expect(await server.userSessions(userId)).toEqual([expected])
    }
    await expectActive(servers(), to, [expected])
    await expectActive(servers(), from, [])
    expect(await first.start(command({ userId }))).toEqual({ outcome: 'resumed', session: expected })
  })

  it('[SES-31] a move has no effect if the target is the current region or the source is wrong', async () => {
    const { first, second, command, newRegion } = servers()
    const { session } = await first.start(command())
    const { sessionId, region } = session
    const unchanged = { hasMoved: false, session }
    expect(await second.move(sessionId, region)).toEqual(unchanged)
    expect(await second.move(sessionId, newRegion(), { from: newRegion() })).toEqual(unchanged)
    expect(await first.move(sessionId, newRegion(), { from: region })).toMatchObject({ hasMoved: true })
    expect(await first.move(command().sessionId, region)).toBeUndefined()
  })

  it('[DRAIN-483] automatic moves keep the home region', async () => {
    const { first, second, command, newRegion } = servers()
    const { sessionId, region: homeRegion } = (await first.start(command())).session
    const fallback = newRegion()
    await first.move(sessionId, fallback, { from: homeRegion })
    await second.move(sessionId, newRegion(), { from: fallback })
    expect(await first.find(sessionId)).toMatchObject({ epoch: 2, homeRegion })
  })

  it('[SES-32] an ended session cannot be moved', async () => {
    const { first, second, command, newRegion } = servers()
    const { session } = await first.start(command())
    const { sessionId, startedAtMs } = session
    const ended = await first.exit(sessionId, startedAtMs + 1)
    const to = newRegion()
    expect(await second.move(sessionId, to)).toEqual({ hasMoved: false, session: ended?.session })
    expect(await first.find(sessionId)).toEqual(ended?.session)
    await expectActive(servers(), to, [])
  })

  it('[SES-25] a move detects an expired session, and does not extend an active one', async () => {
    const { first, second, command, newRegion } = servers()
    const one = (await first.start(command())).session
    const endMs = one.startedAtMs + TTL_MS
    const over = { status: 'expired', exitedAtMs: endMs, region: one.region, epoch: 0 }
    const late = await second.move(one.sessionId, newRegion(), { nowMs: endMs })
    expect(late).toMatchObject({ hasMoved: false, session: over })

    const other = (await first.start(command())).session
    const seenMs = other.startedAtMs + TTL_MS - 1_000
    await second.move(other.sessionId, newRegion())
    await first.keepAlive(other.sessionId, seenMs)
    const moved = await second.move(other.sessionId, newRegion(), { nowMs: seenMs + 1 })
    expect(moved).toMatchObject({ hasMoved: true, session: { epoch: 2 } })
    expect(await first.find(other.sessionId, seenMs + TTL_MS - 1)).toEqual(moved?.session)
    const expired = { status: 'expired', exitedAtMs: seenMs + TTL_MS, epoch: 2 }
    expect(await first.find(other.sessionId, seenMs + TTL_MS)).toMatchObject(expired)
  })
}

function historyOfMoves(servers: () => Servers): void {
  it(`[SES-31] a session keeps its last ${MAX_MOVES_KEPT} moves, even after it ends`, async () => {
    const { first, second, command, newRegion } = servers()
    const { session } = await first.start(command())
    const { sessionId, startedAtMs } = session
    expect(await first.listMoves(sessionId)).toEqual([])
    const [here, there] = [newRegion(), newRegion()]
    for (let epoch = 1; epoch <= MAX_MOVES_KEPT + 2; epoch++) {
      const server = epoch % 3 === 0 ? first : second
      await server.move(sessionId, epoch % 2 === 0 ? here : there, { nowMs: startedAtMs + epoch })
    }
    await first.exit(sessionId, startedAtMs + 100)
    const moves = times(MAX_MOVES_KEPT, (index) => {
      const epoch = MAX_MOVES_KEPT + 2 - index
      const [from, to] = epoch % 2 === 0 ? [there, here] : [here, there]
      return { from, to, atMs: startedAtMs + epoch }
    })
    expect(await second.listMoves(sessionId)).toEqual(moves)
    for (const region of [here, there]) await expectActive(servers(), region, [])
  })
}

function racingMoves(servers: () => Servers): void {
  it(`[SES-32] only one of ${PARALLEL} concurrent moves from the same region takes effect across two servers`, async () => {
    const { first, second, command, newRegion } = servers()
    const { session } = await first.start(command())
    const { sessionId, region: from } = session
    const results = await Promise.all(
      times(PARALLEL, (index) => (index % 2 === 0 ? first : second).move(sessionId, newRegion(), { from })),
    )
    expect(results.filter((result) => result?.hasMoved)).toHaveLength(1)
    const now = await first.find(sessionId)
    expect(now).toMatchObject({ epoch: 1, version: 2 })
    for (const result of results) expect(result?.session).toEqual(now)
    await expectActive(servers(), now?.region ?? '', [now])
    await expectActive(servers(), from, [])
  })

  it('[SES-32] a session that moves during its exit ends once, in one region', async () => {
    const { first, second, command, newRegion } = servers()
    const [from, to] = [newRegion(), newRegion()]
    await Promise.all(
      times(RACES, async () => {
        const start = command({ region: from })
        const { sessionId, nowMs } = start
        await first.start(start)
        const [moved, exit] = await Promise.all([
          second.move(sessionId, to, { nowMs: nowMs + 1 }),
          first.exit(sessionId, nowMs + 2),
        ])
        expect(exit).toMatchObject({ outcome: 'ended', session: { exitedAtMs: nowMs + 2 } })
        expect(await second.find(sessionId)).toEqual(exit?.session)
        expect(exit?.session.region).toBe(moved?.hasMoved ? to : from)
      }),
    )
    for (const region of [from, to]) await expectActive(servers(), region, [])
  })
}

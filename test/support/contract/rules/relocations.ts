import { describe, expect, it } from '@jest/globals'
import { MAX_RELOCATIONS_KEPT, type Session } from '#src/backend/sessions/session.ts'
import { type OpenStores, type Servers, useServers } from '../contract-servers.ts'
import { times } from './parallel.ts'

const PARALLEL = 40
const RACES = 20
const TTL_MS = 60_000

export function relocationRules(open: OpenStores): void {
  describe('relocations', () => {
    const servers = useServers(open, { policy: 'resume', ttlMs: TTL_MS })
    singleRelocations(servers)
    historyOfRelocations(servers)
    racingRelocations(servers)
  })
  describe('relocations under the replace policy', () => {
    const servers = useServers(open, { policy: 'replace', ttlMs: 0 })

    it('[SES-32] replacing a session during a relocation ends that session in its current region', async () => {
      const { first, second, command, newRegion } = servers()
      await Promise.all(
        times(RACES, async () => {
          const { session } = await first.start(command())
          const { sessionId, userId } = session
          const to = newRegion()
          const next = command({ userId })
          const [relocated] = await Promise.all([second.relocate(sessionId, to), first.start(next)])
          const ended = await second.find(sessionId)
          expect(ended).toMatchObject({
            status: 'exited',
            region: relocated?.hasRelocated ? to : session.region,
          })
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

function singleRelocations(servers: () => Servers): void {
  it('[SES-31] a relocated session appears only in its new region and is otherwise unchanged', async () => {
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
      lastRelocation: { from, to, atMs },
    }
    expect(await second.relocate(sessionId, to, { nowMs: atMs })).toEqual({
      hasRelocated: true,
      session: expected,
    })
    for (const server of [first, second]) {
      expect(await server.find(sessionId)).toEqual(expected)
      expect(await server.userSessions(userId)).toEqual([expected])
    }
    await expectActive(servers(), to, [expected])
    await expectActive(servers(), from, [])
    expect(await first.start(command({ userId }))).toEqual({ outcome: 'resumed', session: expected })
  })

  it('[SES-31] a relocation has no effect if the target is the current region or the source is wrong', async () => {
    const { first, second, command, newRegion } = servers()
    const { session } = await first.start(command())
    const { sessionId, region } = session
    const unchanged = { hasRelocated: false, session }
    expect(await second.relocate(sessionId, region)).toEqual(unchanged)
    expect(await second.relocate(sessionId, newRegion(), { from: newRegion() })).toEqual(unchanged)
    expect(await first.relocate(sessionId, newRegion(), { from: region })).toMatchObject({
      hasRelocated: true,
    })
    expect(await first.relocate(command().sessionId, region)).toBeUndefined()
  })

  it('[DRAIN-483] automatic relocations keep the home region', async () => {
    const { first, second, command, newRegion } = servers()
    const { sessionId, region: homeRegion } = (await first.start(command())).session
    const fallback = newRegion()
    await first.relocate(sessionId, fallback, { from: homeRegion })
    await second.relocate(sessionId, newRegion(), { from: fallback })
    expect(await first.find(sessionId)).toMatchObject({ epoch: 2, homeRegion })
  })

  it('[SES-32] an ended session cannot be relocated', async () => {
    const { first, second, command, newRegion } = servers()
    const { session } = await first.start(command())
    const { sessionId, startedAtMs } = session
    const ended = await first.exit(sessionId, startedAtMs + 1)
    const to = newRegion()
    expect(await second.relocate(sessionId, to)).toEqual({ hasRelocated: false, session: ended?.session })
    expect(await first.find(sessionId)).toEqual(ended?.session)
    await expectActive(servers(), to, [])
  })

  it('[SES-25] a relocation detects an expired session, and does not extend an active one', async () => {
    const { first, second, command, newRegion } = servers()
    const one = (await first.start(command())).session
    const endMs = one.startedAtMs + TTL_MS
    const over = { status: 'expired', exitedAtMs: endMs, region: one.region, epoch: 0 }
    const late = await second.relocate(one.sessionId, newRegion(), { nowMs: endMs })
    expect(late).toMatchObject({ hasRelocated: false, session: over })

    const other = (await first.start(command())).session
    const seenMs = other.startedAtMs + TTL_MS - 1_000
    await second.relocate(other.sessionId, newRegion())
    await first.keepAlive(other.sessionId, seenMs)
    const relocated = await second.relocate(other.sessionId, newRegion(), { nowMs: seenMs + 1 })
    expect(relocated).toMatchObject({ hasRelocated: true, session: { epoch: 2 } })
    expect(await first.find(other.sessionId, seenMs + TTL_MS - 1)).toEqual(relocated?.session)
    const expired = { status: 'expired', exitedAtMs: seenMs + TTL_MS, epoch: 2 }
    expect(await first.find(other.sessionId, seenMs + TTL_MS)).toMatchObject(expired)
  })
}

function historyOfRelocations(servers: () => Servers): void {
  it(`[SES-31] a session keeps its last ${MAX_RELOCATIONS_KEPT} relocations, even after it ends`, async () => {
    const { first, second, command, newRegion } = servers()
    const { session } = await first.start(command())
    const { sessionId, startedAtMs } = session
    expect(await first.listRelocations(sessionId)).toEqual([])
    const [here, there] = [newRegion(), newRegion()]
    for (let epoch = 1; epoch <= MAX_RELOCATIONS_KEPT + 2; epoch++) {
      const server = epoch % 3 === 0 ? first : second
      await server.relocate(sessionId, epoch % 2 === 0 ? here : there, { nowMs: startedAtMs + epoch })
    }
    await first.exit(sessionId, startedAtMs + 100)
    const relocations = times(MAX_RELOCATIONS_KEPT, (index) => {
      const epoch = MAX_RELOCATIONS_KEPT + 2 - index
      const [from, to] = epoch % 2 === 0 ? [there, here] : [here, there]
      return { from, to, atMs: startedAtMs + epoch }
    })
    expect(await second.listRelocations(sessionId)).toEqual(relocations)
    for (const region of [here, there]) await expectActive(servers(), region, [])
  })
}

function racingRelocations(servers: () => Servers): void {
  it(`[SES-32] only one of ${PARALLEL} concurrent relocations from the same region takes effect across two servers`, async () => {
    const { first, second, command, newRegion } = servers()
    const { session } = await first.start(command())
    const { sessionId, region: from } = session
    const results = await Promise.all(
      times(PARALLEL, (index) =>
        (index % 2 === 0 ? first : second).relocate(sessionId, newRegion(), { from }),
      ),
    )
    expect(results.filter((result) => result?.hasRelocated)).toHaveLength(1)
    const now = await first.find(sessionId)
    expect(now).toMatchObject({ epoch: 1, version: 2 })
    for (const result of results) expect(result?.session).toEqual(now)
    await expectActive(servers(), now?.region ?? '', [now])
    await expectActive(servers(), from, [])
  })

  it('[SES-32] a session that relocates during its exit ends once, in one region', async () => {
    const { first, second, command, newRegion } = servers()
    const [from, to] = [newRegion(), newRegion()]
    await Promise.all(
      times(RACES, async () => {
        const start = command({ region: from })
        const { sessionId, nowMs } = start
        await first.start(start)
        const [relocated, exit] = await Promise.all([
          second.relocate(sessionId, to, { nowMs: nowMs + 1 }),
          first.exit(sessionId, nowMs + 2),
        ])
        expect(exit).toMatchObject({ outcome: 'ended', session: { exitedAtMs: nowMs + 2 } })
        expect(await second.find(sessionId)).toEqual(exit?.session)
        expect(exit?.session.region).toBe(relocated?.hasRelocated ? to : from)
      }),
    )
    for (const region of [from, to]) await expectActive(servers(), region, [])
  })
}

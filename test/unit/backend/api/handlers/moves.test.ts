// Tests the deadline, priority and budget with which a move reaches its match. The match never responds by itself.
import { ServerResponse } from 'node:http'
import { afterEach, describe, expect, it, jest } from '@jest/globals'
import type { MoveOptions } from '#src/backend/matches/match-service.ts'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import type { Deadline } from '#src/base/runtime-port.ts'
import type { Caller } from '#src/platform/http/callers.ts'
import { bearer, JSON_HEADERS } from '#support/backend/api-fixture.ts'
import { ALICE, matchServer } from '#support/backend/match-fixture.ts'
import { serveInMemory } from '#support/simulation/world/sim-http.ts'

const OPERATOR = { kind: 'operator', name: 'olga', readOnly: false } as const

interface Call extends MoveOptions {
  readonly deadline: Deadline
  readonly fail: () => void
}

afterEach(() => void jest.restoreAllMocks())

/** Only alice is known to be in a match. */
async function createServer() {
  const server = matchServer()
  const { appDeps, runtime, advance } = server
  const matchId = runtime.newId()
  await advance(0)

  const calls: Call[] = []
  appDeps.matches.isKnownMember = (_matchId, userId) => userId === 'alice'
  appDeps.matches.move = (_matchId, _move, { deadline }, options) =>
    new Promise((_resolve, reject) => {
      calls.push({ deadline, ...options, fail: () => reject(new StoreUnavailableError('no connection')) })
    })

  async function send(userId: string, fields: object = {}, caller = { kind: 'player', userId } as Caller) {
    const move = { type: 'move', match_id: matchId, update_id: 'one', state_version: 1, move: 1, ...fields }
    const budget = appDeps.rateLimiter.openBudget(caller)
    const socket = { caller, budget, userId, address: '', isClosed: () => false }
    void appDeps.moves.handleMessage({ ...socket, text: JSON.stringify(move) })
    await advance(0)
  }

  /** Sends alice's move without an `update_id`, and returns the function that hangs up. */
  async function post(): Promise<() => void> {
    let hangUp = () => {}
    const callCount = calls.length
    void serveInMemory(server.app).handle({
      method: 'POST',
      target: `/game/matches/${matchId}/moves`,
      headers: { host: 'localhost', ...JSON_HEADERS, ...bearer(ALICE) },
      body: JSON.stringify({ state_version: 1, move: 1 }),
      onDisconnect: (disconnect) => (hangUp = disconnect),
    })
    for (let turn = 0; turn < 10 && calls.length === callCount; turn++) await advance(1)
    return hangUp
  }
  return { ...server, calls, send, post }
}

describe("a player's moves", () => {
  it.each([
    ['alice', 'high'],
    ['mallory', undefined],
  ])(
    '[LOAD-2304] from %s have a minute for the first one in flight, and 5 s for any other',
    async (userId, priority) => {
      const { send, calls } = await createServer()
      await send(userId)
      await send(userId, { update_id: 'two' })

      expect(
        calls.map(({ deadline, isPatient }) => [deadline.remainingMs(), isPatient, deadline.priority]),
      ).toEqual([
        [60_000, true, undefined],
        [5_000, undefined, priority],
      ])
    },
  )

  it("are paid from the player's byte budget", async () => {
    const { send, calls } = await createServer()
    await send('alice')
    await send('alice', { update_id: 'two' })

    const owner = expect.stringContaining('alice')
    expect(calls.map(({ deadline }) => deadline.budget?.owner)).toEqual([owner, owner])
  })

  it('[LOAD-2304] skip the backlog only if they come from a member or from the backend', async () => {
    const { send, calls, appDeps } = await createServer()
    const admitMove = jest.spyOn(appDeps.loadShedder, 'admitMove').mockResolvedValue()
    await send('alice')
    await send('mallory')
    await send('bob', {}, OPERATOR)

    for (const { admit } of calls) await admit?.()
    expect(admitMove.mock.calls.map(([, { hasPriority }]) => hasPriority)).toEqual([true, false, true])
  })
})

describe('a copy of a move', () => {
  it('[LOAD-1741] waits for the original while that is pending, and is tried again after it has failed', async () => {
    const { send, calls, advance } = await createServer()
    await send('alice')
    await send('alice')
    expect(calls).toHaveLength(1)

    calls[0]?.fail()
    await advance(0)
    await send('alice')
    expect(calls).toHaveLength(2)
  })

  it('[LOAD-1741] needs the same player, the same match and an ID', async () => {
    const { send, post, calls, runtime } = await createServer()
    await post()
    await post()
    await send('bob')
    await send('cid')
    await send('bob', { match_id: runtime.newId() })

    expect(calls).toHaveLength(5)
  })
})

describe('a move that waits', () => {
  it('counts as abandoned after 30 s, when its client sends it again', async () => {
    const { send, calls, advance } = await createServer()
    await send('alice')
    await advance(29_999)
    expect(calls[0]?.isAbandoned?.()).toBe(false)

    await advance(1)
    expect(calls[0]?.isAbandoned?.()).toBe(true)
  })

  it('keeps its HTTP connection for 65 s, and counts as abandoned once that closes', async () => {
    const { post, calls } = await createServer()
    const setTimeout = jest.spyOn(ServerResponse.prototype, 'setTimeout')
    const hangUp = await post()
    expect([setTimeout.mock.lastCall, calls[0]?.isAbandoned?.()]).toEqual([[65_000], false])

    hangUp()
    expect(calls[0]?.isAbandoned?.()).toBe(true)
  })

  it('[LOAD-1743] fails once the server has lost the store, unless it has waited for less than 3 s', async () => {
    const { send, calls, store, advance } = await createServer()
    const expired = () => calls.map(({ deadline }) => deadline.expired)
    await send('alice')
    await advance(5_000)
    expect(expired()).toEqual([false])

    store.check = () => Promise.reject(new StoreUnavailableError('no connection'))
    await advance(5_000)
    await send('bob')
    await advance(2_900)
    expect(expired()).toEqual([true, false])
    await advance(350)
    expect(expired()).toEqual([true, true])
  })
})

import { describe, expect, it, jest } from '@jest/globals'
import type { Rules } from '#src/backend/index.ts'
import { OutcomeUnknownError, StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { directRules } from '#support/direct-rules.ts'
import { createCluster } from '#support/backend/match-cluster.ts'

/** The state is the list of moves. */
const RULES: Rules<unknown[]> = {
  reduce: (state, event) => ({ state: event.type === 'move' ? [...(state ?? []), event.move] : [] }),
  view: (state) => state,
}

/** Starts a match between ann on the regional server and bob on the main server. */
async function startDuel() {
  const cluster = createCluster({ rules: directRules(RULES) })
  const { main, faults, sent, context } = cluster
  await cluster.advance(5_000)
  const ann = cluster.connect('ann')
  const bob = cluster.connectToMain('bob')
  const request = { queue: 'duel', skill: 0, pool: '', latenciesMs: { eu: 10 } }
  await main.appDeps.tickets.create({ userId: 'bob', request }, context())
  const match = await cluster.play('ann')
  await cluster.advance(3_000)

  sent.messages.length = 0
  sent.broadcasts.length = 0
  return {
    ...cluster,
    match,
    ann,
    read: jest.spyOn(faults.store, 'read'),
    write: jest.spyOn(faults.store, 'compareAndSet'),
    bobSees: (): unknown[] => Object(bob.latest()).match.state,
    bobMoves: (move: unknown) =>
      main.appDeps.matches.move(
        match.matchId,
        { userId: 'bob', moveJson: JSON.stringify(move), stateVersion: 0 },
        context(),
      ),
  }
}

it("[LOAD-502] an idle player's match costs at most 0.2 statements per second", async () => {
  // That leaves 0.1 for the poll of the player's session. `bench play` counts both on Cassandra.
  const { faults, advance, read, write } = await startDuel()
  const spies = [read, write, jest.spyOn(faults.store, 'putEntry')]
  await advance(120_000)

  const statements = spies.reduce((sum, spy) => sum + spy.mock.calls.length, 0)
  expect(statements / 2 / 120).toBeLessThanOrEqual(0.2)
})

describe('a move', () => {
  it('[LOAD-500] costs one write and one message, and no broadcast', async () => {
    const { match, bobMoves, bobSees, read, write, sent } = await startDuel()
    await match.move('ann', 1)
    expect(bobSees()).toEqual([1])
    await bobMoves(2)

    expect(read).not.toHaveBeenCalled()
    expect(write).toHaveBeenCalledTimes(2)
    expect(sent.messages).toHaveLength(2)
    expect(sent.broadcasts).toEqual([])
  })

  it('[LOAD-500] applies to the stored row if the followed row is stale', async () => {
    const { match, faults, bobMoves, bobSees } = await startDuel()
    faults.dropsEvents = true
    await match.move('ann', 1)
    await bobMoves(2)
    expect(bobSees()).toEqual([1, 2])
  })

  it.each([
    { lost: 1, broadcasts: [] },
    { lost: 2, broadcasts: ['bob'] },
  ])('reaches the opponent $lost s late if $lost messages are lost', async ({ lost, broadcasts }) => {
    const { match, faults, sent, advance, bobSees } = await startDuel()
    faults.lostMessages = lost
    await match.move('ann', 1)
    await advance(lost * 1_000)

    expect(bobSees()).toEqual([1])
    expect(sent.messages).toHaveLength(2)
    expect(sent.broadcasts).toEqual(broadcasts)
  })

  it('is not undone by a late copy of an earlier message', async () => {
    const { match, main, sent, advance, bobSees } = await startDuel()
    await match.move('ann', 1)
    await match.move('ann', 2)
    await advance(10)
    main.matches.receive(String(sent.messages[0]))
    expect(bobSees()).toEqual([1, 2])
  })

  it('is announced by its retry if the first announcement never arrived', async () => {
    const { match, faults, advance, bobSees } = await startDuel()
    faults.dropsEvents = true
    await match.move('ann', 1, 'id')
    await advance(2_500)
    expect(bobSees()).toEqual([])

    faults.dropsEvents = false
    await match.move('ann', 1, 'id')
    await advance(0)
    expect(bobSees()).toEqual([1])
  })

  it("is broadcast as a version if the opponent's server is unreachable", async () => {
    const { match, faults, sent } = await startDuel()
    faults.isMainAlive = false
    await match.move('ann', 1)
    expect(sent).toEqual({ messages: [], broadcasts: ['bob'] })
  })

  it('is read from the store, and counted, if its row is invalid', async () => {
    const { match, main, faults, sent, discards, advance, bobSees } = await startDuel()
    faults.dropsEvents = true
    await match.move('ann', 1)
    main.matches.receive(String(sent.messages[0]).replace('"running"', '"unknown"'))
    await advance(0)

    expect(bobSees()).toEqual([1])
    expect(discards).toEqual(['match_message'])
  })

  it('is read again after a failed read, even from a replica that lacks it', async () => {
    const { match, memory, read, context, advance, bobSees } = await startDuel()
    const before = await memory.read('matches', match.matchId, 'serial', context().deadline)
    read.mockImplementation(async (...args) => (args[2] === 'local' ? before : memory.read(...args)))
    read.mockRejectedValueOnce(new StoreUnavailableError('the store is down'))

    const move = '"'.repeat(8_000)
    await match.move('ann', move)
    await advance(2_000)
    expect(bobSees()).toEqual([move])
  })

  it('is read if its version is announced again during a read that misses it', async () => {
    const { match, main, memory, read, runtime, advance, bobSees } = await startDuel()
    const { version } = await match.get()
    read.mockImplementation((...args) =>
      memory.read(...args).then((row) => runtime.sleep(100).then(() => row)),
    )

    // This is what a write with an unknown outcome causes.
    main.matches.localMatches.open(match.matchId).hint(version + 1)
    await advance(50)
    const move = '"'.repeat(8_000)
    void match.move('ann', move)
    await advance(1_000)
    expect(bobSees()).toEqual([move])
  })

  it('is read from the store if its row does not fit into a message', async () => {
    const { match, sent, advance, read, bobSees } = await startDuel()
    // The row escapes each quotation mark twice.
    const move = '"'.repeat(8_000)
    await match.move('ann', move)
    await advance(0)

    expect(bobSees()).toEqual([move])
    expect(read).toHaveBeenCalledTimes(1)
    expect(sent.broadcasts).toEqual([])
  })
})

describe('a running match', () => {
  it('is polled every 10 s on each server', async () => {
    const { advance, read } = await startDuel()
    await advance(30_000)
    expect(read).toHaveBeenCalledTimes(2 * 3)
  })

  it("is polled within 2 s once the opponent's server is unreachable", async () => {
    const { advance, faults, bobMoves, ann } = await startDuel()
    Object.assign(faults, { dropsEvents: true, isMainAlive: false })
    await bobMoves(1)
    await advance(2_000)
    expect(ann.latest()).toMatchObject({ match: { state: [1] } })
  })
})

it('a move with an unknown outcome reaches the opponent without a retry', async () => {
  const { match, memory, write, advance, bobSees } = await startDuel()
  write.mockImplementationOnce(async (...args) => {
    await memory.compareAndSet(...args)
    throw new OutcomeUnknownError('the response was lost')
  })
  await expect(match.move('ann', 1)).rejects.toThrow(OutcomeUnknownError)
  await advance(0)
  expect(bobSees()).toEqual([1])
})

it('a player who repeats requests causes one more message', async () => {
  const { match, advance, sent } = await startDuel()
  await match.move('ann', 1, 'id')
  await match.leave('ann')
  for (let count = 0; count < 20; count++) {
    await match.move('ann', 1, 'id')
    await match.leave('ann')
    await advance(20)
  }
  expect(sent.messages.length).toBeLessThanOrEqual(3)
})

it('a new ticket reaches its player if the writer still has their dead socket', async () => {
  const { connect, connectToMain, put, advance } = createCluster()
  connect('ann')
  const feed = connectToMain('ann')
  await advance(3_000)
  await put('ann')
  await advance(0)
  expect(feed.latest()).toMatchObject({ status: 'waiting' })
})

import { describe, expect, it, jest } from '@jest/globals'
import { addTaskHookToDigests } from '#src/backend/hooks.ts'
import { directRules } from '#support/direct-rules.ts'
import { DUEL, testQueues } from '#support/memory-matches.ts'
import * as rules from '#support/tasks/rules.ts'
import { connectedMatch, taskCluster, unattendedMatch } from './fixture.ts'

describe('a task', () => {
  it('[TASK-1] reaches only the hook, and its answer reaches the player as a new state', async () => {
    const { match, calls, socket } = await connectedMatch()
    await match.move({ task: 'the rack' })
    expect(calls).toMatchObject([
      { matchId: match.matchId, queue: 'duel', players: [{ userId: 'ann', team: 0 }], task: 'the rack' },
    ])
    expect(JSON.stringify(socket.rawMessages)).not.toContain('the rack')

    await calls[0]?.answer()
    expect(socket.latest()).toMatchObject({ match: { state: ['the rack'] } })
    expect(calls[0]?.signal.aborted).toBe(false)
  })

  it('[TASK-1] starts only after its row is committed', async () => {
    const { match, calls, failStoreFor } = await connectedMatch()
    await failStoreFor(1_000, () => expect(match.move({ task: 'a' })).rejects.toThrow('the store is down'))
    expect(calls).toEqual([])
  })

  it('[TASK-1] of the start of a public match runs on the matcher', async () => {
    const { calls, put, connect, advance } = await taskCluster({ queue: { widenMs: 1_000 } })
    const socket = connect('ann')
    await put('ann', undefined, { dataJson: '"opening"' })
    await advance(3_000)
    expect(calls).toMatchObject([{ server: 'main', task: 'opening' }])

    await calls[0]?.answer()
    await advance(100)
    expect(socket.latest()).toMatchObject({ match: { state: ['opening'] } })
  })

  it('[TASK-1] of more than 4 KiB fails its event', async () => {
    const reduce = (state: unknown) => ({ state: [], task: state && 'é'.repeat(2_048) })
    const { match, errors } = await connectedMatch({ queue: { rules: directRules({ ...rules, reduce }) } })

    await expect(match.move({})).rejects.toMatchObject({ code: 'rules_failed' })
    expect(errors).toMatchObject([{ error: 'the task is 4098 bytes of JSON, but the limit is 4096 bytes' }])
  })

  it('[TASK-2] keeps running if the player reconnects, moves, or causes an identical task', async () => {
    const { match, calls, socket, connectToMain, main, advance } = await connectedMatch()
    await match.move({ task: { board: 1 } })
    socket.close()
    connectToMain('ann')
    await advance(5_000)

    await match.move({}, main)
    await match.move({ task: { board: 1 } }, main)
    await expect(match.move({ error: 'Not your turn.' }, main)).rejects.toThrow('Not your turn.')
    await match.move({ type: 'answer', answer: {} } as rules.Plan, main)
    expect([calls.length, await match.state()]).toEqual([1, []])

    await calls[0]?.answer()
    expect(await match.state()).toEqual([{ board: 1 }])
  })

  it.each([
    ['canceled', { task: null }],
    ['replaced', { task: 'b' }],
    ['ended with its match', { result: 'resigned' }],
  ])('[TASK-2] aborts its signal and drops its answer if it is %s', async (_how, plan) => {
    const { match, calls, errors } = await connectedMatch()
    await match.move({ task: 'a' })
    await match.move(plan)
    expect(calls[0]?.signal.aborted).toBe(true)

    await calls[0]?.answer()
    expect([await match.state(), errors]).toEqual([[], []])
  })

  it('[TASK-2] drops its answer if another server has replaced it unnoticed', async () => {
    const { match, calls, main } = await unattendedMatch()
    await match.move({ task: 'a' })
    await match.move({ task: 'b' }, main)
    expect(calls[0]?.signal.aborted).toBe(false)

    await calls[0]?.answer()
    expect(await match.state()).toEqual([])
    await calls[1]?.answer()
    expect(await match.state()).toEqual(['b'])
  })

  it('[TASK-2] aborts its signal on a server that does not follow the match', async () => {
    const { match, calls, main, advance } = await unattendedMatch()
    await match.move({ task: 'a' })
    await match.move({ task: null }, main)
    await advance(10_000)
    expect(calls[0]?.signal.aborted).toBe(true)
  })

  it('[TASK-2] has an answer that never overtakes a due timer', async () => {
    const { match, calls, advance } = await unattendedMatch()
    await match.move({ task: 'a', timerMs: 1_000 })
    await advance(2_000)
    expect(await match.state()).toEqual([])

    await calls[0]?.answer()
    expect(await match.state()).toEqual(['timer'])
  })
})

describe('the cost of tasks', () => {
  it.each([{}, { isAsync: true as const }])(
    '[TASK-5] is two runs per second, and 200 until the next move, if computers play each other in %j',
    async (queue) => {
      const { match, calls, warnings, advance } = await unattendedMatch({
        queue,
        onTask: () => ({ task: 'again' }),
      })
      await match.move({ task: 'again' })
      await advance(9_900)
      expect(calls).toHaveLength(20)

      await advance(300_000)
      await expect(match.move({ error: 'No.' })).rejects.toThrow('No.')
      expect(new Set(calls.map(({ id }) => id)).size).toBe(200)
      expect(await match.state()).toHaveLength(200)
      expect(warnings).toEqual([expect.stringContaining('200 tasks without a move')])

      await match.move({})
      expect(calls.length).toBeGreaterThan(200)
    },
  )

  it('[TASK-5] is two runs per second if a player keeps replacing the task through several servers', async () => {
    const { match, calls, main, regional, advance } = await connectedMatch()
    for (let task = 1; task <= 20; task++) {
      await match.move({ task }, task % 2 ? main : regional)
      await advance(240)
    }
    expect(calls.length).toBeLessThanOrEqual(10)

    await advance(1_000)
    expect(calls.map(({ task }) => task)).toContain(20)
  })

  it('[TASK-5] is 100 calls at once on a server, and the other matches wait in turn', async () => {
    const { calls, startAlone, advance } = await taskCluster()
    const matches = []
    for (let task = 0; task < 300; task++) {
      matches.push(await startAlone(`guest ${task}`))
      await matches[task]?.move({ task })
    }
    // The first hook ignores its signal, so it keeps its slot.
    for (const index of [0, 150]) await matches[index]?.move({ task: null })
    expect(calls).toHaveLength(100)

    for (const call of calls) await call.answer()
    await advance(1_000)
    expect(calls.map(({ task }) => task)).toEqual([...matches.keys()].filter((task) => task !== 150))
    expect(await matches.at(-1)?.state()).toEqual([299])
  })

  it('[TASK-5] is one call for each task, however long it waits', async () => {
    const onTask = (): Promise<object> => runtime.sleep(25_000).then(() => ({}))
    const { calls, startAlone, runtime, advance } = await taskCluster({ queue: { isAsync: true }, onTask })
    for (let task = 0; task < 30; task++) await (await startAlone(`guest ${task}`)).move({ task })

    await advance(200_000)
    expect([calls.length, new Set(calls.map(({ id }) => id)).size]).toEqual([30, 30])
  })

  it.each([
    ['a live task behind asynchronous ones', { isAsync: true as const }, {}, 10],
    ['an asynchronous task behind live ones', {}, { isAsync: true as const }, 100],
    [
      "an asynchronous task behind another queue's",
      { isAsync: true as const },
      { isAsync: true as const },
      10,
    ],
  ])('[TASK-5] does not include a wait for %s', async (_name, queue, otherMode, slots) => {
    const other = { name: 'other', ...otherMode }
    const { calls, startAlone } = await taskCluster({ queue, otherQueues: [other] })
    for (let task = 0; task <= slots; task++) await (await startAlone(`guest ${task}`)).move({ task })

    await (await startAlone('ann', other)).move({ task: 'other' })
    expect(calls.slice(slots)).toMatchObject([{ task: 'other' }])
  })

  it('[TASK-5] does not grow if a stale replica shows an answered task as pending', async () => {
    const { match, calls, faults, memory, context, advance } = await unattendedMatch()
    await match.move({ task: 'a' })
    const stale = await memory.read('matches', match.matchId, 'serial', context().deadline)
    await calls[0]?.answer({ task: 'b' })
    await calls[1]?.answer()
    await advance(5_000)

    faults.store.read = async (...args) => (args[1] === match.matchId ? stale : memory.read(...args))
    await expect(match.move({ error: 'No.' })).rejects.toThrow('No.')
    await advance(1_000)
    expect(calls).toHaveLength(2)
  })

  it('[TASK-6] is one write for each answer in a live match, and one reminder per minute', async () => {
    const { match, faults, advance } = await connectedMatch({ onTask: () => ({}) })
    const spies = (['read', 'compareAndSet', 'putEntry'] as const).map((name) =>
      jest.spyOn(faults.store, name),
    )
    for (let task = 1; task <= 30; task++) {
      await match.move({ task })
      await advance(4_000)
    }

    const counts = spies.map(
      ({ mock }) => mock.calls.filter(([table]) => /matches|reminders/.test(table)).length,
    )
    expect(counts).toEqual([1, 60, 2])
  })
})

it('[TASK-3] the hook is part of the digest of each queue with rules', () => {
  const queues = testQueues({ name: 'chess', rules: directRules(rules) }, {})
  const digests = (onTask?: () => null) =>
    Array.from(addTaskHookToDigests(onTask, queues).values(), ({ digest }) => digest)

  expect(digests()).toEqual([DUEL.digest, DUEL.digest])
  expect(digests(() => null)).toEqual([`${DUEL.digest}*`, DUEL.digest])
})

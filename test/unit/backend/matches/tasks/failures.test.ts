import { describe, expect, it } from '@jest/globals'
import type { OnTask } from '#src/backend/index.ts'
import { OutcomeUnknownError } from '#src/backend/storage/errors.ts'
import { player } from '#support/backend/match-cluster.ts'
import { directRules, type VirtualCpu } from '#support/direct-rules.ts'
import * as rules from '#support/tasks/rules.ts'
import { connectedMatch, taskCluster, unattendedMatch } from './fixture.ts'

const MODES = [{}, { isAsync: true as const }]

function throwError(): never {
  throw new Error('a bug in the hook')
}

describe('a hook that fails', () => {
  it.each<[string, OnTask, string, string]>([
    ['throws', throwError, 'error', 'a bug in the hook'],
    ['rejects with a value that has no text', () => Promise.reject(Object.create(null)), 'error', ''],
    ['hangs', () => new Promise(() => {}), 'timeout', 'more than 30 seconds'],
    ['returns too much', () => 'x'.repeat(5_000), 'error', 'limit of 4096 bytes'],
    ['returns nothing', () => {}, 'error', 'not a JSON value'],
    ['returns a Map', () => new Map(), 'error', 'Set, Map'],
    ['returns an illegal answer', () => ({ error: 'No.' }), 'rejected', 'the rules'],
    ['returns an answer on which the rules fail', () => ({ throws: true }), 'rejected', 'the rules'],
  ])('[TASK-3] runs again after 40 s and 80 s if it %s', async (_how, onTask, outcome, message) => {
    const { match, calls, errors, advance } = await connectedMatch({ onTask })
    await match.move({ task: 'a' })
    const { clock } = Object(await match.get())

    for (const [ms, count] of [
      [39_000, 1],
      [6_000, 2],
      [74_000, 2],
      [15_000, 3],
    ] as const) {
      await advance(ms)
      expect(calls).toHaveLength(count)
    }
    expect(new Set(calls.map(({ id }) => id)).size).toBe(1)
    expect(calls[0]?.signal.aborted).toBe(outcome === 'timeout')
    expect(errors).toContainEqual(
      expect.objectContaining({ attempt: 2, outcome, error: expect.stringContaining(message) }),
    )
    expect(await match.get()).toMatchObject({ stateJson: '[]', clock })
  })

  it.each(MODES)('[TASK-3] does not run again because a player reads the match in %j', async (queue) => {
    const { match, calls, advance } = await unattendedMatch({ queue, onTask: throwError })
    await match.move({ task: 'a' })

    for (let reads = 0; reads < 5; reads++) {
      await advance(5_000)
      await match.get(player('ann'))
    }
    expect(calls).toHaveLength(1)
  })

  it.each(MODES)('[TASK-3] keeps backing off while nobody is connected to %j', async (queue) => {
    const { match, calls, advance } = await unattendedMatch({ queue, onTask: throwError })
    await match.move({ task: 'a' })
    await advance(500_000)
    expect(calls).toHaveLength(4)
  })

  it('[TASK-3] counts as stuck from its fifth attempt', async () => {
    const { match, calls, stuckQueues, advance } = await unattendedMatch({ onTask: throwError })
    await match.move({ task: 'a' })
    await advance(900_000)
    expect([calls.length, stuckQueues]).toEqual([5, ['duel']])
  })

  it('[TASK-3] runs again within 11 minutes, even after 200 failures', async () => {
    const { match, calls, memory, context, advance } = await unattendedMatch({ onTask: throwError })
    await match.move({ task: 'a' })
    await advance(5_000)

    // Editing the row saves simulating a day and a half.
    const { deadline } = context()
    const { version = 0, data = '' } = (await memory.read('matches', match.matchId, 'serial', deadline)) ?? {}
    const edited = data.replaceAll(/"(attempt|taskRunCount)":1/g, '"$1":200')
    await memory.compareAndSet(
      'matches',
      match.matchId,
      version,
      { version: version + 1, data: edited },
      deadline,
    )

    await advance(60_000 + 660_000)
    expect(calls).toHaveLength(3)
  })

  it('[TASK-3] does not back off further because its task has waited for a slot', async () => {
    const { startAlone, main, errors, advance } = await taskCluster({ queue: { isAsync: true } })
    for (let task = 0; task < 20; task++) await (await startAlone(`guest ${task}`)).move({ task }, main)
    const last = await startAlone()
    await last.move({ task: 'a' }, main)

    await advance(95_000)
    expect(errors).toContainEqual(expect.objectContaining({ match_id: last.matchId, attempt: 1 }))
  })

  it("[TASK-3] is replaced by another server's if the player's server has none", async () => {
    const { match, errors, advance } = await connectedMatch({ serversWithHook: ['main'], onTask: () => ({}) })
    await match.move({ task: 'a' })
    await advance(60_000)

    expect(errors).toMatchObject([{ outcome: 'no_hook' }])
    expect(await match.state()).toEqual(['a'])
  })

  it('[TASK-3] keeps being reported if no server has one', async () => {
    const { match, errors, advance } = await unattendedMatch({ serversWithHook: [] })
    await match.move({ task: 'a' })
    await advance(300_000)
    expect(errors).toMatchObject([{ attempt: 1 }, { attempt: 2 }, { attempt: 3 }])
  })
})

describe('a runner that fails', () => {
  it("[TASK-4] is replaced by the player's server after a few seconds, and the first answer wins", async () => {
    const { match, calls, main, faults, advance } = await connectedMatch()
    await match.move({ task: 'a' }, main)
    await advance(100)
    faults.isMainAlive = false
    await advance(3_000)
    expect(calls).toHaveLength(1)

    await advance(2_000)
    expect(calls).toMatchObject([{ server: 'main' }, { server: 'regional', id: calls[0]?.id }])

    // The first runner has polled the row by now.
    await advance(10_000)
    await calls[0]?.answer({ task: 'a' })
    expect(await match.state()).toEqual(['a'])
    await calls[1]?.answer()
    expect(await match.state()).toEqual(['a'])
  })

  it.each(MODES)('[TASK-4] is replaced within a minute if nobody is connected to %j', async (queue) => {
    const { match, calls, regional, advance } = await unattendedMatch({ queue })
    await match.move({ task: 'a' })
    await Promise.all([regional.stop(), advance(1_000)])
    expect(calls[0]?.signal.aborted).toBe(true)

    await advance(59_000)
    await calls[1]?.answer()
    expect(await match.state()).toEqual(['a'])
  })

  it('[TASK-4] is replaced within 90 s even if it had the only player, who never returns', async () => {
    const { match, calls, regional, faults, advance } = await connectedMatch()
    await match.move({ task: 'a' })
    // A server that crashes stores no more reminders.
    faults.store.putEntry = async () => {}
    await Promise.all([regional.stop(), advance(90_000)])
    expect(calls).toMatchObject([{ server: 'regional' }, { server: 'main' }])
  })
})

describe('a timer that cannot fire', () => {
  function matchWithTimer(onTimer: (cpu: VirtualCpu) => void) {
    const cpu = { neededMs: 0, share: 0 }
    const reduce: typeof rules.reduce = (state, event, context) => {
      if (event.type === 'timer') onTimer(cpu)
      return rules.reduce(state, event, context)
    }
    return connectedMatch({ queue: { rules: directRules({ ...rules, reduce }, cpu) } })
  }

  it('[TASK-2] is not overtaken by an answer while it is throttled', async () => {
    const { match, calls, advance } = await matchWithTimer((cpu) => (cpu.neededMs = 1))
    await match.move({ task: 'a', timerMs: 1_000 })
    await advance(1_100)
    await calls[0]?.answer()
    await advance(5_000)
    expect(await match.state()).toEqual([])
  })

  it('[TASK-3] pauses the task together with its match', async () => {
    const { match, calls, main, faults, advance } = await matchWithTimer(throwError)
    await match.move({ task: 'a', timerMs: 1_000 }, main)
    await advance(2_000)
    faults.isMainAlive = false
    await advance(100_000)
    expect(calls).toHaveLength(1)
  })
})

describe('an answer', () => {
  it.each(MODES)('[TASK-4] is kept while broken rules pause %j', async (mode) => {
    let isBroken = false
    const reduce: typeof rules.reduce = (...args) => (isBroken ? throwError() : rules.reduce(...args))
    const queue = { ...mode, rules: directRules({ ...rules, reduce }) }
    const { match, calls, outcomes, advance } = await unattendedMatch({ queue })
    await match.move({ timerMs: 60_000 })
    await advance(50_000)
    await match.move({ task: 'a' })

    isBroken = true
    await advance(12_000)
    await match.get()
    await calls[0]?.answer({ result: 'won' })
    await advance(420_000)
    isBroken = false
    await advance(900_000)
    expect([outcomes, await match.state()]).toEqual([['answered'], ['a']])
  })

  it('[TASK-2] counts as canceled if another server has canceled its task', async () => {
    const { match, calls, outcomes, main, advance } = await unattendedMatch()
    await match.move({ task: 'a' }, main)
    await match.move({ task: null })
    await calls[0]?.answer()
    await advance(1_000)
    expect(outcomes).toEqual(['canceled'])
  })

  it.each([connectedMatch, unattendedMatch])(
    '[TASK-4] is kept while the store is down for a minute (%#)',
    async (start) => {
      const { match, calls, failStoreFor, advance } = await start()
      await match.move({ task: 'a', timerMs: 2_000 })
      await failStoreFor(60_000, () => calls[0]?.answer({ timerMs: 600_000 }))

      await advance(60_000)
      expect([calls.length, await match.state()]).toEqual([1, ['a']])
    },
  )

  it('[TASK-4] is applied once if the outcome of its write is unknown, and the next task still runs', async () => {
    const { match, calls, faults, memory, advance } = await unattendedMatch()
    await match.move({ task: 'a' })
    faults.store.compareAndSet = async (...args) => {
      Object.assign(faults.store, memory)
      await memory.compareAndSet(...args)
      throw new OutcomeUnknownError('the write timed out')
    }

    await calls[0]?.answer({ task: 'a' })
    await advance(5_000)
    expect([calls.length, await match.state()]).toEqual([2, ['a']])
  })
})

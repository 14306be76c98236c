import { describe, expect, it } from '@jest/globals'
import type { Rules } from '#src/backend/index.ts'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import * as clockRules from '#support/clock-rules.ts'
import { directRules } from '#support/direct-rules.ts'
import { type DeployedServer, Deployment } from '../deployment.ts'

const MINUTE_MS = 60_000
const { CLOCK_MS } = clockRules
const RULES_FAILED = { status: 500, body: { code: 'rules_failed' } }

/** A version of the queue whose rules throw for these types of events. */
function version(digest: string, ...brokenEvents: string[]) {
  const rules: Rules<clockRules.State> = {
    reduce(state, event, context) {
      if (brokenEvents.includes(event.type)) throw new Error('a bug')
      return clockRules.reduce(state, event, context)
    },
    view: clockRules.view,
  }
  return { name: 'duel', digest, rules: directRules(rules) }
}

const GOOD = version('good')
const BROKEN = version('broken', 'move', 'timer')

const TRIO = { teams: 3, minPlayers: 3 }

/** Both servers have the broken rules, and Ann's first turn has just begun. */
async function brokenMatch(broken: Partial<Queue>) {
  const deployment = new Deployment()
  const [a, b] = [await deployment.start('a', broken), await deployment.start('b', broken)]
  await deployment.advance(6_000)
  const match = await a.startMatch(broken.teams === 3 ? ['bob', 'cid'] : ['bob'])

  function rollBack(name: string, server: DeployedServer, good = GOOD): Promise<DeployedServer> {
    server.crash()
    return deployment.start(name, { ...broken, ...good })
  }

  /** Bob's reads make the server fire or retry the timer whenever that is due. */
  async function poll(server: DeployedServer, durationMs: number, intervalMs = 5_000) {
    for (let ms = 0; ms < durationMs; ms += intervalMs) {
      await deployment.advance(intervalMs)
      await server.send(`GET ${match}?user_id=bob`)
    }
    return (await server.send(`GET ${match}`)).body
  }
  return { deployment, a, b, match, rollBack, poll }
}

/** The timer of Ann's first turn has failed. */
async function pausedMatch(settings: Partial<Queue> = {}) {
  const broken = await brokenMatch({ ...BROKEN, ...settings })
  await broken.poll(broken.a, MINUTE_MS, MINUTE_MS)
  return broken
}

describe('a rollback of broken rules, one server at a time', () => {
  it('[UPG-126] costs no time for the player whose server is replaced last', async () => {
    const { deployment, a, b, match, rollBack, poll } = await pausedMatch()
    const newA = await rollBack('a', a)
    expect(await poll(newA, 3 * MINUTE_MS)).toMatchObject({ status: 'running' })
    expect(await b.move(match, 'ann')).toMatchObject(RULES_FAILED)

    const newB = await rollBack('b', b)
    await deployment.advance(100)
    expect(await newB.move(match, 'ann')).toMatchObject({ body: { state: { leftMs: { ann: CLOCK_MS } } } })
    expect(await poll(newA, CLOCK_MS + 15_000)).toMatchObject({ result: { loser: 'bob' } })
  })

  it('[UPG-126] lets no move start the turn of a player who may be on the broken rules', async () => {
    const { a, match, rollBack, poll } = await pausedMatch()
    const newA = await rollBack('a', a)
    expect(await newA.move(match, 'ann')).toMatchObject(RULES_FAILED)
    await poll(newA, 10_000)
    expect(await newA.move(match, 'ann')).toMatchObject(RULES_FAILED)
  })

  it('[UPG-126] lets a live match wait for the other servers for at most 15 minutes', async () => {
    const { deployment, a, b, match, rollBack, poll } = await pausedMatch()
    const newA = await rollBack('a', a)
    b.crash()
    await deployment.start('b', version('newer'))
    await deployment.advance(14 * MINUTE_MS)
    expect(await newA.move(match, 'ann')).toMatchObject(RULES_FAILED)

    expect(await poll(newA, 3 * MINUTE_MS)).toMatchObject({ result: { loser: 'ann' } })
  })

  it('[UPG-126] still tells the rules that a player has left', async () => {
    const { a, match, rollBack } = await pausedMatch()
    const newA = await rollBack('a', a)
    const { body: before } = await newA.send(`GET ${match}`)
    await newA.send(`POST ${match}/leave`, { user_id: 'bob' })

    const { body: after } = await newA.send(`GET ${match}`)
    expect(after.version).toBe(before.version + 1)
  })

  it('[UPG-126] keeps the match paused when a third player leaves', async () => {
    const { a, b, match, rollBack, poll } = await pausedMatch(TRIO)
    const newA = await rollBack('a', a)
    expect(await newA.send(`POST ${match}/leave`, { user_id: 'cid' })).toMatchObject({ status: 200 })
    expect(await poll(newA, MINUTE_MS)).toMatchObject({ status: 'running' })

    const newB = await rollBack('b', b)
    await poll(newB, 100, 100)
    expect(await newB.move(match, 'ann')).toMatchObject({ body: { state: { leftMs: { ann: CLOCK_MS } } } })
  })

  it('[UPG-126] lets a departure end a paused match', async () => {
    const { a, match, rollBack } = await pausedMatch()
    const reduce: Rules['reduce'] = (state, { type }) => ({ state, result: type })
    const newA = await rollBack('a', a, { ...GOOD, rules: directRules({ reduce, view: () => null }) })
    await newA.send(`POST ${match}/leave`, { user_id: 'bob' })

    expect((await newA.send(`GET ${match}`)).body).toMatchObject({ status: 'ended', result: 'leave' })
  })

  it.each([
    ['cancels', null],
    ['postpones', 10 * MINUTE_MS],
  ])('[UPG-126] sends no early timer event after a departure that %s the timer', async (_name, delayMs) => {
    const { deployment, a, b, match, rollBack, poll } = await pausedMatch(TRIO)
    const reduce: Rules<{ timerAtMs?: number | null }>['reduce'] = (state, { type }, { nowMs }) => {
      if (type === 'timer' && nowMs < (state?.timerAtMs ?? 0)) throw new Error('the timer is early')
      if (type === 'timer' && state?.timerAtMs === null) throw new Error('there is no timer')
      const timerAtMs = delayMs === null ? null : nowMs + delayMs
      return { state: { timerAtMs }, timerAtMs }
    }
    const strict = { ...GOOD, rules: directRules({ reduce, view: () => null }) }
    const newA = await rollBack('a', a, strict)
    await newA.send(`POST ${match}/leave`, { user_id: 'cid' })
    await rollBack('b', b, strict)
    await deployment.advance(15 * MINUTE_MS)

    expect(await poll(newA, 5_000)).toMatchObject({ status: 'running' })
  })

  it('[UPG-126] lets an asynchronous match wait however long it has been paused', async () => {
    const { deployment, a, b, match, rollBack } = await pausedMatch({ isAsync: true })
    await deployment.advance(16 * MINUTE_MS)
    const newA = await rollBack('a', a)
    // The move would start the turn of Bob, whose server may be the broken one.
    expect(await newA.move(match, 'ann')).toMatchObject(RULES_FAILED)

    const newB = await rollBack('b', b)
    await deployment.advance(100)
    expect(await newB.move(match, 'ann')).toMatchObject({ body: { state: { leftMs: { ann: CLOCK_MS } } } })
  })
})

describe.each([
  ['moves and timers', BROKEN],
  ['only moves', version('broken', 'move')],
])('a rollback that stops all servers first, of rules that fail on %s', (_name, broken) => {
  const BLOCKED_MS = CLOCK_MS - 2_000

  it.each([
    ['a live match, if they restart at once', undefined, 0],
    ['a live match, if they restart after its deadline', undefined, MINUTE_MS],
    ['an asynchronous match, if they stay down for over five minutes', true, 6 * MINUTE_MS],
  ] as const)('[UPG-127] saves the turn in %s', async (_kind, isAsync, stoppedMs) => {
    const { deployment, a, b, match } = await brokenMatch({ ...broken, isAsync })
    await deployment.advance(BLOCKED_MS)
    expect(await b.move(match, 'ann')).toMatchObject(RULES_FAILED)

    await a.stop()
    await b.stop()
    await deployment.advance(stoppedMs)
    const newA = await deployment.start('a', { ...GOOD, isAsync })
    await newA.send(`GET ${match}?user_id=bob`)
    const newB = await deployment.start('b', { ...GOOD, isAsync })

    // Ann needs longer to reconnect than she had left.
    if (!isAsync) await deployment.advance(4_000)
    const { status, body } = await newB.move(match, 'ann')
    expect(status).toBe(200)
    expect(body.state.leftMs.ann).toBeGreaterThan(CLOCK_MS - BLOCKED_MS - 1_000)
  })
})

it('[UPG-127] a paused match continues although the servers are stopped for longer than 15 minutes', async () => {
  const { deployment, a, b, match } = await pausedMatch()
  await a.stop()
  await b.stop()
  await deployment.advance(20 * MINUTE_MS)
  const newA = await deployment.start('a', GOOD)

  expect(await newA.move(match, 'ann')).toMatchObject({ body: { state: { leftMs: { ann: CLOCK_MS } } } })
})

it('[UPG-122] a move that fails during a rollout gives its player no time', async () => {
  const deployment = new Deployment()
  const [a, b] = [await deployment.start('a', GOOD), await deployment.start('b', version('buggy', 'move'))]
  await deployment.advance(6_000)
  const match = await a.startMatch()
  expect(await b.move(match, 'ann')).toMatchObject(RULES_FAILED)

  await deployment.advance(CLOCK_MS + 1_000)
  expect(await a.move(match, 'ann')).toMatchObject({ body: { code: 'match_ended' } })
})

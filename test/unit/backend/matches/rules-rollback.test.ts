import { describe, expect, it } from '@jest/globals'
import type { Rules } from '../../../../src/backend/index.ts'
import * as clockRules from '../../../support/clock-rules.ts'
import { directRules } from '../../../support/direct-rules.ts'
import { type DeployedServer, Deployment } from './deployment.ts'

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

/** Both servers have the broken rules, and the timer of Ann's first turn has failed. */
async function pausedMatch() {
  const deployment = new Deployment()
  const [a, b] = [await deployment.start('a', BROKEN), await deployment.start('b', BROKEN)]
  await deployment.advance(6_000)
  const match = await a.startMatch()
  await deployment.advance(MINUTE_MS)

  function rollBack(name: string, server: DeployedServer): Promise<DeployedServer> {
    server.crash()
    return deployment.start(name, GOOD)
  }

  /** Bob's reads make the server retry the timer whenever that is due. */
  async function poll(server: DeployedServer, durationMs: number) {
    for (let ms = 0; ms < durationMs; ms += 5_000) {
      await deployment.advance(5_000)
      await server.send(`GET ${match}?user_id=bob`)
    }
    return (await server.send(`GET ${match}`)).body
  }
  return { deployment, a, b, match, rollBack, poll }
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

  it('[UPG-126] waits for the other servers for at most 15 minutes', async () => {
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

import { describe, expect, it } from '@jest/globals'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import * as clockRules from '#support/clock-rules.ts'
import { directRules } from '#support/direct-rules.ts'
import { dailyQueue, MINUTE_MS } from './async/fixture.ts'
import { type DeployedServer, Deployment } from './deployment.ts'

const DAILY = dailyQueue({ webhook: undefined })
const DUEL = { name: 'duel', rules: directRules(clockRules) }
const TURN_MS = 10 * MINUTE_MS
/** An outage of up to five minutes postpones no deadline. */
const UNCOUNTED_MS = 5 * MINUTE_MS

/** How often a server starts, and how long it listens. */
const LOOPS = [
  ['fails to listen every 4 minutes', 4 * MINUTE_MS, 0],
  ['fails to listen every 10 seconds', 10_000, 0],
  ['crashes after 10 seconds, every 4 minutes', 4 * MINUTE_MS, 10_000],
  ['crashes after 7 seconds, every 10 seconds', 10_000, 7_000],
] as const

interface Loop {
  readonly intervalMs: number
  readonly upMs: number
  readonly runs: number
}

/** Lets a server crash in a loop, and returns the server that finally stays up. */
async function crashLoop(deployment: Deployment, queue: Partial<Queue>, loop: Loop): Promise<DeployedServer> {
  const { intervalMs, upMs, runs } = loop
  for (let run = 0; run < runs; run++) {
    await deployment.advance(intervalMs - upMs)
    if (upMs === 0) {
      await deployment.failToListen('a', queue)
    } else {
      const server = await deployment.start('a', queue)
      await deployment.advance(upMs)
      server.crash()
    }
  }
  return deployment.start('a', queue)
}

describe('an asynchronous match', () => {
  /** Bob's turn has just begun. */
  async function startMatch() {
    const deployment = new Deployment()
    const server = await deployment.start('a', DAILY)
    const match = await server.startMatch()
    const { body } = await server.send(`POST ${match}/moves`, {
      user_id: 'ann',
      state_version: 0,
      move: { delayMs: TURN_MS },
    })
    return { deployment, server, match, deadlineAt: body.deadline_at }
  }

  it.each(LOOPS)('[MATCH-963] loses no turn if its only server %s', async (_name, intervalMs, upMs) => {
    const { deployment, server, match } = await startMatch()
    server.crash()
    const runs = (TURN_MS + 2 * MINUTE_MS) / intervalMs
    const recovered = await crashLoop(deployment, DAILY, { intervalMs, upMs, runs })

    expect(await recovered.move(match, 'bob')).toMatchObject({ status: 200, body: { status: 'running' } })
  })

  it('[MATCH-963] gets no more time than the crash loop took, and has one deadline on every server', async () => {
    const { deployment, server, match, deadlineAt } = await startMatch()
    server.crash()
    const loop = { intervalMs: 4 * MINUTE_MS, upMs: 10_000, runs: 9 }
    const servers = [await crashLoop(deployment, DAILY, loop), await deployment.start('b', DAILY)]
    const readDeadlines = async () => {
      const deadlines = new Set<number>()
      for (const { send } of servers) deadlines.add(Date.parse((await send(`GET ${match}`)).body.deadline_at))
      return [...deadlines]
    }

    const deadlines = await readDeadlines()
    const shortfallMs = Date.parse(deadlineAt) + loop.intervalMs * loop.runs - Number(deadlines[0])
    expect(deadlines).toHaveLength(1)
    expect(shortfallMs).toBeGreaterThan(0)
    expect(shortfallMs).toBeLessThan(UNCOUNTED_MS)

    await deployment.advance(UNCOUNTED_MS)
    expect(await readDeadlines()).toEqual(deadlines)
  })

  it('[MATCH-963] accepts a move at once after a quick restart, which postpones no deadline', async () => {
    const { deployment, server, match, deadlineAt } = await startMatch()
    server.crash()
    await deployment.advance(3 * MINUTE_MS)
    const restarted = await deployment.start('a', DAILY)
    const move = { user_id: 'ann', state_version: 0, move: { delayMs: TURN_MS } }
    expect((await restarted.send(`GET ${match}`)).body.deadline_at).toBe(deadlineAt)
    const { body } = await restarted.send(`POST ${match}/moves`, move)
    expect(body).toMatchObject({ status: 'running' })

    await deployment.advance(UNCOUNTED_MS)
    expect((await restarted.send(`GET ${match}`)).body.deadline_at).toBe(body.deadline_at)
  })

  it('[MATCH-963] gets no time from a crash loop while another server is running', async () => {
    const { deployment, server, match } = await startMatch()
    const healthy = await deployment.start('b', DAILY)
    server.crash()
    await crashLoop(deployment, DAILY, { intervalMs: 3.5 * MINUTE_MS, upMs: 10_000, runs: 3 })

    expect((await healthy.send(`GET ${match}`)).body).toMatchObject({ result: 'timeout' })
  })
})

describe('a live match', () => {
  it.each(LOOPS)('[MATCH-208] loses no turn if its only server %s', async (_name, intervalMs, upMs) => {
    const deployment = new Deployment()
    const server = await deployment.start('a', DUEL)
    await deployment.advance(MINUTE_MS)
    const match = await server.startMatch()
    await server.move(match, 'ann')
    server.crash()
    const recovered = await crashLoop(deployment, DUEL, { intervalMs, upMs, runs: 25 })

    const { status, body } = await recovered.move(match, 'bob')
    expect(status).toBe(200)
    expect(body.state.leftMs.bob).toBeGreaterThan(clockRules.CLOCK_MS - 1_000)
  })
})

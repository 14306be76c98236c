import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from '@jest/globals'
import { connect } from '#src/client/index.ts'
import { callApi } from '#support/call-api.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { FeedClient, startSession } from '#support/e2e/live-server.ts'
import { eventually } from '#support/eventually.ts'
import type { ServerProcess } from '#support/server-process.ts'

const TIME_BUDGET = new URL('../../../../dist/backend/matches/rules/time-budget.js', import.meta.url).href
/** A server that does not wait for the move has closed its store by then. */
const HOLD_AFTER_SIGTERM_MS = 1_500

/** The state lists the players who have moved. */
const RULES = `export const reduce = (state, event) =>
  ({ state: event.type === 'move' ? [...state, event.userId] : (state ?? []) })
export const view = (state) => state`

/** The rules have no time for Ann's move while the file `busy ann` exists. `waiting ann` shows that it has arrived. */
const BUSY_RULES = `import { existsSync, writeFileSync } from 'node:fs'
import { TimeBudget } from '${TIME_BUDGET}'

TimeBudget.prototype.admit = (caller) => {
  const [, userId] = /^move (.*)/.exec(caller) ?? []
  if (!existsSync('busy ' + userId)) return true
  writeFileSync('waiting ' + userId, '')
  return false
}`

function createCluster(): ProcessCluster {
  const duel = { teams: 2, team_size: 1, rules: './rules.js' }
  const cluster = new ProcessCluster(
    { MATCH_QUEUES: { duel }, SHUTDOWN_TIMEOUT_SECONDS: '60' },
    { nodeFlags: ['--import', './busy-rules.mjs'] },
  )
  writeFileSync(join(cluster.folder, 'rules.js'), RULES)
  writeFileSync(join(cluster.folder, 'busy-rules.mjs'), BUSY_RULES)
  return cluster
}

async function startMatch({ url }: ServerProcess, hostId: string, guestId: string): Promise<string> {
  const host = await (await connect(url)).start(hostId)
  const guest = await (await connect(url)).start(guestId)
  const match = await host.createLobby('duel')
  await guest.joinLobby(match.code ?? '')
  await match.start()
  for (const session of [host, guest]) session.disconnect()
  return match.id
}

/** Opens a plain socket, because the real client would hide a dropped move by sending it again. */
async function openSeat({ folder }: ProcessCluster, { url }: ServerProcess, matchId: string, userId: string) {
  const feed = new FeedClient(url, await startSession(url, userId))
  await eventually('the socket is admitted', () => feed.messages.length > 0)
  const busyFile = join(folder, `busy ${userId}`)

  async function sendWaitingMove(): Promise<void> {
    writeFileSync(busyFile, '')
    feed.sendJson({ type: 'move', match_id: matchId, update_id: 'one', state_version: 1, move: 'pass' })
    await eventually('the move is waiting', () => existsSync(join(folder, `waiting ${userId}`)))
  }
  return { feed, sendWaitingMove, releaseMove: () => rmSync(busyFile) }
}

/** An operator reads the stored state. A player's read would run `view`, which can time out if the machine pauses. */
async function readStateAfterRestart(cluster: ProcessCluster, server: ServerProcess, matchId: string) {
  const token = await cluster.operatorToken()
  const restarted = await cluster.addServer(server.env)
  return (await callApi(restarted, `GET /game/matches/${matchId}`, undefined, token)).body.state
}

it('[LOAD-2650] a move that is waiting on a socket at SIGTERM is confirmed, and survives the restart', async () => {
  await using cluster = createCluster()
  const server = await cluster.addServer()
  const matchId = await startMatch(server, 'ann', 'bob')
  const ann = await openSeat(cluster, server, matchId, 'ann')
  await ann.sendWaitingMove()

  const exited = server.stop()
  await eventually('the server is stopping', () => server.log().includes('"stopping"'))
  await sleep(HOLD_AFTER_SIGTERM_MS)
  ann.releaseMove()
  expect(await exited).toBe(0)
  await ann.feed.ended

  expect(await readStateAfterRestart(cluster, server, matchId)).toEqual(['ann'])
  expect(ann.feed.messages).toContainEqual(
    expect.objectContaining({ type: 'move_applied', update_id: 'one' }),
  )
})

it('[LOAD-2700] once the sockets are closed, a new request is rejected, and a waiting move is still stored', async () => {
  await using cluster = createCluster()
  const server = await cluster.addServer()
  const annsMatchId = await startMatch(server, 'ann', 'bob')
  const cysMatchId = await startMatch(server, 'cy', 'di')
  const ann = await openSeat(cluster, server, annsMatchId, 'ann')
  const cy = await openSeat(cluster, server, cysMatchId, 'cy')
  await ann.sendWaitingMove()

  // The shutdown closes the sockets after Ann's move, and then waits for Cy's.
  const exited = server.stop()
  await eventually('the server is stopping', () => server.log().includes('"stopping"'))
  await cy.sendWaitingMove()
  ann.releaseMove()
  await ann.feed.ended

  const move = { user_id: 'bob', update_id: 'two', state_version: 2, move: 'pass' }
  await expect(callApi(server, `POST /game/matches/${annsMatchId}/moves`, move)).rejects.toThrow(
    'fetch failed',
  )
  cy.releaseMove()
  expect(await exited).toBe(0)
  expect(await readStateAfterRestart(cluster, server, cysMatchId)).toEqual(['cy'])
})

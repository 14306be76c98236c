import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from '@jest/globals'
import { connect } from '#src/client/index.ts'
import { callApi } from '#support/call-api.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { FeedClient, startSession } from '#support/e2e/live-server.ts'
import { eventually } from '#support/eventually.ts'

const TIME_BUDGET = new URL('../../../../dist/backend/matches/rules/time-budget.js', import.meta.url).href
/** A server that does not wait for the move has closed its store by then. */
const HOLD_AFTER_SIGTERM_MS = 1_500

/** The state lists the players who have moved. */
const RULES = `export const reduce = (state, event) =>
  ({ state: event.type === 'move' ? [...state, event.userId] : (state ?? []) })
export const view = (state) => state`

/** The rules have no time while the file `busy` exists. The file `waiting` shows that a call was turned away. */
const BUSY_RULES = `import { existsSync, writeFileSync } from 'node:fs'
import { TimeBudget } from '${TIME_BUDGET}'

TimeBudget.prototype.admit = () => {
  if (!existsSync('busy')) return true
  writeFileSync('waiting', '')
  return false
}`

it('[LOAD-2650] a move that is waiting on a socket at SIGTERM is confirmed, and survives the restart', async () => {
  const duel = { teams: 2, team_size: 1, rules: './rules.js' }
  await using cluster = new ProcessCluster(
    { MATCH_QUEUES: { duel }, SHUTDOWN_TIMEOUT_SECONDS: '60' },
    { nodeFlags: ['--import', './busy-rules.mjs'] },
  )
  const file = (name: string) => join(cluster.folder, name)
  writeFileSync(file('rules.js'), RULES)
  writeFileSync(file('busy-rules.mjs'), BUSY_RULES)
  const server = await cluster.addServer()

  const ann = await (await connect(server.url)).start('ann')
  const bob = await (await connect(server.url)).start('bob')
  const match = await ann.createLobby('duel')
  await bob.joinLobby(match.code ?? '')
  await match.start()
  for (const session of [ann, bob]) session.disconnect()

  // The real client would hide a dropped move by sending it again.
  const feed = new FeedClient(server.url, await startSession(server.url, 'ann'))
  await eventually('the socket is admitted', () => feed.messages.length > 0)
  writeFileSync(file('busy'), '')
  feed.sendJson({ type: 'move', match_id: match.id, update_id: 'one', state_version: 1, move: 'pass' })
  await eventually('the move is waiting', () => existsSync(file('waiting')))

  const exited = server.stop()
  await eventually('the server is stopping', () => server.log().includes('"stopping"'))
  await sleep(HOLD_AFTER_SIGTERM_MS)
  rmSync(file('busy'))
  expect(await exited).toBe(0)
  await feed.ended

  // An operator reads the stored state. A player's read would run `view`, which can time out if the machine pauses.
  const token = await cluster.operatorToken()
  const restarted = await cluster.addServer(server.env)
  const { body } = await callApi(restarted, `GET /game/matches/${match.id}`, undefined, token)
  expect(body.state).toEqual(['ann'])
  expect(feed.messages).toContainEqual(expect.objectContaining({ type: 'move_applied', update_id: 'one' }))
})

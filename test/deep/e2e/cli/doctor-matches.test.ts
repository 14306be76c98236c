import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { InProcessCluster } from '#support/cluster.ts'
import { runGamemesh } from '#support/e2e/gamemesh-process.ts'
import { readEmbeddedRows } from '#support/stored-rows.ts'

const SECRET = 'ace-of-spades'
const RULES = `export const view = (state) => state.hand.length
export const reduce = (state, event, { nowMs }) =>
  event.type === 'start' ? { state: { hand: ['${SECRET}'] }, timerAtMs: nowMs + 3600000 } : { state, result: 'over' }`
const BROKEN_RULES = `export function view(state) {
  console.log(state)
  return state.cards.length
}
export function reduce(state, event) {
  if (event.type === 'timer') throw new Error('unknown state ' + String.fromCharCode(27))
  return { state }
}`

const cluster = new InProcessCluster()
let files = 0
/** A live queue and an asynchronous one, which share these rules. */
function queuesWith(source: string) {
  const rules = join(cluster.folder, `rules-${files++}.mjs`)
  writeFileSync(rules, source)
  return { live: { teams: 1, team_size: 1, rules }, daily: { teams: 1, team_size: 1, rules, async: true } }
}

async function startMatch(url: string, queue: string): Promise<string> {
  const send = async (method: string, path: string, body: object) => {
    const headers = { 'content-type': 'application/json' }
    return (await fetch(url + path, { method, headers, body: JSON.stringify(body) })).json()
  }
  const { match } = await send('PUT', `/game/players/${queue}/ticket`, { queue, lobby: 'new' })
  if (match.status === 'lobby')
    await send('POST', `/game/matches/${match.match_id}/start`, { user_id: queue })
  return match.match_id
}

const doctor = (MATCH_QUEUES: object) => cluster.run(['doctor'], { MATCH_QUEUES })

const current = queuesWith(RULES)
const ids = { live: '', daily: '' }

beforeAll(async () => {
  const { url } = await cluster.addServer({ MATCH_QUEUES: current })
  ids.live = await startMatch(url, 'live')
  ids.daily = await startMatch(url, 'daily')
})
afterAll(() => cluster.close())

it('[UPG-100, UPG-102] doctor passes rules that accept the running matches', async () => {
  const { status, stdout } = await doctor(current)
  expect(stdout).toMatch(/^ok +queue live: found 1 open match, and ran the rules on 1$/m)
  expect(stdout).toMatch(/^ok +queue daily: found 1 open match, and ran the rules on 1$/m)
  expect(status).toBe(0)
})

it('[UPG-100] doctor reports where new rules fail, without their console output or control characters', async () => {
  // Only a separate process shows everything that the rules' thread could print.
  const environment = cluster.environment({ MATCH_QUEUES: queuesWith(BROKEN_RULES) })
  const { status, stdout, stderr } = await runGamemesh(['doctor'], { folder: cluster.folder, environment })
    .finished
  for (const [queue, id] of Object.entries(ids)) {
    const failure = (call: string, reason: string) =>
      new RegExp(
        `^error +queue ${queue}: ${call} fails in 1 running match \\(${id}\\): ${reason}\\)\\n +make the rules`,
        'm',
      )
    expect(stdout).toMatch(failure('view', "Cannot read .*'length'.*\\.mjs:3"))
    expect(stdout).toMatch(failure('the timer event', 'unknown state \\\\u001b.*\\.mjs:6'))
  }
  expect(stdout + stderr).not.toContain(SECRET)
  expect(status).toBe(1)
})

it('[UPG-101, UPG-103] doctor reports a renamed queue, and rules that never return', async () => {
  const { live, daily } = queuesWith(RULES.replace('state.hand.length', '{ for (;;); }'))
  const { status, stdout } = await doctor({ live, weekly: daily })
  expect(stdout).toContain(
    `queue daily is missing from MATCH_QUEUES, which breaks 1 open match (${ids.daily})`,
  )
  expect(stdout).toMatch(/^error +queue live: view fails .*: it ran for more than 250 ms$/m)
  expect(status).toBe(1)
})

it('[UPG-101] without MATCH_QUEUES, doctor notes that it has not checked the open matches', async () => {
  const { status, stdout } = await cluster.run(['doctor'])
  expect(stdout).toMatch(/^note +the open matches were not checked.*\n +set MATCH_QUEUES/m)
  expect(status).toBe(0)
})

it('[UPG-102] doctor changes no row, although the timers that it tries end their matches', async () => {
  await using own = new InProcessCluster({ MATCH_QUEUES: current })
  const server = await own.addServer()
  for (const queue of Object.keys(current)) await startMatch(server.url, queue)
  await server.close()

  const before = await readEmbeddedRows(own.dataDir)
  const { stdout } = await own.run(['doctor'])
  expect(stdout.match(/ran the rules on 1$/gm)).toHaveLength(2)
  expect(await readEmbeddedRows(own.dataDir)).toEqual(before)
})

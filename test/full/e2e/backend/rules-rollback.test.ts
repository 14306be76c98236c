import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from '@jest/globals'
import { connect } from '#src/client/index.ts'
import { CLOCK_MS, type State } from '#support/clock-rules.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'

const GOOD_RULES = `export * from ${JSON.stringify(join(import.meta.dirname, '../../../support/clock-rules.ts'))}`
const BAD_RULES = `export const reduce = (state) => state.missing.field
export const view = reduce`
const MATCH_QUEUES = { duel: { teams: 2, team_size: 1, rules: './rules.js' } }

it('[UPG-120] a match continues after a rollback of rules that throw', async () => {
  await using cluster = new ProcessCluster()
  await using cleanup = new AsyncDisposableStack()
  const rulesPath = join(cluster.folder, 'rules.js')
  writeFileSync(rulesPath, GOOD_RULES)
  let server = await cluster.addServer({ MATCH_QUEUES })
  const deploy = async (source: string) => {
    await server.stop()
    writeFileSync(rulesPath, source)
    server = await cluster.addServer({ ...server.env, MATCH_QUEUES })
  }

  const startSession = async (userId: string) => {
    const session = await (await connect(server.url)).start(userId)
    cleanup.defer(() => session.exit())
    return session
  }
  const ann = await (await startSession('ann')).createLobby('duel')
  const bob = await (await startSession('bob')).joinLobby(ann.code ?? '')
  await ann.start()
  await ann.move('pass')

  await deploy(BAD_RULES)
  await expect(bob.move('pass')).rejects.toMatchObject({ code: 'rules_failed' })
  await eventually('the timer fails', () => server.log().includes('"step":"timer"'))
  await eventually('both players see the pause', () => ann.isPaused() && bob.isPaused())

  await deploy(GOOD_RULES)
  await bob.move('pass')
  const { leftMs } = bob.state as State
  expect(leftMs['bob']).toBeGreaterThan(CLOCK_MS / 2)
  await eventually('Ann sees the move', () => (ann.state as State).turn === 'ann')
  await ann.move('pass')
  expect([ann.status, bob.status]).toEqual(['running', 'running'])
})

import { expect, it } from '@jest/globals'
import { MAX_RULES_STATE_BYTES, MAX_VIEW_BYTES } from '#src/backend/matches/match-config.ts'
import { connect } from '#src/client/index.ts'
import { callApi } from '#support/call-api.ts'
import { type Address, InProcessCluster, ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { createKeyspace } from '#support/fuzz/aftermath/cassandra.ts'
import { createEmbedded, exportFrom, importInto } from '#support/fuzz/aftermath/transfer.ts'
import { LARGE_QUEUE } from '#support/queues.ts'
import { stringOfBytes } from '#support/sized-rules.ts'

const MATCH_QUEUES = { large: LARGE_QUEUE }

/** The size of the view tells the moves apart. */
const largeMove = (number: number) => ({
  stateBytes: MAX_RULES_STATE_BYTES,
  viewBytes: MAX_VIEW_BYTES - number,
})
const viewAfter = (number: number) => stringOfBytes(MAX_VIEW_BYTES - number)

async function readMatch(server: Address, matchId: string, token: string) {
  return (await callApi(server, `GET /game/matches/${matchId}`, undefined, token)).body
}

it.each([
  ['Cassandra', createKeyspace],
  ['the embedded store', createEmbedded],
])('[RULES-1921] a match of 128 KiB survives a killed server on %s', async (_, createStore) => {
  await using stack = new AsyncDisposableStack()
  const { env } = await createStore(stack)
  const cluster = stack.use(new ProcessCluster({ ...env, MATCH_QUEUES }))
  const { eu, us } = await cluster.addLocalServers()

  async function play(userId: string, url: string, region: string) {
    const client = await connect(url)
    await eventually(
      'both regions are measured',
      () => client.regions.filter((one) => one.latencyMs).length === 2,
    )
    const session = await client.start(userId, { region })
    stack.defer(() => session.disconnect())
    return session.play('large')
  }
  const [ann, bob] = await Promise.all([play('ann', eu.url, 'eu'), play('bob', us.url, 'us')])
  const bothSee = (number: number) =>
    eventually(`both players see move ${number}`, () =>
      [ann, bob].every(({ state }) => state === viewAfter(number)),
    )

  await ann.move(largeMove(0))
  await bothSee(0)
  await eu.kill()

  await bob.move(largeMove(1))
  await bothSee(1)
  await ann.move(largeMove(2))
  await bothSee(2)

  const match = await readMatch(us, ann.id, await cluster.operatorToken())
  expect(match).toMatchObject({ status: 'running', state_version: 4 })
  expect(JSON.stringify(match.state)).toHaveLength(MAX_RULES_STATE_BYTES)
})

it.each([
  ['the embedded store to Cassandra', createEmbedded, createKeyspace],
  ['Cassandra to the embedded store', createKeyspace, createEmbedded],
])(
  '[RULES-1921, UPG-1922] a match of 128 KiB keeps its state and its limit after a move from %s',
  async (_, createSource, createTarget) => {
    await using stack = new AsyncDisposableStack()
    const source = await createSource(stack)
    const before = stack.use(new InProcessCluster({ ...source.env, MATCH_QUEUES }))
    const oldServer = await before.addServer()
    const ticket = await callApi(oldServer, 'PUT /game/players/ann/ticket', { queue: 'large', lobby: 'new' })
    const matchId: string = ticket.body.match.match_id
    const match = `/game/matches/${matchId}`
    const moveBody = (number: number) => ({ user_id: 'ann', state_version: 1, move: largeMove(number) })

    await callApi(oldServer, 'PUT /game/players/bob/ticket', { lobby: ticket.body.match.code })
    await callApi(oldServer, `POST ${match}/start`, { user_id: 'ann' })
    await callApi(oldServer, `POST ${match}/moves`, moveBody(0))
    await before.close()

    const target = await importInto(await createTarget(stack), await exportFrom(source, stack))
    const lowered = { large: { ...LARGE_QUEUE, max_state_kib: undefined } }
    const after = stack.use(new InProcessCluster({ ...target.env, MATCH_QUEUES: lowered }))
    const newServer = await after.addServer()

    const { state } = await readMatch(newServer, matchId, await after.operatorToken())
    expect(JSON.stringify(state)).toHaveLength(MAX_RULES_STATE_BYTES)
    expect((await callApi(newServer, `POST ${match}/moves`, moveBody(1))).body.state).toBe(viewAfter(1))
  },
)

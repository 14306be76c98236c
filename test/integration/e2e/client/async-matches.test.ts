// Asynchronous matches with the real client, against a real server.
import { afterAll, expect, it } from '@jest/globals'
import { connect, type GameSession, type MatchEntry } from '#src/client/index.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import type * as rules from '#support/secret-rules.ts'
import { addAsyncServer } from '#support/e2e/async-server.ts'

const cluster = new InProcessCluster()
const sessions: GameSession[] = []

afterAll(async () => {
  for (const session of sessions) session.disconnect()
  await cluster.close()
})

it('[CLIENT-922] [CLIENT-905] two tabs take one seat, and follow its match in the list until the end', async () => {
  const { url } = await addAsyncServer(cluster, () => {})
  const client = await connect(url)
  const start = async (userId: string) => {
    const session = await client.start<typeof rules>(userId)
    sessions.push(session)
    return session
  }
  const [ann, otherTab, bob] = [await start('ann'), await start('ann'), await start('bob')]
  let list: readonly MatchEntry[] = []
  otherTab.on('matches', (latest) => (list = latest))

  const bobs = await bob.createLobby('daily')
  const code = bobs.code ?? ''
  const [anns, inOtherTab] = await Promise.all([ann.joinLobby(code), otherTab.joinLobby(code)])
  expect([anns.id, inOtherTab.id, ann.match]).toEqual([bobs.id, bobs.id, undefined])
  anns.close()
  inOtherTab.close()

  await eventually('the match has started for Bob', () => bobs.status === 'running')
  await bobs.move({ outcome: { turn: ['ann'] } })
  await eventually('the list shows Ann’s turn', () => list[0]?.isMyTurn)

  const reopened = await ann.open(bobs.id)
  expect(reopened.state).toEqual({ events: ['start', 'move bob'], secret: expect.any(Number) })
  await reopened.move({ outcome: { result: 'draw' } })

  await eventually('both players have the end', () => bobs.status === 'ended' && !list[0]?.isOpen)
  expect(list).toMatchObject([{ id: bobs.id, isAsync: true, result: 'draw' }])
  expect(await ann.matches()).toEqual(list)
})

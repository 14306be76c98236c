import { expect, it, jest } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import { createCluster, player } from '#support/backend/match-cluster.ts'

const ann = player('ann')
const bob = player('bob')

it('[MATCH-9] an update reaches the other members, and a concurrent update conflicts', async () => {
  const { connect, play, advance } = createCluster()
  const feed = connect('bob')
  const match = await play('ann', 'bob')
  await match.update(ann, { stateVersion: 0, state: 'X' })
  await expect(match.update(bob, { stateVersion: 0, state: 'O' })).rejects.toMatchObject({
    code: 'version_conflict',
    current: { match: { stateJson: '"X"' } },
  })
  await advance(1)
  expect(feed.latest()).toMatchObject({ match: { state: 'X', state_version: 1 } })
})

it('[MATCH-7, LOAD-10] a server polls only the row of a running match, once for all of its players', async () => {
  const { main, connect, play, advance, faults, runtime } = createCluster()
  const feeds = [connect('ann'), connect('bob')]
  const { matchId } = await play('ann', 'bob')
  faults.dropsEvents = true
  const read = jest.spyOn(faults.store, 'read')
  await advance(50_000)
  expect(read.mock.calls.map(([table]) => table)).toEqual(Array(5).fill('matches'))
  const context = { requestId: 'test', deadline: runtime.deadline(5_000), log: silentLogger }
  await main.appDeps.matches.update(matchId, ann, { stateVersion: 0, stateJson: '"X"' }, context)
  await advance(10_500)
  expect(feeds.map((feed) => feed.latest())).toMatchObject([
    { match: { state: 'X' } },
    { match: { state: 'X' } },
  ])
})

it('[MATCH-9] only remaining members can write', async () => {
  const match = await createCluster().play('ann', 'bob')
  const update = { stateVersion: 0, state: 1 }
  await match.leave('bob')
  await expect(match.update(bob, update)).rejects.toMatchObject({ code: 'forbidden' })
  await expect(match.end(bob, 'bob wins')).rejects.toMatchObject({ code: 'forbidden' })
  await expect(match.update(player('eve'), update)).rejects.toMatchObject({ code: 'match_not_found' })
})

it('[MATCH-10] a retry succeeds without a second write, even after the player left and the match ended', async () => {
  const match = await createCluster().play('ann', 'bob')
  const update = { stateVersion: 0, state: 'X', updateId: 'a' }
  await match.update(ann, update)
  await match.update(bob, { stateVersion: 1, state: 'XO', updateId: 'b' })
  await match.leave('ann')
  await match.end(bob, null)
  expect(await match.update(ann, update)).toMatchObject({ stateJson: '"XO"', stateVersion: 2 })
  await expect(match.update(bob, { ...update, updateId: 'b' })).rejects.toMatchObject({
    code: 'version_conflict',
  })
  await expect(match.update(bob, { stateVersion: 2, state: '', updateId: 'a' })).rejects.toMatchObject({
    code: 'match_ended',
  })
})

it('[MATCH-10] the outcome of a retried update can be determined for up to 100 later versions', async () => {
  const { play, advance } = createCluster()
  const match = await play('ann', 'bob')
  const update = (stateVersion: number) =>
    match.update(ann, { stateVersion, state: 0, updateId: `id${stateVersion}` })
  for (let version = 0; version <= 100; version++) {
    await update(version)
    await advance(200)
  }
  expect(await update(1)).toMatchObject({ stateVersion: 101 })
  await expect(update(0)).rejects.toMatchObject({ code: 'version_too_old' })
})

it('[MATCH-9] a match accepts five updates per second, not counting retries', async () => {
  const { play, advance } = createCluster()
  const match = await play('ann', 'bob')
  const update = (stateVersion: number) =>
    match.update(ann, { stateVersion, state: 0, updateId: `id${stateVersion}` })
  for (const version of [0, 1, 2, 3, 4, 4]) await update(version)
  await expect(update(5)).rejects.toMatchObject({ code: 'rate_limited', limit: 'state_updates' })
  await advance(1_000)
  expect(await update(5)).toMatchObject({ stateVersion: 6 })
})

it('[MATCH-12] the first result wins', async () => {
  const match = await createCluster().play('ann', 'bob')
  const ended = await Promise.all([match.end(ann, 'ann wins'), match.end(bob, 'bob wins')])
  expect(ended).toMatchObject([{ resultJson: '"ann wins"' }, { resultJson: '"ann wins"' }])
})

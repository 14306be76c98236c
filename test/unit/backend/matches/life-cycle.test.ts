import { expect, it } from '@jest/globals'
import { ALLOCATOR, createCluster, host } from '#support/backend/match-cluster.ts'

it('a stored match has only the fields of its current status', async () => {
  const { play, advance, allocation, faults } = createCluster({ allocator: ALLOCATOR })
  const match = await play('ann', 'bob')
  expect(await match.get()).toMatchObject({ status: 'running', mode: 'game_server' })
  expect(await match.get()).not.toHaveProperty('wait')

  faults.allocate = async () => ({ kind: 'starting' })
  await match.report(undefined, 1)
  await advance(100)
  expect(await match.get()).toMatchObject({ status: 'placing' })
  expect(await match.get()).not.toHaveProperty('serverJson')

  await match.ready(host(allocation(2)), 'server')
  await match.end(host(allocation(2)), 'draw')
  expect(await match.get()).toMatchObject({ status: 'ended' })
  expect(await match.get()).not.toHaveProperty('serverJson')
})

it('a write raises the version by one, however many changes it commits', async () => {
  const lobby = await createCluster().lobby('ann')
  const { version } = await lobby.get()

  // One write records the departure and ends the empty lobby.
  const ended = await lobby.leave('ann')

  expect(ended).toMatchObject({ status: 'ended', version: version + 1 })
  expect(await lobby.get()).toEqual(ended)
})

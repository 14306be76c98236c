import { expect, it } from '@jest/globals'
import { measure, MESH_TOTAL } from '../../../bench/cluster-size/measure.ts'

it('the cluster size benchmark plays across servers, and accounts for their traffic', async () => {
  // Watch registrations are sent only when players meet new opponents, so the run must outlast most matches.
  const { bytes, activity } = await measure(3, { playersPerServer: 8, seconds: 180 })

  for (const kind of ['Pings', 'Descriptors', 'Match rows', 'Scores', 'Watch registrations'])
    expect(bytes[kind]).toBeGreaterThan(0)
  expect(bytes['Other']).toBeLessThan(Number(bytes[MESH_TOTAL]) / 100)
  expect(activity['Moves']).toBeGreaterThan(60)
})

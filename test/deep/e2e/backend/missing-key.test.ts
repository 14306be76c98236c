import { expect, it } from '@jest/globals'
import { InProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'

it('[HEALTH-1601] a server that was left without PLAYER_KEY is not ready, and doctor names it', async () => {
  await using cluster = new InProcessCluster()
  const main = await cluster.addServer()
  await cluster.addServer({ REGION: 'eu', MAIN_SERVER_URL: main.url, PLAYER_KEY: 'k'.repeat(32) })

  await eventually('main is not ready', async () => (await fetch(`${main.url}/ready`)).status === 503)
  const report = await eventually('doctor finds the problem', async () => {
    const { stdout } = await cluster.run(['doctor'])
    return stdout.includes('is unhealthy') && stdout
  })
  expect(report).toMatch(/^error +main at \S+ is unhealthy: .* it has no PLAYER_KEY/m)
})

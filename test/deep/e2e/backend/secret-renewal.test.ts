import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from '@jest/globals'
import { createSigner } from 'fast-jwt'
import { callApi } from '#support/call-api.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'

const PLAYER_KEY = 'the secret of the login service 01'
const PAUSE_MS = 100
/** A server starts authenticating with the new secret 10 s after it has detected the rotation. */
const SWITCH_AFTER_MS = 10_000

const sign = createSigner({ key: PLAYER_KEY, algorithm: 'HS256', expiresIn: 600_000 })

/** Starts a session through main. Returns the response body if the response is wrong. */
async function startIn(mainUrl: string, region: string, userId: string): Promise<string | undefined> {
  const response = await fetch(`${mainUrl}/game/start`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', authorization: `Bearer ${sign({ sub: userId })}` },
    body: JSON.stringify({ user_id: userId, region }),
  })
  const body = await response.text()
  // If the region rejected the start, main would run it, so check the region too.
  return response.status === 201 && body.includes(`"region":"${region}"`) ? undefined : body
}

it('[ACC-2] every start request succeeds and reaches its region while the secret is rotated', async () => {
  await using cluster = new InProcessCluster({ PLAYER_KEY })
  const servers = await cluster.addLocalServers()
  const tokenBefore = await cluster.operatorToken()
  const startInRegions = async () => {
    for (const region of ['eu', 'us'])
      expect(await startIn(servers.main.url, region, crypto.randomUUID())).toBeUndefined()
  }

  const state = { hasSwitched: false }
  const play = async () => {
    while (!state.hasSwitched) await Promise.all([startInRegions(), sleep(PAUSE_MS)])
    await startInRegions()
  }
  const rotate = async () => {
    expect(await cluster.run(['secret', '--renew'])).toMatchObject({ status: 0, stderr: '' })
    const token = await cluster.operatorToken()
    expect(token).not.toBe(tokenBefore)
    for (const server of Object.values(servers))
      await eventually(
        'the new token is accepted',
        async () => (await callApi(server, 'GET /api/servers', undefined, token)).status === 200,
      )
    await sleep(SWITCH_AFTER_MS)
  }
  await Promise.all([play(), rotate().finally(() => (state.hasSwitched = true))])
})

it('[ACC-2] a server that starts right after a secret rotation accepts the first request that main forwards', async () => {
  await using cluster = new InProcessCluster({ PLAYER_KEY })
  const main = await cluster.addServer()
  const tokenBefore = await cluster.operatorToken()
  await cluster.run(['secret', '--renew'])

  await cluster.addRegion(main, 'asia')
  expect(await startIn(main.url, 'asia', 'ann')).toBeUndefined()
  expect(await cluster.operatorToken()).not.toBe(tokenBefore)
})

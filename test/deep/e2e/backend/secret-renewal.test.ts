import { expect, it } from '@jest/globals'
import { createSigner } from 'fast-jwt'
import { InProcessCluster, ProcessCluster } from '../../../support/cluster.ts'

const PLAYER_KEY = 'the secret of the login service 01'
const PLAYERS = 4
/** The pause between a player's starts, which leaves CPU time for other tests. */
const PAUSE_MS = 80
/** Servers detect a rotation within 2 s, and start authenticating with the new secret 10 s later. */
const PLAY_AFTER_RENEWAL_MS = 13_000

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

it('[ACC-2] every start request succeeds and reaches its region while the secret is rotated under load', async () => {
  await using cluster = new ProcessCluster({ PLAYER_KEY, LOG_LEVEL: 'warn' })
  const { main, eu, us } = await cluster.addLocalServers()
  const tokenBefore = await cluster.operatorToken()
  const stop = new AbortController()
  const errors: string[] = []
  let starts = 0
  const play = async (player: number) => {
    while (!stop.signal.aborted) {
      const error = await startIn(main.url, starts % 2 === 0 ? 'eu' : 'us', `player-${player}-${starts++}`)
      if (error !== undefined) errors.push(error)
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS))
    }
  }
  const playing = Promise.all(Array.from({ length: PLAYERS }, (_, player) => play(player)))
  const renewal = await cluster.run(['secret', '--renew'])
  await new Promise((resolve) => setTimeout(resolve, PLAY_AFTER_RENEWAL_MS))
  stop.abort()
  await playing
  expect(renewal).toMatchObject({ status: 0, stderr: '' })
  const tokenAfter = await cluster.operatorToken()
  expect(tokenAfter).not.toBe(tokenBefore)
  for (const { url } of [main, eu, us]) {
    const headers = { authorization: `Bearer ${tokenAfter}` }
    expect((await fetch(`${url}/api/servers`, { headers })).status).toBe(200)
  }
  expect(errors).toEqual([])
  expect(starts).toBeGreaterThan(100)
  expect(main.log() + eu.log() + us.log()).toBe('')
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

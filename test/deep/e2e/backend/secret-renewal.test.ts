import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from '@jest/globals'
import { createSigner } from 'fast-jwt'
import { eventually } from '../../../support/eventually.ts'
import { freePorts } from '../../../support/ports.ts'
import { type Running, runGamemesh } from '../../../e2e/gamemesh-process.ts'

const PLAYER_KEY = 'the secret of the login service 01'
const PLAYERS = 4
/** The pause between a player's starts, which leaves CPU time for other tests. */
const PAUSE_MS = 80
/** Servers detect a rotation within 2 s, and start authenticating with the new secret 10 s later. */
const PLAY_AFTER_RENEWAL_MS = 13_000

let folder: string
let port: number
let servers: Running

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'gamemesh-renewal-'))
  port = await freePorts(4)
  servers = runGamemesh(['up', '--port', String(port)], { folder, environment: { PLAYER_KEY } })
  await eventually('the servers run', () => servers.written().stdout.includes('Ctrl-C') || undefined)
})

afterEach(async () => {
  servers.signal('SIGTERM')
  await servers.finished
  rmSync(folder, { recursive: true })
})

const sign = createSigner({ key: PLAYER_KEY, algorithm: 'HS256', expiresIn: 600_000 })

/** Starts a session through main. Returns the response body if the response is wrong. */
async function startIn(region: string, userId: string): Promise<string | undefined> {
  const response = await fetch(`http://127.0.0.1:${port}/game/start`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', authorization: `Bearer ${sign({ sub: userId })}` },
    body: JSON.stringify({ user_id: userId, region }),
  })
  const body = await response.text()
  // If the region rejected the start, main would run it, so check the region too.
  return response.status === 201 && body.includes(`"region":"${region}"`) ? undefined : body
}

const onStore = (...args: string[]) =>
  runGamemesh(args, { folder, environment: { STORAGE: 'embedded' } }).finished
const operatorToken = async () => (await onStore('token', 'ann')).stdout.trim()

it('[ACC-2] every start request succeeds and reaches its region while the secret is rotated under load', async () => {
  const tokenBefore = await operatorToken()
  const stop = new AbortController()
  const errors: string[] = []
  let starts = 0
  const play = async (player: number) => {
    while (!stop.signal.aborted) {
      const error = await startIn(starts % 2 === 0 ? 'eu' : 'us', `player-${player}-${starts++}`)
      if (error !== undefined) errors.push(error)
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS))
    }
  }
  const playing = Promise.all(Array.from({ length: PLAYERS }, (_, player) => play(player)))
  const renewal = await onStore('secret', '--renew')
  await new Promise((resolve) => setTimeout(resolve, PLAY_AFTER_RENEWAL_MS))
  stop.abort()
  await playing
  expect(renewal).toMatchObject({ status: 0, stderr: '' })
  const tokenAfter = await operatorToken()
  expect(tokenAfter).not.toBe(tokenBefore)
  for (const serverPort of [port, port + 1, port + 2]) {
    const headers = { authorization: `Bearer ${tokenAfter}` }
    expect((await fetch(`http://127.0.0.1:${serverPort}/api/servers`, { headers })).status).toBe(200)
  }
  expect(errors).toEqual([])
  expect(starts).toBeGreaterThan(100)
  expect(servers.written().stderr).toBe('')
})

it('[ACC-2] a server that starts right after a secret rotation accepts the first request that main forwards', async () => {
  const tokenBefore = await operatorToken()
  await onStore('secret', '--renew')
  const mainUrl = `http://127.0.0.1:${port}`
  const regional = { REGION: 'asia', MAIN_SERVER_URL: mainUrl, PORT: String(port + 3) }
  const environment = { ...regional, HOST: '127.0.0.1', STORAGE: 'embedded', PLAYER_KEY }
  const asia = runGamemesh(['serve'], { folder, environment })
  try {
    await eventually(
      'asia registers',
      () => asia.written().stdout.includes('registered with the main server') || undefined,
    )
    expect(await startIn('asia', 'ann')).toBeUndefined()
    expect(await operatorToken()).not.toBe(tokenBefore)
  } finally {
    asia.signal('SIGKILL')
    await asia.finished
  }
})

import { once } from 'node:events'
import { createServer, type RequestListener, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterEach, beforeEach, expect, it, jest } from '@jest/globals'
import { type GuestOptions, loginAsGuest } from '#src/client/index.ts'
import { guestServer, KEY, OTHER_KEY } from '../backend/api/routes/guest-fixture.ts'
import { eventually } from '#support/eventually.ts'

const DEAD_URL = 'http://127.0.0.1:1'

const items = new Map<string, string>()
const storage = {
  getItem: (name: string) => items.get(name) ?? null,
  setItem: (name: string, value: string) => void items.set(name, value),
}
let handler: RequestListener
let server: Server
let url: string

const visit = (options: GuestOptions = {}) => loginAsGuest(url, { storage, ...options })

async function deploy(environment: Record<string, string> = {}): Promise<void> {
  handler = (await guestServer(environment)).app
}

function respondWith(status: number, body: string): RequestListener {
  return (_request, response) => response.writeHead(status).end(body)
}

/** Rotates the key while the page stays open for an hour, and waits for the renewed token. */
async function rotateDuringVisit(token: () => string): Promise<void> {
  const oldToken = token()
  await deploy({ PLAYER_KEY: `${OTHER_KEY},${KEY}` })
  const now = Date.now.bind(Date)
  jest.spyOn(Date, 'now').mockImplementation(() => now() + 3_600_000)
  await eventually('the token is renewed', async () => token() !== oldToken)
  await deploy({ PLAYER_KEY: OTHER_KEY })
}

beforeEach(async () => {
  items.clear()
  await deploy()
  server = createServer((request, response) => handler(request, response))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
})

afterEach(() => {
  jest.restoreAllMocks()
  server.close().closeAllConnections()
})

it('[CLIENT-663] keeps one identity per key, even if the addresses change', async () => {
  const { userId } = await loginAsGuest([DEAD_URL, url], { storage })
  expect((await visit({ key: '2' })).userId).not.toBe(userId)
  expect((await visit({ key: null })).userId).toBe(userId)
})

it('[CLIENT-663] gives two tabs that open at once the same identity', async () => {
  const [first, second] = await Promise.all([visit(), visit()])
  expect([second.userId, (await visit()).userId]).toEqual([first.userId, first.userId])
})

it.each<[string, RequestListener]>([
  ['a broken connection', (request) => request.socket.destroy()],
  ['a proxy’s 502', respondWith(502, 'Bad Gateway')],
  ['a proxy’s 401', respondWith(401, 'Log in to the Wi-Fi')],
  ['a response without a guest', respondWith(200, '{}')],
  ['a rate limit', respondWith(429, '{"code":"rate_limited"}')],
])('[CLIENT-663] keeps the identity after %s', async (_fault, faulty) => {
  const guest = await visit()
  handler = faulty
  expect((await visit()).token()).toBe(guest.token())

  await deploy()
  expect((await visit()).userId).toBe(guest.userId)
})

it('[CLIENT-663] admits only returning guests after guest login is turned off', async () => {
  const { userId } = await visit()
  await deploy({ GUESTS: 'false' })
  expect((await visit()).userId).toBe(userId)
  await expect(visit({ key: 'new' })).rejects.toMatchObject({ code: 'guests_disabled' })
})

it('[CLIENT-663] replaces a rejected identity, and gets it back if the servers had the wrong key', async () => {
  const { userId } = await visit()
  await deploy({ PLAYER_KEY: OTHER_KEY })
  const replacement = await visit()
  expect(replacement.userId).not.toBe(userId)
  expect((await visit()).userId).toBe(replacement.userId)

  await deploy()
  expect((await visit()).userId).toBe(userId)
})

it.each([
  ['both keys are accepted', [OTHER_KEY], `${KEY},${OTHER_KEY}`],
  ['many wrong keys were used', [1, 2, 3, 4, 5].map((count) => OTHER_KEY + count), KEY],
])('[CLIENT-663] returns to the original identity after %s', async (_case, wrongKeys, finalKey) => {
  const { userId } = await visit()
  for (const PLAYER_KEY of wrongKeys) {
    await deploy({ PLAYER_KEY })
    await visit()
  }

  await deploy({ PLAYER_KEY: finalKey })
  expect((await visit()).userId).toBe(userId)
})

it('[CLIENT-663] keeps the identity of the previous visit during an outage, if it has several', async () => {
  for (const PLAYER_KEY of [KEY, OTHER_KEY, KEY]) {
    await deploy({ PLAYER_KEY })
    const { userId } = await visit()

    handler = respondWith(502, 'Bad Gateway')
    expect((await visit()).userId).toBe(userId)
  }
})

it('[CLIENT-663] saves a renewed token on each visit', async () => {
  const { userId } = await visit()
  for (const PLAYER_KEY of [`${OTHER_KEY},${KEY}`, OTHER_KEY]) {
    await deploy({ PLAYER_KEY })
    expect((await visit()).userId).toBe(userId)
  }
})

it('[CLIENT-663] saves a renewed token while the page stays open', async () => {
  const { userId, token } = await visit()
  await rotateDuringVisit(token)
  expect((await visit()).userId).toBe(userId)
})

it('[CLIENT-663] forgets an identity, even if another tab renews it afterward', async () => {
  const [guest, otherTab] = [await visit(), await visit()]
  guest.forget()
  await rotateDuringVisit(otherTab.token)
  expect((await visit()).userId).not.toBe(guest.userId)
})

it.each(['{', 'null', '[null]', '[{"user_id":"ann","token":"not a token"}]'])(
  '[CLIENT-663] replaces the damaged entry %s',
  async (entry) => {
    await visit()
    for (const name of items.keys()) items.set(name, entry)

    const { userId } = await visit()
    expect(userId).toMatch(/^guest-/)
    expect((await visit()).userId).toBe(userId)
  },
)

it('[CLIENT-663] creates a guest for each call outside a browser', async () => {
  expect((await loginAsGuest(url)).userId).not.toBe((await loginAsGuest(url)).userId)
})

it('[CLIENT-663] can be canceled', async () => {
  await visit()
  await expect(visit({ signal: AbortSignal.abort('left') })).rejects.toBe('left')
})

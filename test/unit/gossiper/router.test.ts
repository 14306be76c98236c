import { describe, expect, it } from '@jest/globals'
import { gossiperFixture, toProblem } from './fixture.ts'

const BROWSER = 'Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 Chrome/153.0 Safari/537.36'

describe('GET /update', () => {
  it("[GSP-1] sets the score and returns the player's new state", async () => {
    const { api, board } = gossiperFixture()
    const response = await api.get('/update?playerId=player123&score=1500')
    expect(response).toMatchObject({ status: 200, type: 'application/json' })
    expect(board.text()).toBe(`{"player123":${response.text}}`)
    expect(response.text).toMatch(/^\{"score":1500,"timestamp":\d{13,19}\}$/)
  })

  it.each([
    ['0', '0'],
    ['-5', '-5'],
    ['-0', '0'],
    ['9223372036854775807', '9223372036854775807'],
    ['-9223372036854775808', '-9223372036854775808'],
  ])('[GSP-1] accepts the score %s', async (sent, stored) => {
    const { api } = gossiperFixture()
    expect((await api.get(`/update?playerId=a&score=${sent}`)).text).toContain(`"score":${stored},`)
  })

  it('[GSP-1] accepts any printable string as a player ID', async () => {
    const { api, board } = gossiperFixture()
    await api.get('/update?playerId=J%C3%BCrgen+%26+Co&score=1')
    expect(board.state('Jürgen & Co')?.score).toBe(1n)
  })

  it('[GSP-1] keeps metadata until an update replaces it', async () => {
    const { api } = gossiperFixture()
    const metadata = '{"name":"Ann","level":9007199254740993,"at":[1,2]}'
    await api.get('/update').query({ playerId: 'a', score: 1, metadata })
    const { text } = await api.get('/update?playerId=a&score=2')
    expect(text).toContain('"metadata":{"at":[1,2],"level":9007199254740993,"name":"Ann"}')
    const cleared = await api.get('/update?playerId=a&score=2&metadata={}').expect(200)
    expect(cleared.text).not.toContain('metadata')
  })

  it.each([
    'score=1',
    'playerId=&score=1',
    'playerId=a',
    'playerId=a&score=',
    'playerId=a&score=abc',
    'playerId=a&score=1.5',
    'playerId=a&score=1e3',
    'playerId=a&score=9223372036854775808',
    'playerId=a&score=1&score=2',
    'playerId=%ff&score=1',
    'playerId=a%0Ab&score=1',
    'playerId=%C2%9B31m&score=1',
    'playerId=a&score=1&metadata=[]',
    'playerId=a&score=1&metadata={',
    '',
  ])('[GSP-2] rejects "%s" with 400 and keeps the state unchanged', async (query) => {
    const { api, board } = gossiperFixture()
    expect(toProblem(await api.get(`/update?${query}`))).toMatchObject({
      status: 400,
      code: 'invalid_request',
      type: 'application/problem+json',
    })
    expect(board.text()).toBe('{}')
  })

  it('[GSP-8] responds with 503 if the update cannot be saved', async () => {
    const { api } = gossiperFixture({ saved: () => Promise.reject(new Error('ENOSPC')) })
    const response = await api.get('/update?playerId=a&score=1')
    expect(toProblem(response)).toMatchObject({ status: 503, code: 'not_saved' })
  })

  it("[GSP-15] rejects a cross-site request and accepts one from the node's page", async () => {
    const { api, board } = gossiperFixture()
    const updateFrom = (site: string) => api.get('/update?playerId=a&score=1').set('sec-fetch-site', site)
    expect(toProblem(await updateFrom('cross-site'))).toMatchObject({ status: 403, code: 'cross_site' })
    expect(board.size).toBe(0)
    await updateFrom('same-origin').expect(200)
  })

  it.each([
    ['an image without a referrer', 403, { 'user-agent': BROWSER }],
    ['an image on another site', 403, { 'user-agent': BROWSER, referer: 'http://evil.example/' }],
    ["the node's page", 200, { 'user-agent': BROWSER, referer: 'http://10.0.0.5:8081/' }],
    ['curl', 200, { 'user-agent': 'curl/8.5.0' }],
    ['PowerShell', 200, { 'user-agent': 'Mozilla/5.0 (Windows NT 10.0) PowerShell/7.4.1' }],
    ['a client without a user agent', 200, {}],
  ])('[GSP-15] responds to %s with %i if Sec-Fetch-Site is missing', async (_client, status, headers) => {
    const { api, board } = gossiperFixture()
    const response = await api.get('/update?playerId=a&score=1').set({ host: '10.0.0.5:8081', ...headers })
    expect([response.status, board.size]).toEqual([status, status === 200 ? 1 : 0])
  })

  it('[GSP-2] does not update the score for a HEAD request', async () => {
    const { api, board } = gossiperFixture()
    await api.head('/update?playerId=a&score=1').expect(405)
    expect(board.size).toBe(0)
  })
})

describe('GET /state', () => {
  it('[GSP-1] returns {} on an empty node', async () => {
    const { api } = gossiperFixture()
    expect(await api.get('/state')).toMatchObject({ status: 200, text: '{}', type: 'application/json' })
  })

  it('[GSP-1] responds to HEAD with the length and no body', async () => {
    const { api } = gossiperFixture()
    const { headers, text } = await api.head('/state')
    expect([headers['content-length'], text]).toEqual(['2', undefined])
  })

  it('[GSP-1] returns gossiped players byte for byte', async () => {
    const { api, gossip } = gossiperFixture()
    const state =
      '{"player123":{"score":1500,"timestamp":1696012345000000000},' +
      '"player456":{"score":2300,"timestamp":1696012346000000000}}'
    await gossip(state)
    expect((await api.get('/state')).text).toBe(state)
  })
})

describe('GET /leaderboard', () => {
  it('returns the top players with exact scores', async () => {
    const { api, gossip } = gossiperFixture()
    await gossip('{"a":{"score":9007199254740993,"timestamp":1},"b":{"score":5,"timestamp":1}}')
    expect((await api.get('/leaderboard?limit=1')).text).toBe(
      '{"total":2,"players":[{"rank":1,"playerId":"a","score":9007199254740993,"timestamp":1}]}',
    )
    await api.get('/leaderboard?limit=0').expect(400)
  })
})

describe('GET /', () => {
  it('shows escaped player IDs and a form under a strict content security policy', async () => {
    const { api } = gossiperFixture()
    await api.get('/update').query({ playerId: '<b>&"x"', score: 7 })
    const { text, headers } = await api
      .get('/')
      .expect(200)
      .expect('content-type', 'text/html; charset=utf-8')
    expect(text).toContain('&lt;b>&amp;&quot;x&quot;')
    expect(text).not.toContain('<b>')
    expect(text).toContain('action="update"')
    expect(text).not.toMatch(/<script>|https?:\/\//)
    expect(headers['content-security-policy']).toContain("default-src 'none'; script-src 'self'")
  })

  it('[GSP-9] hides the players from a visitor without the token', async () => {
    const { api, gossip } = gossiperFixture({ token: 's3cret' })
    await gossip('{"ann":{"score":1,"timestamp":5}}').auth('s3cret', { type: 'bearer' })
    expect((await api.get('/').expect(200)).text).not.toContain('ann')
    expect((await api.get('/').auth('s3cret', { type: 'bearer' })).text).toContain('ann')
  })
})

import { describe, expect, it, jest } from '@jest/globals'
import { NodeFullError } from '#src/mesh/sdk/errors.ts'
import { MAX_BODY_BYTES, MAX_LISTED_LENGTH } from '#src/mesh-node/router.ts'
import { meshFixture } from './fixture.ts'

describe('/keys', () => {
  it('[CTL-2] sets, gets, lists and deletes a key that contains reserved characters', async () => {
    const { api } = meshFixture()
    const entry = { key: 'a/b c%', value: { deep: [1, null] } }
    const path = `/keys/${encodeURIComponent(entry.key)}`
    await api.put(path).send(entry.value).expect(200, entry)
    await api.get(path).expect(200, entry)
    await api.get('/keys?prefix=a%2Fb').expect(200, { keys: [entry], more: false })
    await api.get('/keys?prefix=b').expect(200, { keys: [], more: false })
    await api.delete(path).expect(204)
    expect(await api.delete(path)).toMatchObject({ status: 404, body: { code: 'key_not_found' } })
    expect(await api.get(path)).toMatchObject({ status: 404, type: 'application/problem+json' })
  })

  it.each(['a/b', 'a//b', 'a/', '/a'])('[CTL-2] keeps unencoded slashes in the key %s', async (key) => {
    await meshFixture().api.put(`/keys/${key}`).type('json').send('1').expect(200, { key, value: 1 })
  })

  it.each(['null', 'false', '0', '""'])('[CTL-2] stores the value %s', async (json) => {
    const { text } = await meshFixture().api.put('/keys/a').type('json').send(json)
    expect(text).toBe(`{"key":"a","value":${json}}\n`)
  })

  it('either returns an integer with exactly the digits that were sent or rejects it', async () => {
    const { api } = meshFixture()
    const put = (json: string) => api.put('/keys/a').type('json').send(json)
    for (const json of ['9007199254740992', '-9007199254740991', '1e3', '0.1', '18014398509481984'])
      await put(json).expect(200, { key: 'a', value: Number(json) })
    // 2^63 is exact as a double, but is written back as 9223372036854776000.
    await put('9223372036854775808').expect(400)
    const { body } = await put('{"n":18014398509481985}').expect(400)
    expect(body.detail).toBe(
      '18014398509481985 cannot be represented exactly as a number; send it as a string',
    )
  })

  it('[CTL-2] keeps object keys that contain escapes, even after a key that is a backslash', async () => {
    const { api } = meshFixture()
    // With JSON.parse, V8 reads the later keys as the first one.
    for (const key of ['\\', '\n', '"', '\t']) {
      const json = JSON.stringify({ first: 1, [key]: 2 })
      const { text } = await api.put('/keys/a').type('json').send(json)
      expect(text).toBe(`{"key":"a","value":${json}}\n`)
    }
  })

  it('treats __proto__ and toString as ordinary names', async () => {
    const { api } = meshFixture()
    const json = '{"__proto__":{"a":1},"toString":2}'
    await api.put('/keys/__proto__').type('json').send(json).expect(200)
    expect((await api.get('/keys/__proto__')).text).toContain(json)
    await api.post('/broadcast').type('json').send('{"__proto__":{"name":"n"}}').expect(400)
    expect({}).not.toHaveProperty('a')
  })

  it('[MESH-2849] does not invite a retry if the node is full', async () => {
    const { api, node } = meshFixture()
    jest.spyOn(node, 'set').mockImplementation(() => {
      throw new NodeFullError('the node is full')
    })
    const { body, headers } = await api.put('/keys/a').type('json').send('1').expect(413)
    expect([body.detail, headers['retry-after']]).toEqual(['the node is full', undefined])
  })

  it('truncates a long list and sets `more`', async () => {
    const { api, node } = meshFixture()
    for (let index = 0; index < 20; index++) node.values.set(`k${index}`, 'x'.repeat(MAX_LISTED_LENGTH / 10))
    const { body, text } = await api.get('/keys')
    expect(body.more).toBe(true)
    expect(text.length).toBeLessThan(1.2 * MAX_LISTED_LENGTH)
  })
})

describe('the other routes', () => {
  it('[CTL-2] list members and round-trip times', async () => {
    const { api } = meshFixture()
    const { body } = await api.get('/members')
    expect(body).toMatchObject({ members: [{ name: 'fake' }, { state: 'suspicious' }] })
    expect((await api.get('/rtt')).body).toMatchObject({ round_trips: [{ name: 'other', rtt_ms: 3 }] })
    expect(await api.get('/rtt?member=none')).toMatchObject({ status: 404, body: { code: 'unknown_member' } })
  })

  it('[CTL-2] pass broadcasts, queries, metadata and a leave request to the node', async () => {
    const { api, node } = meshFixture()
    await api.post('/broadcast').send({ name: 'n', payload: 1, ttl: 3 }).expect(200, { sent: true })
    const query = { name: 'q', to: 'other', timeout_ms: 9 }
    await api
      .post('/query')
      .send(query)
      .expect(200, { responses: [], silent: ['other'] })
    await api.patch('/metadata').send({ zone: 'eu' }).expect(204)
    await api.post('/leave').expect(202, { leaving: 'fake' })
    expect(node.sent).toEqual([
      ['n', 1, 3],
      { name: 'q', payload: null, to: ['other'], timeoutMs: 9 },
      { zone: 'eu' },
      'leave',
    ])
  })

  it.each(['/watch', '/events'])('do not open the stream %s for HEAD', async (path) => {
    await meshFixture().api.head(path).expect(405).expect('allow', 'GET')
  })
})

describe('rejected requests', () => {
  it.each<['get' | 'post' | 'put' | 'patch', string, string | undefined, number, string]>([
    ['post', '/members', undefined, 405, 'method_not_allowed'],
    ['get', '/keys/', undefined, 404, 'not_found'],
    ['get', '/keys/%zz', undefined, 400, 'invalid_request'],
    ['put', '/keys/a', undefined, 400, 'invalid_request'],
    ['put', '/keys/a', '{', 400, 'invalid_json'],
    ['put', '/keys/a', '9007199254740993', 400, 'invalid_request'],
    ['put', '/keys/a', '[1e999]', 400, 'invalid_request'],
    ['put', `/keys/${'k'.repeat(257)}`, '1', 400, 'invalid_request'],
    ['put', '/keys/a', 'x'.repeat(MAX_BODY_BYTES + 1), 413, 'payload_too_large'],
    ['get', `/keys?prefix=${'p'.repeat(3000)}`, undefined, 414, 'uri_too_long'],
    ['post', '/broadcast', '{"name":""}', 400, 'invalid_request'],
    ['post', '/broadcast', '{"name":"n","ttl":256}', 400, 'invalid_request'],
    ['post', '/broadcast', '{"name":"n","extra":1}', 400, 'invalid_request'],
    ['post', '/query', '{"name":"n","to":[1]}', 400, 'invalid_request'],
    ['post', '/query', '{"name":"n","timeout_ms":0}', 400, 'invalid_request'],
    ['patch', '/metadata', '[]', 400, 'invalid_request'],
  ])('case %# gets a problem document', async (method, path, json, status, code) => {
    const { api, errors } = meshFixture()
    // Closing a connection with an unread body resets it, and Windows then discards the response.
    const response = await api[method](path).set('connection', 'keep-alive').type('json').send(json)
    expect(response).toMatchObject({ status, type: 'application/problem+json', body: { status, code } })
    expect(errors).toEqual([])
  })

  it('a body that is compressed or is not JSON gets 415', async () => {
    const { api } = meshFixture()
    await api.put('/keys/a').type('text').send('1').expect(415)
    await api.put('/keys/a').type('json').set('content-encoding', 'gzip').send('1').expect(415)
  })

  it('a write to an overloaded node gets 503', async () => {
    const { api, node } = meshFixture()
    node.isOverloaded = true
    expect(await api.put('/keys/a').send({})).toMatchObject({ status: 503, body: { code: 'overloaded' } })
  })
})

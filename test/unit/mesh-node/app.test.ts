import { describe, expect, it } from '@jest/globals'
import { meshFixture } from './fixture.ts'

describe("a node's app", () => {
  it('[CTL-2] ends each JSON body with a newline, and encodes values that JSON does not support', async () => {
    const { api, node } = meshFixture()
    node.values.set('a', [1n, Uint8Array.of(1), new Set([2]), new Map([['k', 3]])])
    expect((await api.get('/keys/a')).text).toBe('{"key":"a","value":["1",{"base64":"AQ=="},[2],{"k":3}]}\n')
    expect((await api.get('/keys/b')).text).toMatch(/\}\n$/)
  })

  it('[CTL-2] serves the metrics unchanged', async () => {
    const { api } = meshFixture()
    expect(await api.get('/metrics')).toMatchObject({ status: 200, type: 'text/plain', text: 'a 1\n' })
  })

  it.each(['secret', 'certificates'] as const)(
    '[CTL-1] requires the %s for the metrics, unless reads are open',
    async (security) => {
      const rejection = await meshFixture({ security, openReads: false }).api.get('/metrics')
      expect(rejection).toMatchObject({ status: 403, text: expect.stringContaining('--open-reads') })

      await meshFixture({ security, openReads: true }).api.get('/metrics').expect(200, 'a 1\n')
    },
  )

  it('[CTL-1] serves the metrics of an unprotected node only to its own machine, unless reads are open', async () => {
    const scrapeThroughProxy = (openReads: boolean) =>
      meshFixture({ security: 'plain', openReads }).api.get('/metrics').set('x-forwarded-for', '203.0.113.9')

    await scrapeThroughProxy(false).expect(403)
    await scrapeThroughProxy(true).expect(200)
  })

  it('[CTL-1] rejects a request for the metrics from a web page, even if reads are open', async () => {
    const { api } = meshFixture({ security: 'plain', openReads: true })
    await api.get('/metrics').set('origin', 'http://evil.example').expect(403)
  })

  it('returns errors with the problem type that the CLI uses to recognize a node', async () => {
    expect(await meshFixture().api.get('/nothing')).toMatchObject({
      status: 404,
      type: 'application/problem+json',
      body: { type: 'about:blank', code: 'not_found' },
    })
  })

  it('logs an unexpected error and hides it from the client', async () => {
    const { api, errors } = meshFixture()
    const response = await api.get('/stats')
    expect(response).toMatchObject({ status: 500, body: { code: 'internal' } })
    expect(response.text).not.toContain('secret detail')
    expect(errors).toEqual([
      expect.stringContaining('secret detail'),
      expect.stringContaining('fake-node.ts'),
    ])
  })

  it('[CTL-1] rejects a request from a web page', async () => {
    const { api, node } = meshFixture()
    await api.post('/leave').set('origin', 'http://evil.example').expect(403)
    expect(node.sent).toEqual([])
  })

  it.each([
    'localhost',
    'LOCALHOST:8081',
    '127.0.0.1:8081',
    '[::1]:8081',
    '192.168.1.5:8081',
    'Node.Example:80',
    'node.example.',
  ])('[CTL-1] accepts the host %s', async (host) => {
    await meshFixture().api.get('/members').set({ host }).expect(200)
  })

  it.each(['evil.example', 'localhost.evil.example', '127.0.0.1.evil.example:8081', 'evil'])(
    '[CTL-1] rejects the host %s, which could be used for DNS rebinding',
    async (host) => {
      const response = await meshFixture().api.get('/members').set({ host })
      expect(response).toMatchObject({ status: 421, body: { code: 'host_not_served' } })
    },
  )
})

import { request as httpRequest } from 'node:http'
import { afterEach, describe, expect, it } from '@jest/globals'
import { type RequestHandler, Router } from 'express'
import request from 'supertest'
import { serveRouter } from '#src/lab/simulator/serve/serve-simulator.ts'
import type { HttpServer } from '#src/platform/http/listen.ts'

const HOST = '127.0.0.1'
const servers: HttpServer[] = []

afterEach(async () => {
  for (const server of servers.splice(0)) await server.close(0)
})

async function serve(handler: RequestHandler, options: { responseTimeoutMs?: number } = {}) {
  const errors: string[] = []
  const server = await serveRouter(Router().get('/', handler), {
    host: HOST,
    port: 0,
    onError: (line) => errors.push(line),
    ...options,
  })
  servers.push(server)
  const url = `http://${HOST}:${server.port}`
  return { url, api: request(url), server, errors }
}

const hello: RequestHandler = (_req, res) => void res.type('text').send('hello')

/** A handler that works until its deadline is aborted. */
function endlessHandler() {
  const [started, aborted] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  const handler: RequestHandler = async (_req, res) => {
    const { signal } = res.locals.context.deadline
    signal.addEventListener('abort', () => aborted.resolve(), { once: true })
    started.resolve()
    await aborted.promise
    throw signal.reason
  }
  return { handler, started: started.promise, aborted: aborted.promise }
}

describe("the simulator's HTTP server", () => {
  it('sends headers that prevent caching, sniffing, framing and use by other sites', async () => {
    const { api } = await serve(hello)
    const { headers } = await api.get('/').expect(200, 'hello')
    expect(headers).toMatchObject({
      'cache-control': 'no-store',
      'content-security-policy': "default-src 'none'; frame-ancestors 'none'",
      'cross-origin-resource-policy': 'same-origin',
      'referrer-policy': 'no-referrer',
      'x-content-type-options': 'nosniff',
    })
  })

  it('responds to HEAD with the headers of GET and no body', async () => {
    const { api } = await serve(hello)
    const { headers, text } = await api.head('/')
    expect([headers['content-length'], text]).toEqual(['5', undefined])
  })

  it('[SIMS-1] responds with 503 when the deadline passes', async () => {
    const { api } = await serve(endlessHandler().handler, { responseTimeoutMs: 1 })
    const { body } = await api.get('/').expect(503).expect('retry-after', '1')
    expect(body).toMatchObject({ code: 'deadline_exceeded', status: 503 })
  })

  it('[SIMS-1] sends shutting_down to waiting clients during shutdown', async () => {
    const { handler, started } = endlessHandler()
    const { url, server } = await serve(handler)
    const pending = fetch(url)
    await started
    const closed = server.close(0)
    const response = await pending
    expect(response.headers.get('connection')).toBe('close')
    expect(await response.json()).toMatchObject({ code: 'shutting_down' })
    await closed
    await expect(fetch(url)).rejects.toThrow('fetch failed')
  })

  it('[SIMS-1] cancels a run when its client disconnects', async () => {
    const { handler, started, aborted } = endlessHandler()
    const { url, errors } = await serve(handler, { responseTimeoutMs: 3_600_000 })
    const client = httpRequest(url).on('error', () => {})
    client.end()
    await started
    client.destroy()
    await aborted
    await new Promise((resolve) => setImmediate(resolve))
    expect(errors).toEqual([])
  })

  it('reports an unexpected error to the operator and hides it from the client', async () => {
    const { api, errors } = await serve(() => Promise.reject(new Error('secret')))
    expect((await api.get('/').expect(500)).text).not.toContain('secret')
    expect(errors).toEqual([
      expect.stringContaining('secret'),
      expect.stringContaining('serve-router.test.ts'),
    ])
  })

  it('responds without waiting for a large body that it does not need, and then disconnects', async () => {
    const { url } = await serve(hello)
    const client = httpRequest(url, { method: 'POST', headers: { 'content-length': 1_000_000_000 } })
    const closed = new Promise((resolve) => void client.on('error', () => {}).once('close', resolve))
    client.flushHeaders()
    await new Promise((resolve) => void client.once('response', (response) => resolve(response.resume())))
    client.write(Buffer.alloc(2_000_000))
    await closed
  })
})

import { request } from 'node:http'
import { afterEach, describe, expect, it } from '@jest/globals'
import type { HttpServer } from '../../../../src/platform/http/listen.ts'
import type { HttpRequest, HttpResponse } from '../../../../src/platform/http/messages.ts'
import { serveRoutes } from '../../../../src/lab/simulator/serve/serve-simulator.ts'

const HOST = '127.0.0.1'
const open: HttpServer[] = []

afterEach(async () => {
  for (const server of open.splice(0)) await server.close(0)
})

type Handle = (request: HttpRequest) => Promise<HttpResponse>

async function serve(handle: Handle, options: { answerTimeoutMs?: number } = {}) {
  const faults: string[] = []
  const routes = [{ method: 'GET', path: '/', callers: 'everyone', handle } as const]
  const server = await serveRoutes(routes, {
    host: HOST,
    port: 0,
    onFault: (line) => faults.push(line),
    ...options,
  })
  open.push(server)
  return { url: `http://${HOST}:${server.port}/`, server, faults }
}

const hello: Handle = async () => ({ status: 200, contentType: 'text/plain', body: 'hello' })

/** Never answers by itself. */
const untilAborted: Handle = ({ context: { deadline } }) =>
  new Promise((_resolve, reject) => {
    deadline.signal.addEventListener('abort', () => reject(deadline.signal.reason), { once: true })
  })

describe('the HTTP server of the simulator', () => {
  it('[SIMS-5] sends headers against caching, sniffing, framing and use by other sites', async () => {
    const { url } = await serve(hello)
    const answer = await fetch(url)
    expect(await answer.text()).toBe('hello')
    expect(Object.fromEntries(answer.headers)).toMatchObject({
      'cache-control': 'no-store',
      'content-security-policy': "default-src 'none'; frame-ancestors 'none'",
      'cross-origin-resource-policy': 'same-origin',
      'referrer-policy': 'no-referrer',
      'x-content-type-options': 'nosniff',
    })
  })

  it('[SIMS-5] answers HEAD with the headers of GET alone', async () => {
    const { url } = await serve(hello)
    const answer = await fetch(url, { method: 'HEAD' })
    expect(answer.headers.get('content-length')).toBe('5')
    expect(await answer.text()).toBe('')
  })

  it('[SIMS-7] gives up an answer that is late', async () => {
    const { url } = await serve(untilAborted, { answerTimeoutMs: 1 })
    const answer = await fetch(url)
    expect(answer.status).toBe(503)
    expect(answer.headers.get('retry-after')).toBe('1')
    expect(await answer.json()).toMatchObject({ code: 'deadline_exceeded', status: 503 })
  })

  it('[SIMS-7] tells waiting visitors that it stops, and closes', async () => {
    const asked = Promise.withResolvers<void>()
    const { url, server } = await serve((question) => {
      asked.resolve()
      return untilAborted(question)
    })
    const waiting = fetch(url)
    await asked.promise
    const closed = server.close(0)
    const answer = await waiting
    expect(answer.headers.get('connection')).toBe('close')
    expect(await answer.json()).toMatchObject({ code: 'shutting_down' })
    await closed
    await expect(fetch(url)).rejects.toThrow('fetch failed')
  })

  it('[SIMS-7] stops the work for a visitor who has gone', async () => {
    const asked = Promise.withResolvers<void>()
    const stopped = Promise.withResolvers<void>()
    const { url, faults } = await serve((question) => {
      question.context.deadline.signal.addEventListener('abort', () => stopped.resolve(), { once: true })
      asked.resolve()
      return untilAborted(question)
    })
    const visitor = request(url).on('error', () => {})
    visitor.end()
    await asked.promise
    visitor.destroy()
    await stopped.promise
    expect(faults).toEqual([])
  })

  it('[SIMS-5] shows nothing of a fault, and reports it to the operator', async () => {
    const { url, faults } = await serve(() => Promise.reject(new Error('secret')))
    const answer = await fetch(url)
    expect(answer.status).toBe(500)
    expect(await answer.text()).not.toContain('secret')
    expect(faults).toEqual([
      expect.stringContaining('secret'),
      expect.stringContaining('serve-routes.test.ts'),
    ])
  })

  it('[SIMS-5] does not wait for a long body that it does not read', async () => {
    const { url } = await serve(hello)
    const answer = await fetch(url, { method: 'POST', body: 'x'.repeat(2_000_000) })
    expect(answer.headers.get('connection')).toBe('close')
  })
})

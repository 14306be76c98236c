import { describe, expect, it } from '@jest/globals'
import request from 'supertest'
import { fixture, get } from '#support/backend/api-fixture.ts'
import { expectSelfContained } from '../pages.ts'

const { app } = fixture()

describe('GET /docs', () => {
  it('[HTTP-30] does not use third-party resources or inline scripts', async () => {
    expectSelfContained(await get(app, '/docs'))
  })

  it('[HTTP-30] links only to files that the server provides', async () => {
    const { text } = await get(app, '/docs')
    const links = [...text.matchAll(/(?:src|href)="([^"]+)"/g)].map(([, link]) => `/${link}`)
    expect(links).toHaveLength(5)
    for (const link of links) await request(app).head(link).expect(200)
  })
})

describe('the Swagger UI files', () => {
  it.each([
    ['if-none-match', '*', 304],
    ['range', 'bytes=nonsense', 200],
    ['if-modified-since', 'nonsense', 200],
  ])('[HTTP-30] respond to the header %s: %s with %d', async (name, value, status) => {
    expect((await get(app, '/docs/favicon-32x32.png', { [name]: value })).status).toBe(status)
  })

  it.each([
    ['if-match', '"nonsense"', 412],
    ['range', 'bytes=99999999-', 416],
  ])(
    '[HTTP-26] reject the header %s: %s with a %d problem document that is not cached',
    async (name, value, expected) => {
      const { status, type, headers, body } = await get(app, '/docs/favicon-32x32.png', { [name]: value })
      expect([status, type, body.code]).toEqual([expected, 'application/problem+json', 'rejected'])
      expect(headers['cache-control']).toBe('no-store')
    },
  )

  it('[HTTP-30] accept only GET and HEAD', async () => {
    const { status, headers } = await request(app).post('/docs/swagger-ui.css')
    expect([status, headers['allow']]).toEqual([405, 'GET, HEAD, OPTIONS'])
  })

  it.each(['package.json', 'index.html', '..%2fexpress%2fpackage.json'])(
    '[HTTP-30] do not include %s',
    async (file) => {
      expect((await get(app, `/docs/${file}`)).status).toBe(404)
    },
  )
})
